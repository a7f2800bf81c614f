title:
  en: Lose the metadata, keep the store
  zh: 元数据丢了，存储还在
labs:
  - title: {en: read what has changed, zh: 读出变化的文档}
    minutes: 20
    write: {journal: [segment.readChanges]}
    read:
      - file: journal/journal.go
        names: [Head, segment]
        why: {en: the cursors, zh: 游标}
      - file: journal/next.go
        names: [maxBytes, source, segment.add]
        why: {en: "how to get a page, and when a segment is full", zh: 怎样取一页，日志段何时算满}
    hints:
      - en: For each shard, ask for the page after its cursor, then for the page after that page's last number, until one is empty. Pass noLimit as upTo.
        zh: 对每个索引分片，先取游标之后的一页，再取这一页最后一个序号之后的一页，直到取到空页。upTo 传 noLimit。
      - en: Keep two positions. The one for the next page goes as far as there are documents. The cursor follows it, but stops at settled[shard].
        zh: 要记两个位置：取下一页用的位置，有文档就一直往前走；游标跟着它走，但到 settled[shard] 为止。
      - en: Add whole pages, with s.add. Once s.bytes has reached maxBytes, add no more and return false; s may be full from the start. Move the cursor only for pages that you have added. If a search fails, return false and its error.
        zh: 用 s.add 整页添加。s.bytes 达到 maxBytes 后就不再添加，返回 false；s 可能一开始就是满的。只有添加过的页才能推进游标。查询出错时，返回 false 和这个错误。
    test: {journal: [TestReadChanges, TestFullSegment, TestFailedSearch]}
    wrong:
      - name: the cursor passes writes that are in progress
        replace: ["min(last, settled[shard])", "last"]
      - name: the search ends at settled
        replace: ["noLimit", "settled[shard]"]
      - name: a segment has no limit
        replace: ["s.bytes >= maxBytes", "false"]
      - name: an error is dropped
        replace: ["return false, err", "return false, nil"]
      - name: the bytes of the checkpoint do not count
        replace: ["for shard, after :=", "before := s.bytes; for shard, after :=", "s.bytes >=", "s.bytes-before >="]
      - name: the search cannot be canceled
        replace: ["Changes(ctx, shard", "Changes(context.Background(), shard"]

  - title: {en: a pointer that never goes back, zh: 只进不退的指针}
    minutes: 10
    write: {dataservice/maintenance: [pointer.advance]}
    read:
      - file: dataservice/maintenance/pointer.go
        names: [maxPointerSize, pointer, Pointer, pointer.read, checksum, numberOf, badPointerError]
        why: {en: the file and its checksum, zh: 文件及其校验和}
    hints:
      - en: The store is in the header peer.StoreHeader. Read at most maxPointerSize bytes of the body. If that fails, or there is no store or no positive number, return badPointerError(), a 400.
        zh: 存储的 ID 在请求头 peer.StoreHeader 里。请求体最多读 maxPointerSize 字节。读取失败、没有 ID 或者编号不是正数，就返回 badPointerError()，也就是 400。
      - en: "Hold the lock from reading the old pointer to writing the new one, but not while you wait for the body. If the new number is not higher, return nil: the answer is an empty 200, as after a write."
        zh: 从读旧指针到写完新指针，都要持有锁，但等待请求体时不要持锁。新编号不比旧的大，就直接返回 nil：响应和写入成功时一样，是不带内容的 200。
      - en: p.dir.Write(path, content) replaces a file durably. The content is the checksum, a newline and the body. Return the errors of p.read and Write as they are.
        zh: p.dir.Write(path, content) 会替换文件并落盘。文件内容依次是校验和、换行符和请求体。p.read 和 Write 的错误都原样返回。
    test:
      dataservice/maintenance:
        - TestPointer
        - TestPointerKeepsBody
        - TestPointerRefuses
        - TestPointerOnBadDisk
        - TestPointerIsLocked
        - TestConcurrentPointers
    wrong:
      - name: the same number replaces the pointer
        replace: ["numberOf(old) >= numberOf(body)", "numberOf(old) > numberOf(body)"]
      - name: a late writer moves the pointer back
        replace: ["numberOf(old) >= numberOf(body)", "numberOf(old) == numberOf(body)"]
      - name: there is no lock
        replace: ["p.mu.Lock()\n\tdefer p.mu.Unlock()", ""]
      - name: a pointer that cannot be read is replaced
        replace: ["old, err := p.read", "old, _ := p.read"]
      - name: the body has no limit
        replace: ["maxPointerSize", "1<<40"]

  - title: {en: notice a rollback, zh: 发现回退}
    minutes: 15
    write: {journal: [Head.follow]}
    read:
      - file: journal/journal.go
        names: [Head]
        why: {en: what the journal knows about the index, zh: 日志记下了索引的哪些信息}
      - file: es/changes.go
        names: [State, IndexMeta]
        why: {en: what the index says now, zh: 索引现在的状态}
    hints:
      - en: An index that is marked as outdated, or has a lower epoch, is refused whatever else it says. A refusal leaves h as it was.
        zh: 索引已被标记为过时，或者 Epoch 更小，不管别的条件如何都要拒绝。拒绝时不能改动 h。
      - en: A higher epoch is a recovery, and more shards are a split. Then take over the epoch, the histories and a copy of GlobalCheckpoints, and forget Checkpoint and Copy. The other fields stay.
        zh: Epoch 更大说明做过恢复，分片更多说明做过拆分。这时改用索引的 Epoch、Histories 和 GlobalCheckpoints 的副本，并清空 Checkpoint 和 Copy，其余字段不变。
      - en: Otherwise all histories must be the same, and no shard's highest number may be below its cursor.
        zh: 其余情况下，Histories 必须完全相同，而且每个分片的最大序号都不能小于游标。
    test: {journal: [TestFollow, TestFollowRefusesRollback]}
    wrong:
      - name: new writes hide a restore
        replace: ["!slices.Equal(index.Histories, h.Histories)", "false"]
      - name: a snapshot from before a split counts as a split
        replace: ["len(index.Histories) > len", "len(index.Histories) != len"]
      - name: the old checkpoint stays valid
        replace: ["h.Checkpoint = 0", "", "h.Copy = nil", ""]
      - name: a higher epoch hides the mark
        replace: ["index.Outdated ||", "index.Outdated && index.Epoch == h.Epoch ||"]

  - title: {en: what was written meanwhile, zh: 回退之后写入的版本}
    minutes: 10
    write: {journal: [isMissing]}
    read:
      - file: es/metadata.go
        names: [Metadata]
        why: {en: "a version, and what its tombstone keeps", zh: 版本，以及墓碑保留了什么}
    hints:
      - en: The same number does not mean the same version, and neither does the same hash. Compare everything, with reflect.DeepEqual.
        zh: 版本号相同不等于同一个版本，散列值相同也不等于。用 reflect.DeepEqual 比较全部字段。
      - en: A tombstone keeps Added. If that is the same, version is the one that was removed, and must not come back. If it differs, the tombstone is of another one, and version is missing.
        zh: 墓碑保留了 Added。两者相同，version 就是被删掉的那个版本，不能让它复活。两者不同，墓碑就属于另一个版本，version 算缺失。
      - en: In a tombstone of chapter 11, Added is 0. Then only the clock can tell, and version is missing if it was added after end.
        zh: 第 11 章留下的墓碑里 Added 是 0，这时只能看时间：version 是在 end 之后添加的，才算缺失。
    test: {journal: [TestIsMissing, TestIsMissingComparesEverything]}
    wrong:
      - name: removed versions come back
        replace: ["return version.Added != journaled.Added", "return true"]
      - name: a tombstone always wins
        replace: ["return version.Added != journaled.Added", "return false"]
      - name: only the hash and the time are compared
        replace: ["!reflect.DeepEqual(version, journaled)", "version.Name != journaled.Name || version.Hash != journaled.Hash || version.Added != journaled.Added"]
      - name: a version from the time of the last segment comes back
        replace: ["version.Added > end", "version.Added >= end"]
