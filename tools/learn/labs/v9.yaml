title:
  en: Performance
  zh: 性能优化
labs:
  - title: {en: where shards live, zh: 分片的家}
    minutes: 10
    task:
      - en: Write Homes.Of. It computes the homes of a blob's shards without asking any data service. h.known returns the data services that are alive.
        zh: 实现 Homes.Of：不询问任何数据服务，直接算出一份内容各个分片的归属位置。h.known 返回当前存活的数据服务。
      - en: The homes are what PlanWrite chooses for a new blob of this layout, in the Order for the blob's hash in hexadecimal.
        zh: 归属位置就是首次写入这份内容时 PlanWrite 按它的 Layout 选出的位置，数据服务的顺序由 Order 根据十六进制的散列值决定。
      - en: All data services that were ever seen alive count, so no home moves when one goes down. Return "" for a home that is down.
        zh: 所有曾经存活的数据服务都参与计算，这样有服务宕机时归属位置也不会变。宕机的归属位置返回 ""。
      - en: If h.known returns an error, compute the homes anyway, and return them with the error.
        zh: h.known 返回错误时，照样算出位置，和错误一起返回。
      - en: Without a live data service, return empty Locations and the error of h.known.
        zh: 没有存活的数据服务时，返回空的 Locations 和 h.known 的错误。
      - en: Of is called concurrently, and must not change the list that h.known returns.
        zh: Of 会被并发调用，而且不能修改 h.known 返回的列表。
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
      - en: h.addSeen(live) returns all data services that were ever alive, and does its own locking.
        zh: h.addSeen(live) 返回所有曾经存活的数据服务，它自己会加锁。
      - en: Pass hash.Hash(blob.Hash()).Hex() to Order, and call PlanWrite on empty Locations. PlanWrite needs at least one data service.
        zh: 把 hash.Hash(blob.Hash()).Hex() 传给 Order，再在空的 Locations 上调用 PlanWrite。PlanWrite 至少需要一个数据服务。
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
    task:
      - en: Write Store.Put. It durably stores a whole shard in one step, and grants a lease on it.
        zh: 实现 Store.Put：一步就让整个分片落盘，并授予它的租约。
      - en: If content is corrupt or is not the shard called name, store nothing and return a 400.
        zh: 如果 content 已损坏，或者不是 name 所指的分片，就不保存，返回 400。
      - en: If the store already has the same bytes, write nothing. That is a success, unless s.dir.Failure() returns an error; then return that error.
        zh: 已有的文件和 content 完全相同时，不再写入，直接算成功。但如果 s.dir.Failure() 报错，就返回这个错误。
      - en: If it has an intact shard of another encoding, keep that one and return ErrOtherEncoding.
        zh: 已有完好但编码不同的分片时，保留它，返回 ErrOtherEncoding。
      - en: Otherwise write the shard, also if the index has its name but the file is missing. A corrupt file is replaced, and goes to quarantine/. No temporary file may remain.
        zh: 其他情况都要写入，包括索引里有名字但文件已经不在的情况。损坏的文件要替换，旧文件留在 quarantine/ 里。不能留下临时文件。
      - en: Return an error if the write fails, or if the old file cannot be read at the moment (httpd.IsUnavailable).
        zh: 写入失败，或者旧文件暂时读不了（httpd.IsUnavailable），都要返回错误。
      - en: After a successful write, and only then, add the name to the index and count the shard in s.counts.Written.
        zh: 只有写入成功后，才把名字加进索引，并给 s.counts.Written 加一。
      - en: Every successful Put records a use, as Lease does, and returns s.leaseDuration(), even if it writes nothing.
        zh: 每次成功的 Put 都要像 Lease 那样记下一次使用，并返回 s.leaseDuration()，没有写入时也一样。
      - en: Take s.lock(name) before you look for an old file, and hold it to the end.
        zh: 查找旧文件之前就要取得 s.lock(name)，并一直持有到结束。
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
      - en: verifyShard returns the encoding, and wrongShardError turns its error into a 400. s.isIndexed says whether there is an old file, and s.compareWithStored examines it.
        zh: verifyShard 返回分片的编码，wrongShardError 把它的错误转成 400。s.isIndexed 判断有没有旧文件，s.compareWithStored 负责检查旧文件。
      - en: s.writeFile handles the temporary file and the quarantine. After it, call s.addToIndex and s.counts.Written.Inc.
        zh: s.writeFile 会处理临时文件和隔离。之后再调用 s.addToIndex 和 s.counts.Written.Inc。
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
    task:
      - en: Write Client.ReadSmall. It reads a small blob from the given locations into the buffer into, which has exactly the blob's size.
        zh: 实现 Client.ReadSmall：从 locations 读取一份较小的内容，放进缓冲区 into。into 的大小正好等于内容的大小。
      - en: Request only the first blob.NeededShards() shards that have a location and whose data service is not slow (c.dataClient.IsSlow). For a tiny object that is fewer than four.
        zh: 在位置已知、数据服务又不慢（c.dataClient.IsSlow）的分片中，只请求前 blob.NeededShards() 个。极小的对象用不了四个。
      - en: If there are not enough such shards, request none and return rs.ErrTooFewShards.
        zh: 这样的分片不够时，不发任何请求，返回 rs.ErrTooFewShards。
      - en: "If reading or decoding fails, or ctx is canceled, return the error. Do not retry: the regular path takes over."
        zh: 读取失败、解码失败或 ctx 被取消时，返回错误。不要重试，常规路径会接手。
      - en: Take one buffer for six files of blob.MaxShardSize() from c.filePool. Put it back, also after an error.
        zh: 从 c.filePool 取一块内存，大小是 blob.MaxShardSize() 的六倍。用完要归还，出错时也一样。
      - en: ReadSmall is called concurrently, so do not use the buffer after you have put it back.
        zh: ReadSmall 会被并发调用，所以内存归还之后不能再用。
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
      - en: Copy the chosen addresses into an empty placement.Locations, and pass that to readShardFiles. decodeShardFiles verifies the files and fills into.
        zh: 把选中的地址抄进一个空的 placement.Locations，传给 readShardFiles。decodeShardFiles 负责校验文件并填好 into。
      - en: The files point into the buffer, so decodeShardFiles still needs it. Call c.filePool.Put with defer.
        zh: 读到的文件就在那块内存里，decodeShardFiles 还要用，所以用 defer 调用 c.filePool.Put。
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
        replace: ["err = c.decodeShardFiles(", "_ = c.decodeShardFiles("]
      - name: a slow data service is asked
        replace: [" && !c.dataClient.IsSlow(address)", ""]
      - name: the memory is not put back
        replace: ["defer c.filePool.Put(memory)", ""]

  - title: {en: use memory again, zh: 重复使用内存}
    minutes: 15
    task:
      - en: Write Client.encodeShardFiles. It encodes content, and returns the six shard files in the buffer memory, which the caller passes.
        zh: 实现 Client.encodeShardFiles：把 content 编码成六个分片文件并返回，文件都放在调用方传入的 memory 里。
      - en: Each file has its header, then a block and its checksum for each stripe, and then the table. A blob may have several stripes, or none.
        zh: 每个文件依次是文件头、各个条带的块及其校验和、条带表。内容可能有多个条带，也可能一个都没有。
      - en: File i begins in memory at i times blob.MaxShardSize(). The buffer may hold old bytes. Allocate no other memory for the files.
        zh: 第 i 个文件在 memory 中的起点是 i 乘以 blob.MaxShardSize()。memory 里可能有旧数据。不要为文件另外分配内存。
      - en: Do not change content. If encoding fails, return the error.
        zh: 不要修改 content。编码失败时返回错误。
      - en: Get the stripe from c.newStripe, and give it back with c.recycle. Do not use it after that, because a concurrent call may have it.
        zh: 条带用 c.newStripe 取得，用 c.recycle 归还。归还之后不能再用，因为并发的调用可能已经拿到了它。
    write: {apiservice/erasure: [Client.encodeShardFiles]}
    read:
      - file: apiservice/erasure/client.go
        names: [Client.newStripe, Client.recycle]
        why: {en: stripes that are used again, zh: 重复使用的条带}
      - file: rs/stripe.go
        names: [Stripe.Reset, Stripe.Data, Stripe.Buffers]
        why: {en: one stripe, zh: 一个条带}
      - file: rs/coder.go
        names: [Coder.Encode]
        why: {en: how c.coder encodes a stripe, zh: c.coder 怎样编码条带}
      - file: rs/blob.go
        names: [Blob.Header]
        why: {en: the start of each file, zh: 每个文件的开头}
      - file: rs/table.go
        names: [NewTable, Table.Add, Table.Trailer]
        why: {en: the table at the end of each file, zh: 每个文件末尾的表}
    hints:
      - en: Begin each file as a slice of memory with length 0. append then writes into memory. The header is blob.Header(shard).
        zh: 每个文件一开始是 memory 上长度为 0 的切片，这样 append 就会直接写进 memory。文件头是 blob.Header(shard)。
      - en: For each stripe, call Reset, fill Data, call c.coder.Encode, add the stripe to the table, and append what Buffers returns. The table's Trailer comes last.
        zh: 对每个条带：调用 Reset，填好 Data，调用 c.coder.Encode，加进条带表，再追加 Buffers 返回的内容。最后追加条带表的 Trailer。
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
