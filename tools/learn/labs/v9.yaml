title:
  en: What it takes to outrun MinIO
  zh: 怎样跑得比 MinIO 快
labs:
  - title: {en: where shards live, zh: 分片的家}
    minutes: 10
    write: {apiservice/placement: [Homes.Of]}
    read:
      - file: apiservice/placement/homes.go
        names: [Homes, Homes.addSeen]
        why: {en: the data services that count, zh: 哪些数据服务算数}
      - file: apiservice/placement/locations.go
        names: [Locations, Locations.PlanWrite]
        why: {en: a location for each shard, zh: 每个分片的位置}
      - file: apiservice/placement/placement.go
        names: [Order]
        why: {en: the rendezvous hash of chapter 4, zh: 第 4 章的会合散列}
    hints:
      - en: "A GET of a small object spends most of its time asking where it is. But anybody can compute the placement of chapter 5: PlanWrite, in the Order for hash.Hash(blob.Hash()).Hex()."
        zh: 读小对象时，大部分时间花在询问位置上。其实第 5 章的位置谁都算得出来：按 hash.Hash(blob.Hash()).Hex() 的 Order 调用 PlanWrite。
      - en: Compute it from all data services that were ever alive, not only from those that are now. Otherwise shards move when one goes down.
        zh: 用所有曾经存活的数据服务来算，而不只是现在存活的。否则一个服务停了，分片的位置就会变。
      - en: If h.known returns an error, compute the homes anyway, and return them with the error. Without a live data service there are no homes.
        zh: h.known 返回错误时，照样算出位置，和错误一起返回。一个存活的数据服务也没有，就没有位置。
    test:
      apiservice/placement:
        - TestHomesStayWhenServicesAreDown
        - TestHomesWhileServicesAreUnknown
        - TestHomesConcurrently
    wrong:
      - name: only live data services count
        replace: ["h.addSeen(live)", "live"]
      - name: a data service that is down is asked
        replace: ['locations[shard] = ""', "_ = shard"]
      - name: an error means no homes
        replace: ["len(live) == 0", "err != nil"]

  - title: {en: store it in one request, zh: 一个请求就存好}
    minutes: 20
    write: {dataservice/store: [Store.Put]}
    read:
      - file: dataservice/store/put.go
        names: [ErrOtherEncoding, Store.compareWithStored, Store.writeFile]
        why: {en: comparing and writing a whole file, zh: 比较和写入整个文件}
      - file: dataservice/store/check.go
        names: [verifyShard]
        why: {en: whether a file is the shard of that name, zh: 文件是不是这个名字的分片}
      - file: dataservice/store/uses.go
        names: [Store.Lease, Store.leaseDuration]
        why: {en: the protection of chapter 8, zh: 第 8 章的保护}
    hints:
      - en: The whole shard is in memory and verified before anything is written, so there is nothing to take back. One phase is enough.
        zh: 整个分片都在内存里，写入之前已经校验过，没有什么需要撤销，所以一个阶段就够了。
      - en: s.isIndexed says whether the store has a file. If it has the same bytes (compareWithStored), write nothing, and return s.dir.Failure() as the error. An intact shard of another encoding is ErrOtherEncoding. Replace anything else, add the name with s.addToIndex, and count it with s.counts.Written.Inc.
        zh: s.isIndexed 判断有没有这个文件。已有的字节完全相同（compareWithStored），就什么也不写，错误值返回 s.dir.Failure()。已有完好但编码不同的分片，返回 ErrOtherEncoding。其他情况都要替换，再用 s.addToIndex 加进索引，用 s.counts.Written.Inc 计数。
      - en: Hold s.lock(name) from the comparison to the end. Record the use in any case, as chapter 8's Lease does, and return for how long the caller may rely on it.
        zh: 从比较开始直到结束，都要持有 s.lock(name)。无论如何都要像第 8 章的 Lease 那样记下使用，并返回调用者可以依赖多久。
    test:
      dataservice/store:
        - TestPut
        - TestPutProtects
        - TestPutMixesNoEncodings
        - TestFailedKeepIsReported
        - TestPutAfterFailedDisk
        - TestPutWaitsForLock
    wrong:
      - name: the use is not recorded
        replace: ["s.uses.record(name)", ""]
      - name: the same bytes are written again
        replace: ["if same {", "if same && false {", "oldEncoding != encoding", "oldEncoding != encoding && !same"]
      - name: another encoding is replaced
        replace: ["return 0, ErrOtherEncoding", ""]
      - name: no lock
        replace: ["unlock := s.lock(name)\n\tdefer unlock()", ""]
      - name: a failed disk acknowledges what it has
        replace: ["s.dir.Failure()", "error(nil)"]
      - name: a failed write is acknowledged
        replace: ["s.writeFile(name, content, hasOldFile); err != nil", "s.writeFile(name, content, hasOldFile); false"]

  - title: {en: read it in one request, zh: 一个请求就读到}
    minutes: 15
    write: {apiservice/erasure: [Client.ReadSmall]}
    read:
      - file: apiservice/erasure/small.go
        names: [Client.readShardFiles, Client.decodeShardFiles]
        why: {en: the two steps, zh: 两个步骤}
      - file: apiservice/erasure/client.go
        names: [Client]
        why: {en: "the client, and the pool of memory", zh: 客户端和内存池}
      - file: rs/layout.go
        names: [Layout.NeededShards]
        why: {en: how many shards are enough, zh: 需要几个分片}
    hints:
      - en: Choose the first blob.NeededShards() shards that have a location and whose data service is not slow (c.dataClient.IsSlow). For a tiny object that is fewer than four. If there are not enough, return rs.ErrTooFewShards.
        zh: 选出前 blob.NeededShards() 个知道位置、而且数据服务不慢（c.dataClient.IsSlow）的分片。极小的对象用不了四个。不够就返回 rs.ErrTooFewShards。
      - en: readShardFiles needs memory for six files of blob.MaxShardSize(). Get it from c.filePool, and Put it back after decodeShardFiles, or after an error.
        zh: readShardFiles 需要六个 blob.MaxShardSize() 大小的内存。从 c.filePool 里 Get，decodeShardFiles 之后再 Put 回去，出错时也一样。
      - en: If anything is wrong, return the error. The regular path then takes over.
        zh: 有任何不对，就返回错误，由常规路径去处理。
    test:
      apiservice/erasure:
        - TestReadSmallAsksFewShards
        - TestSmallObjectHasItsHash
        - TestReadSmallReportsDamage
        - TestReadSmallChoosesShards
        - TestReadSmallUsesThePool
        - TestReadSmallConcurrently
    wrong:
      - name: it asks all data services
        replace: ["chosen.NumShards() == blob.NeededShards()", "false"]
      - name: it always needs four shards
        replace: ["if chosen.NumShards() < blob.NeededShards() {", "if chosen.NumShards() < rs.DataShards {"]
      - name: a damaged shard goes unnoticed
        replace: ["return c.decodeShardFiles(blob, files, into)", "_ = c.decodeShardFiles(blob, files, into); return nil"]
      - name: a slow data service is asked
        replace: [" && !c.dataClient.IsSlow(address)", ""]
      - name: the memory is not put back
        replace: ["defer c.filePool.Put(memory)", ""]

  - title: {en: use memory again, zh: 重复使用内存}
    minutes: 15
    write: {apiservice/erasure: [Client.encodeShardFiles]}
    read:
      - file: apiservice/erasure/client.go
        names: [Client.newStripe, Client.recycle]
        why: {en: stripes that are used again, zh: 重复使用的条带}
      - file: rs/stripe.go
        names: [Stripe.Reset, Stripe.Data, Stripe.Buffers]
        why: {en: one stripe, zh: 一个条带}
      - file: rs/table.go
        names: [NewTable, Table.Add, Table.Trailer]
        why: {en: the table at the end of each file, zh: 每个文件末尾的表}
    hints:
      - en: Write all six files into memory, which the caller passes. Begin file i at i times MaxShardSize with length 0, and append its header.
        zh: 六个文件都写进调用者给的 memory。第 i 个文件从 i 乘 MaxShardSize 开始，长度为 0，然后追加文件头。
      - en: "For each stripe: fill Data, Encode, add it to the table, append what Buffers returns. The table comes last. Recycle the stripe when you are done."
        zh: 对每个条带：填好 Data，Encode，加进表里，追加 Buffers 返回的内容。最后是表。用完后回收条带。
    test:
      apiservice/erasure:
        - TestShardFiles
        - TestSmallObjectsReuseMemory
        - TestShardFilesRecyclesItsStripe
        - TestShardFilesConcurrently
    wrong:
      - name: the files get new memory
        replace: ["memory[start : start : start+maxSize]", "make([]byte, 0, maxSize); _ = start"]
      - name: the files overlap
        replace: ["start := shard * maxSize", "start := 0"]
      - name: the table is missing
        replace: ["table.Trailer(shard)...", "[]byte{}..."]
      - name: the stripe is not recycled
        replace: ["defer c.recycle(stripe)", ""]
