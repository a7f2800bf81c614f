title:
  en: Metadata recovery
  zh: 元数据恢复
labs:
  - title: {en: read what has changed, zh: 读出变化的文档}
    minutes: 20
    task:
      - en: Write segment.readChanges. For each shard of the index, it adds the documents after s.Cursors[shard] to the segment s, and moves that cursor.
        zh: 实现 segment.readChanges：对每个索引分片，把游标 s.Cursors[shard] 之后的文档加入日志段 s，并推进游标。
      - en: Read all pages from from.Changes, also those beyond settled[shard]. Only an empty page is the end, and the numbers may have gaps.
        zh: 用 from.Changes 读完所有页，超过 settled[shard] 的也要读。只有空页才表示结束，序号可能不连续。
      - en: Add whole pages with s.add, and each document only once. Keep the documents that s already has.
        zh: 用 s.add 整页添加，每个文档只加一次。s 里原有的文档要保留。
      - en: A cursor moves to the last number that was added, but not beyond settled[shard], because writes after that may still be in progress. It never moves back. Do not change settled.
        zh: 游标推进到已添加的最后一个序号，但不能超过 settled[shard]，因为那之后可能还有没完成的写入。游标不能后退。不要修改 settled。
      - en: Once s.bytes has reached maxBytes, add nothing more, stop searching, and return false without an error. s may be full from the start.
        zh: s.bytes 达到 maxBytes 后，不再添加，停止查询，返回 false，不报错。s 可能一开始就是满的。
      - en: Every search gets ctx. If one fails, ignore its page, and return false and its error, whatever that is.
        zh: 每次查询都要传入 ctx。查询失败时，丢弃它返回的那一页，不管是什么错误，都返回 false 和这个错误。
      - en: Otherwise return true, after the last document of the last shard.
        zh: 其余情况下，加完所有索引分片的全部文档后返回 true。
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
    task:
      - en: Write pointer.advance. It handles a request whose body is a new pointer to the journal, and stores that pointer if its number (numberOf) is higher than the old one's.
        zh: 实现 pointer.advance：请求体是指向元数据日志的新指针，如果它的编号（numberOf）比旧指针的大，就保存它。
      - en: Read at most maxPointerSize bytes of the body. It may arrive in parts, and without a Content-Length.
        zh: 请求体最多读 maxPointerSize 字节。它可能分几次到达，也可能没有 Content-Length。
      - en: The store's ID is in the header peer.StoreHeader. If it is missing, or the body breaks off, or the pointer is too long, malformed or without a positive number, change nothing and return badPointerError(), a 400.
        zh: 存储的 ID 在请求头 peer.StoreHeader 里。缺少 ID、请求体中断，或者指针太长、格式不对、编号不是正数时，不做任何修改，返回 badPointerError()，即 400。
      - en: A valid request gets an empty 200, even if its number is not higher. An old pointer that is corrupt or belongs to another store counts as none.
        zh: 合法的请求都得到响应体为空的 200，即使编号不比旧的大。旧指针已损坏或者属于别的存储时，视为没有旧指针。
      - en: Replace the file p.path with p.dir.Write. Its content is checksum(store, body), a newline, and the body, byte for byte.
        zh: 用 p.dir.Write 替换文件 p.path。文件内容依次是 checksum(store, body)、换行符和原封不动的请求体。
      - en: If reading the old pointer or writing the new one fails, return that error. The old pointer must stay.
        zh: 读旧指针或写新指针失败时，返回这个错误，旧指针必须保留。
      - en: Requests run concurrently. Hold p.mu from reading the old pointer to writing the new one, but not while you read the body. Unlock it on every return.
        zh: 请求是并发的。从读旧指针到写完新指针都要持有 p.mu，但读请求体时不能持锁。每条返回路径都要释放锁。
    write: {dataservice/maintenance: [pointer.advance]}
    read:
      - file: dataservice/maintenance/pointer.go
        names: [maxPointerSize, pointer, Pointer, pointer.read, checksum, numberOf, badPointerError]
        why: {en: the file and its checksum, zh: 文件及其校验和}
    hints:
      - en: Read the body with io.ReadAll and io.LimitReader. A pointer that was cut off is not valid JSON, so numberOf finds no positive number in it.
        zh: 用 io.ReadAll 和 io.LimitReader 读请求体。被截断的指针不是合法的 JSON，numberOf 不会从中得到正数。
      - en: p.read(store) already treats a corrupt pointer, or that of another store, as none. For an empty 200, just return nil.
        zh: p.read(store) 已经会把损坏的指针和别的存储的指针当作不存在。直接返回 nil，响应就是空的 200。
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
    task:
      - en: Write Head.follow. It checks that the journal can continue in an index, and refuses an index that may have been rolled back. The rules apply in this order.
        zh: 实现 Head.follow：检查元数据日志能否接着跟踪这个索引，索引可能发生过回退就拒绝。下面的规则按顺序判断。
      - en: Refuse an index that is marked as Outdated, or has a lower Epoch than h.
        zh: 索引被标记为 Outdated，或者它的 Epoch 比 h 的小，就拒绝。
      - en: Accept an index with a higher Epoch (a recovery) or with more shards (a split, or a new journal). Then h takes over Epoch and Histories, Cursors becomes a copy of GlobalCheckpoints, and Checkpoint and Copy are cleared. The other fields stay.
        zh: 索引的 Epoch 更大（做过恢复）或者分片更多（做过拆分，或日志是新建的），就接受。这时 h 改用索引的 Epoch 和 Histories，Cursors 设为 GlobalCheckpoints 的副本，Checkpoint 和 Copy 清空，其余字段不变。
      - en: Accept any other index only if it has the same Histories in the same order, and no shard's Highest is below its cursor. h does not change.
        zh: 其余情况下，只有 Histories 的内容和顺序都相同，而且每个分片的 Highest 都不小于它的游标，才接受。h 保持不变。
      - en: Every refusal returns es.ErrOutdated and leaves h as it was. index.Accepted makes no difference.
        zh: 拒绝时一律返回 es.ErrOutdated，并且不能改动 h。index.Accepted 不影响判断。
    write: {journal: [Head.follow]}
    read:
      - file: journal/journal.go
        names: [Head]
        why: {en: what the journal knows about the index, zh: 日志记下了索引的哪些信息}
      - file: es/journal_changes.go
        names: [State, IndexMeta]
        why: {en: what the index says now, zh: 索引现在的状态}
    hints:
      - en: The numbers alone do not show a rollback, because new writes raise them again. But a shard that was restored from a snapshot has another history.
        zh: 光看序号发现不了回退，因为新的写入会让序号重新涨上来。但从快照还原的分片，history 会变。
      - en: Histories has one entry for each shard, so its length is the number of shards. Use slices.Equal and slices.Clone.
        zh: 每个分片在 Histories 里占一项，所以它的长度就是分片数。可以用 slices.Equal 和 slices.Clone。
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
    task:
      - en: Write isMissing. It reports whether a version of the old index is missing from the journal, so that a recovery must add it. journaled is what the journal has under the same number, or the zero value. end is the time of the last segment.
        zh: 实现 isMissing：判断旧索引里的 version 在元数据日志里是否缺失，缺失的要在恢复时补上。journaled 是日志里版本号相同的记录，没有则为零值。end 是最后一个日志段的时间。
      - en: If journaled is not a tombstone (Removed is false), version is missing unless the two are the same version. They may differ in their locks, but in nothing else.
        zh: 如果 journaled 不是墓碑（Removed 为 false），只要两者不是同一个版本，version 就算缺失。同一个版本只有锁可以不同。
      - en: If it is a tombstone whose Added is not 0, version is missing only if its Added differs. Otherwise it is the version that was removed, and must not come back.
        zh: 如果是墓碑，而且 Added 不为 0，那么两者的 Added 不同才算缺失。相同就说明 version 正是被删掉的版本，不能让它复活。
      - en: In a tombstone of chapter 11, Added is 0. Then version is missing only if it was added after end, not at or before it.
        zh: 第 11 章留下的墓碑里 Added 是 0。这时只有 version 的添加时间严格晚于 end，才算缺失。
    write: {journal: [isMissing]}
    read:
      - file: es/metadata.go
        names: [Metadata]
        why: {en: "a version, and what its tombstone keeps", zh: 版本，以及墓碑保留了什么}
      - file: es/lock.go
        names: [Metadata.Is]
        why: {en: when two documents are the same version, zh: 两个文档怎样才算同一个版本}
    hints:
      - en: The same number does not mean the same version, and neither does the same hash. Metadata.Is compares all that matters.
        zh: 版本号相同不等于同一个版本，散列值相同也不等于。该比较的字段，Metadata.Is 都会比较。
      - en: Added is in milliseconds since 1970, so compare it with end.UnixMilli().
        zh: Added 是从 1970 年算起的毫秒数，所以要和 end.UnixMilli() 比较。
    test: {journal: [TestIsMissing, TestIsMissingComparesEverything]}
    wrong:
      - name: removed versions come back
        replace: ["return version.Added != journaled.Added", "return true"]
      - name: a tombstone always wins
        replace: ["return version.Added != journaled.Added", "return false"]
      - name: only the hash and the time are compared
        replace: ["!version.Is(journaled)", "version.Name != journaled.Name || version.Hash != journaled.Hash || version.Added != journaled.Added"]
      - name: a version from the time of the last segment comes back
        replace: ["version.Added > end", "version.Added >= end"]
