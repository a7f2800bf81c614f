title:
  en: Redundancy and repair
  zh: 数据冗余和即时修复
labs:
  - title: {en: encode, zh: 编码}
    minutes: 15
    task:
      - en: Write Encode, which computes the two parity blocks and the checksums of a stripe. The caller has filled its Data.
        zh: 实现 Encode：算出一个条带的两个校验块，以及各个块的校验和。调用者已经填好了条带的 Data。
      - en: If Data does not fill the four data blocks, the rest is padded with zeros. The memory may still have bytes of an earlier stripe.
        zh: Data 填不满四个数据块时，剩余部分补零。注意内存里可能还留着上一个条带的字节。
      - en: The parity comes from the library c.reedSolomon. If that fails, Encode returns the error.
        zh: 校验块由纠删码库 c.reedSolomon 计算，它出错时返回该错误。
      - en: stripe.sums gets the blockChecksum of each of the six blocks, big-endian.
        zh: 六个块的 blockChecksum 都以大端序写进 stripe.sums。
      - en: Several goroutines may use one Coder at the same time.
        zh: 多个 goroutine 可能同时使用同一个 Coder。
    write: {rs: [Coder.Encode]}
    read:
      - file: rs/doc.go
        names: [package]
        why: {en: "stripes, blocks, padding and checksums", zh: 条带、块、填充和校验和}
      - file: rs/stripe.go
        names: [Stripe, Stripe.Reset, Stripe.Data, Stripe.Buffers]
        why: {en: a stripe in memory, zh: 内存里的条带}
      - file: rs/blob.go
        names: [Blob.blockChecksum]
        why: {en: the checksum of a block, zh: 一个块的校验和}
    hints:
      - en: The library computes the parity. c.reedSolomon.Encode takes all six blocks as a slice; return its error. The first four are filled, because they share their memory with Data.
        zh: 校验块由库来计算：c.reedSolomon.Encode 接收六个块组成的切片，它出错就返回错误。前四个已经填好了，因为它们和 Data 共用内存。
      - en: The padding is in stripe.memory, between the end of Data and the end of block 3. Clear it before you compute the parity.
        zh: 要补零的部分在 stripe.memory 里，从 Data 末尾到第 3 块末尾。先清零，再计算校验块。
      - en: stripe.blob.blockChecksum needs the shard, stripe.number and the block. binary.BigEndian.PutUint32 writes the result.
        zh: stripe.blob.blockChecksum 的参数是分片编号、stripe.number 和块。结果用 binary.BigEndian.PutUint32 写入。
    test: {rs: [TestFilesAreAsTheDocSays, TestEncodeReportsTheLibrary, TestEncodeConcurrently]}
    wrong:
      - name: the padding is not cleared
        replace: ["clear(padding)", "_ = padding"]
      - name: parity blocks get no checksum
        replace: ["range stripe.blocks", "range stripe.blocks[:DataShards]"]
      - name: little-endian
        replace: ["BigEndian", "LittleEndian"]
      - name: the error of the library is dropped
        replace: ['return fmt.Errorf("encode stripe %d: %w", stripe.number, err)', "return nil"]

  - title: {en: reconstruct, zh: 重建}
    minutes: 15
    task:
      - en: Write Verify, which checks a block against its checksum, and ReconstructData, which restores the Data of a stripe from any four intact blocks.
        zh: 实现 Verify 和 ReconstructData：前者用校验和检查一个块，后者用任意四个完好的块还原条带的 Data。
      - en: The error of Verify wraps ErrCorrupt if the block or its checksum has changed, or if the block belongs to another shard or stripe.
        zh: 块或校验和被改动过，或者块属于别的分片、别的条带时，Verify 返回包装了 ErrCorrupt 的错误。
      - en: Verify records each result in s.intact, also a failure after a success.
        zh: Verify 每次都把结果记在 s.intact 里，上次通过、这次失败时也要更新。
      - en: ReconstructData uses only blocks that are marked as intact. With fewer than four, its error wraps ErrTooFewShards. If c.reedSolomon fails, it returns that error.
        zh: ReconstructData 只使用标记为完好的块。不足四个时，返回包装了 ErrTooFewShards 的错误。c.reedSolomon 出错时返回该错误。
      - en: It computes no parity blocks. The slices in stripe.blocks keep their lengths, so that the caller can add a block and try again.
        zh: 不要重建校验块。stripe.blocks 里各切片的长度不能变，这样调用者补上一个块以后还能重试。
      - en: Several goroutines may use one Coder at the same time.
        zh: 多个 goroutine 可能同时使用同一个 Coder。
    write: {rs: [Coder.ReconstructData, Stripe.Verify]}
    read:
      - file: rs/stripe.go
        names: [Stripe, Stripe.Reset, Stripe.Data, Stripe.Buffers]
        why: {en: a stripe in memory, zh: 内存里的条带}
      - file: rs/coder.go
        names: [ErrTooFewShards, Coder]
        why: {en: "the library, and the error to return", zh: 纠删码库，以及要返回的错误}
    hints:
      - en: "Reed-Solomon cannot tell which blocks are wrong. Verify can: it compares the checksum, as you wrote it in lab 1, and notes the result in s.intact."
        zh: Reed-Solomon 不知道哪些块是错的。Verify 知道：它核对你在实验 1 里写下的校验和，并把结果记在 s.intact 里。
      - en: c.reedSolomon.ReconstructData fills in the data blocks of length 0; a read needs no parity. Keep their memory (block[:0]), so that the result is written into Data. Work on a copy of the array stripe.blocks.
        zh: c.reedSolomon.ReconstructData 会补上长度为 0 的数据块，读取用不着补校验块。保留它们的内存（block[:0]），结果就会写进 Data。要在数组 stripe.blocks 的副本上操作。
    test:
      rs:
        - TestEverySetOfLostShards
        - TestThreeCorruptShards
        - TestBlockInTheWrongPlace
        - TestVerifyEveryBit
        - TestReconstructChangesOnlyData
        - TestReconstructReportsTheLibrary
        - TestConcurrently
    wrong:
      - name: missing blocks lose their memory
        replace: ["blocks[shard][:0]", "nil"]
      - name: a corrupt block counts as intact
        replace:
          - 'return fmt.Errorf("%w: shard %d, stripe %d"'
          - 's.intact[shard] = true; return fmt.Errorf("%w: shard %d, stripe %d"'
      - name: an earlier success stands
        replace: ["s.intact[shard] = false", ""]
      - name: three blocks are left to the library
        replace: ["numIntact < DataShards", "numIntact == 0"]
      - name: the blocks of the stripe are cut short
        replace: ["blocks := stripe.blocks", "blocks := stripe.blocks[:]"]
      - name: the error is not ErrCorrupt
        replace: ['"%w: shard %d, stripe %d"', '"%v: shard %d, stripe %d"']

  - title: {en: a location for each shard, zh: 每个分片的位置}
    minutes: 20
    task:
      - en: Write PlanRepair and PlanWrite, which choose data services for the six shards. locs has the present address of each shard, or "" if it is missing. order has the data services, the best first.
        zh: 实现 PlanRepair 和 PlanWrite，为六个分片挑选数据服务。locs 是各分片现在的地址，"" 表示缺失；order 是按优先顺序排好的数据服务。
      - en: PlanRepair gives one shard to each data service that has none, in the given order. Missing shards come first, then those that still share a data service, each by their numbers.
        zh: PlanRepair 按 order 的顺序，给还没有分片的数据服务各分一个：先分缺失的分片，再分仍与别的分片同在一个服务上的分片，都从编号小的开始。
      - en: It moves nothing else. If order is too short or empty, shards stay missing.
        zh: 其他分片不动。order 里的服务不够或者为空时，分不出去的分片保持缺失。
      - en: PlanWrite extends the plan of PlanRepair. The shards that are still missing go, by their numbers, to the data service in order that has the fewest at that point. Its order is never empty.
        zh: PlanWrite 在 PlanRepair 的结果上继续：把仍然缺失的分片按编号逐个交给 order 里当时分片最少的服务。传给它的 order 不会为空。
      - en: In a tie, shard i takes the first such service from position i % len(order) on, wrapping around.
        zh: 有多个服务并列最少时，分片 i 从下标 i % len(order) 开始循环查找，取遇到的第一个。
      - en: Neither function changes order or the array behind it.
        zh: 两个函数都不能修改 order 及其底层数组。
    write: {apiservice/placement: [Locations.PlanRepair, Locations.PlanWrite]}
    read:
      - file: apiservice/placement/locations.go
        names: [Locations, Locations.ShardsOn, Locations.firstMissing, Locations.firstSharing, Locations.leastLoaded]
        why: {en: where the six shards are, zh: 六个分片在哪里}
      - file: apiservice/placement/placement.go
        names: [Order]
        why: {en: "the order of chapter 4, which the caller passes", zh: 调用者传入的顺序，来自第 4 章}
    hints:
      - en: PlanRepair is one loop over order. ShardsOn says whether a service is free. firstMissing and firstSharing find a shard for it.
        zh: PlanRepair 只需遍历一次 order：用 ShardsOn 判断服务有没有分片，用 firstMissing 和 firstSharing 给它找一个。
      - en: With fewer than six data services some must take two shards. PlanWrite calls PlanRepair, and gives each remaining shard to the service that holds the fewest (leastLoaded).
        zh: 数据服务不足六个时，有的要放两个分片。PlanWrite 先调用 PlanRepair，再把剩下的分片逐个交给持有最少的那个（leastLoaded）。
      - en: For shard i, pass leastLoaded the order rotated by i modulo its length. Then two API services that do this at the same time choose the same locations. Rotate a copy, because the caller still needs its order.
        zh: 处理分片 i 时，把顺序轮转 i 位（对长度取余）再传给 leastLoaded。这样两个接口服务同时计算，结果也一样。要在副本上轮转，调用者还要用原来的顺序。
    test:
      apiservice/placement:
        - TestOneShardAService
        - TestConcurrentPlansAgree
        - TestPlanRepair
        - TestEveryRepairPlan
        - TestEveryWritePlan
    wrong:
      - name: a data service gets a second shard
        replace: ["locs.ShardsOn(address) > 0", "locs.ShardsOn(address) > 1"]
      - name: shards that share a data service stay
        replace: ["locs.firstSharing()", "-1"]
      - name: every search starts at the beginning
        replace: ["shard % len(order)", "0"]
      - name: the rotation appends to the order
        replace: ["slices.Concat(order[first:], order[:first])", "append(order[first:], order[:first]...)"]

  - title: {en: the write quorum, zh: 写入的法定人数}
    minutes: 10
    task:
      - en: Write checkQuorum, which decides whether enough shards are left for a write to succeed.
        zh: 实现 checkQuorum：判断剩下的分片够不够让这次写入成功。
      - en: It returns nil if at least writers.quorum shards are left, on at least writers.quorum - 1 data services. Writers that have failed count for neither number.
        zh: 至少剩下 writers.quorum 个分片，并且分布在至少 writers.quorum - 1 个数据服务上时，返回 nil。出错的 writer 两项都不计入。
      - en: Otherwise it returns a 507 if there are failures and all are due to full disks.
        zh: 不满足时，如果有 writer 出错，而且原因都是磁盘已满，返回 507。
      - en: In all other cases it returns a 503 with Retry-After. The message has the number of shards that are left, in digits.
        zh: 其余情况返回带 Retry-After 的 503，错误信息里用阿拉伯数字写明还剩几个分片。
    write: {apiservice/erasure: [shardWriters.checkQuorum]}
    read:
      - file: apiservice/erasure/write.go
        names: [WriteQuorum, shardWriters, shardWriters.results]
        why: {en: which shards are left, zh: 还剩哪些分片}
      - file: apiservice/placement/locations.go
        names: [Locations.NumShards, Locations.NumNodes]
        why: {en: how to count shards and data services, zh: 怎样数分片和数据服务}
      - file: common/peer/peer.go
        names: [JoinRefusals, IsFull]
        why: {en: whether all disks are full, zh: 磁盘是不是都满了}
    hints:
      - en: writers.results returns the locations that are left, and the errors. Locations counts both shards and data services. Both matter, because losing one service may cost several shards.
        zh: writers.results 返回剩余分片的位置和各个错误。Locations 有现成的方法统计分片数和服务数。两个都要看，因为坏掉一个服务可能一下丢好几个分片。
      - en: Pass the errors to peer.JoinRefusals, and return the result if peer.IsFull says yes. httpd.Unavailable makes the 503, and works like fmt.Errorf.
        zh: 把错误交给 peer.JoinRefusals，结果满足 peer.IsFull 就返回它。503 用 httpd.Unavailable 生成，用法和 fmt.Errorf 一样。
    test: {apiservice/erasure: [TestQuorum, TestOtherQuorums]}
    wrong:
      - name: data services are not counted
        replace: [" && stored.NumNodes() >= minNodes", ""]
      - name: four shards are enough
        replace: ["stored.NumShards() >= writers.quorum", "stored.NumShards() >= rs.DataShards"]
      - name: full disks ask for a retry
        replace: ["peer.IsFull(refusal)", "false"]
      - name: every write needs the quorum of a PUT
        replace: ["stored.NumShards() >= writers.quorum", "stored.NumShards() >= WriteQuorum"]

  - title: {en: read with two shards missing, zh: 缺两个分片也能读}
    minutes: 30
    task:
      - en: Write loadFromLocated, which reads the next stripe from any four shards into r.unread, and its three helpers. Its caller loadStripe is provided.
        zh: 实现 loadFromLocated 和它的三个辅助函数：从任意四个分片读出下一个条带，放进 r.unread。调用它的 loadStripe 已经写好。
      - en: untriedSources returns up to n pointers into r.sources, for shards that have an address and were not tried. Slow shards come last, and both groups are sorted by number.
        zh: untriedSources 返回最多 n 个指向 r.sources 元素的指针，只选有地址、还没试过的分片。慢的分片排在最后，快慢两组内部都按编号排列。
      - en: collectBlocks reads blocks concurrently, and only as many as are still needed. It stops when four are intact or no untried shard is left. A shard that has timed out once counts as untried again.
        zh: collectBlocks 并发读取各个块，还缺几个就只读几个，直到凑齐四个完好的块，或者没有分片可试。第一次超时的分片会重新算作没试过。
      - en: Each call of collectBlocks begins with all shards untried, but keeps their open downloads and remembers which are slow.
        zh: 每次调用 collectBlocks，所有分片都重新算作没试过，但已经打开的下载和 slow 标记要保留。
      - en: If r.ctx is canceled, the read fails with that error, and not with rs.ErrTooFewShards.
        zh: r.ctx 被取消时，返回它的错误，而不是 rs.ErrTooFewShards。
      - en: loadFromLocated loads one stripe, reuses r.stripe, and advances r.nextStripe. With too few intact blocks, its error wraps rs.ErrTooFewShards, and the next call tries the same stripe.
        zh: loadFromLocated 每次只加载一个条带，复用 r.stripe，并把 r.nextStripe 加一。完好的块不够时，返回包装了 rs.ErrTooFewShards 的错误，下次调用仍然读这个条带。
      - en: verifyHash gets the data of each stripe, and checks the hash of the blob after the last one. If it is wrong, verifyHash sets r.damaged and returns hash.ErrMismatch. Your code sets r.damaged in no other case.
        zh: verifyHash 依次接收每个条带的数据，在最后一个条带之后核对整个对象的散列值。不一致时设置 r.damaged，并返回 hash.ErrMismatch。其他情况下，你的代码不要设置 r.damaged。
      - en: After an error, r.unread stays empty. So no Read returns the last stripe of a wrong blob.
        zh: 出错时 r.unread 保持为空。这样，散列值不对的对象，最后一个条带就不会被 Read 返回。
    write: {apiservice/erasure: [Reader.untriedSources, Reader.collectBlocks, Reader.verifyHash, Reader.loadFromLocated]}
    read:
      - file: apiservice/erasure/read.go
        names: [Reader, source, Reader.Read, Reader.fillUnread, Reader.loadStripe, Reader.readBlocks]
        why: {en: "the state of a reader, who calls loadFromLocated, and how blocks are read", zh: 读取器的状态，谁调用 loadFromLocated，块怎样读取}
      - file: common/hash/reader.go
        names: [Check]
        why: {en: the hash of the whole object, zh: 核对整个对象的散列值}
    hints:
      - en: In untriedSources, collect the fast and the slow shards in two slices. Going by number puts the data shards first, which need no decoding.
        zh: 在 untriedSources 里，把快的和慢的分片分别放进两个切片。按编号遍历，不用解码的数据分片自然排在前面。
      - en: collectBlocks clears tried, and then loops. It asks untriedSources for the shards that it still needs, reads them with one call of readBlocks, and checks r.ctx.Err().
        zh: collectBlocks 先清除 tried，然后循环：还缺几个就向 untriedSources 要几个，调用一次 readBlocks 读取，再检查 r.ctx.Err()。
      - en: verifyHash adds the data to r.hasher. If r.nextStripe has reached r.blob.Stripes(), hash.Check compares r.hasher with r.blob.Hash().
        zh: verifyHash 把数据加进 r.hasher。如果 r.nextStripe 已经等于 r.blob.Stripes()，就用 hash.Check 核对 r.hasher 和 r.blob.Hash()。
      - en: loadFromLocated resets the stripe to r.nextStripe, and calls collectBlocks. r.client.coder.ReconstructData decodes the blocks, or says that there are too few. Then count r.nextStripe up, and pass the stripe's Data to verifyHash. Set r.unread only if that succeeds.
        zh: loadFromLocated 先把条带 Reset 到 r.nextStripe，调用 collectBlocks，再交给 r.client.coder.ReconstructData 解码，块不够时它会报错。然后 r.nextStripe 加一，把条带的 Data 传给 verifyHash。核对通过，才能设置 r.unread。
    test:
      apiservice/erasure:
        - TestSlowShardsComeLast
        - TestReadWithoutAnyTwoShards
        - TestLastStripeOfWrongContentIsHeldBack
        - TestCorruptBlockCostsOneStripe
        - TestReadAsksForFourBlocks
        - TestReadLoadsOneStripe
        - TestSlowShardGetsASecondChance
        - TestCanceledReadBlamesNoShard
        - TestSearchInTheMiddle
        - TestFailedReadStaysFailed
    wrong:
      - name: the hash is not checked
        replace: ["hash.Check(r.hasher, r.blob.Hash())", "error(nil)"]
      - name: a shard is tried only for the first stripe
        replace: ["r.sources[shard].tried = false", "_ = shard"]
      - name: slow shards come first
        replace: ["slices.Concat(fast, slow)", "slices.Concat(slow, fast)"]
      - name: all six shards are read
        replace: ["r.untriedSources(missing)", "r.untriedSources(rs.Shards)"]
      - name: a canceled read has too few shards
        replace: ["r.ctx.Err() != nil", "false"]
      - name: a wrong hash is not damage
        replace: ["r.damaged.Store(true)", ""]
      - name: the last stripe is ready before the hash is checked
        replace: ["r.nextStripe++", "r.nextStripe++; r.unread = r.stripe.Data()"]

  - title: {en: write six shards, zh: 写六个分片}
    minutes: 30
    task:
      - en: Write the two functions that store a blob as shards. Write runs the uploads to the locations in to, and encodeAndSend sends each of them its header, and then a block and a checksum for each stripe.
        zh: 实现 Write 和 encodeAndSend，把对象存成分片。Write 负责向 to 里的各个位置上传；encodeAndSend 给每个分片先发文件头，再逐个条带发送块和校验和。
      - en: Shards whose location is "" are skipped. If a data service refuses to begin, one from order replaces it. All writers share writers.targets for that.
        zh: 位置是 "" 的分片不写。数据服务拒绝开始上传时，从 order 里另选一个代替，为此所有 writer 要共用 writers.targets。
      - en: Each step runs for all shards concurrently. One failed upload does not stop the others.
        zh: 每一步都对所有分片并发执行。一个上传失败，不影响其他上传。
      - en: encodeAndSend reuses one stripe, and sends it before it reads the next. The body may be empty, or arrive in small parts.
        zh: encodeAndSend 复用同一个条带的内存，发完一个条带再读下一个。body 可能为空，也可能每次只给一小段。
      - en: Write returns the error of checkQuorum if too few uploads have begun, have arrived in full, or were committed. In the first case it does not read the body, and in the first two it commits nothing.
        zh: 成功开始的、完整送达的或者提交成功的上传太少时，Write 都返回 checkQuorum 的错误。第一种情况不能读 body，前两种情况不能提交任何分片。
      - en: If the body fails or ends early, if Encode fails, or if ctx is canceled while sending, Write fails and commits nothing. It passes on the error of the body.
        zh: body 出错或提前结束、Encode 失败、发送途中 ctx 被取消时，Write 都返回错误，不提交任何分片。body 的错误要传给调用者。
      - en: Each upload that has begun ends with a commit or a drop, and no request stays open.
        zh: 每个已经开始的上传，最后要么提交，要么丢弃，不能留下未结束的请求。
      - en: stored says where the committed shards really are, including those that a data service had already. written counts only the new ones. Both hold after an error too.
        zh: stored 是提交成功的分片的实际位置，包括数据服务原来就有的分片；written 只统计新写入的分片。返回错误时也是如此。
    write: {apiservice/erasure: [Client.Write, Client.encodeAndSend]}
    read:
      - file: apiservice/erasure/write.go
        names: [shardWriters, newShardWriters, shardWriters.each, shardWriters.results, shardWriter, shardWriter.begin, shardWriter.write, shardWriter.end, shardWriter.commit]
        why: {en: "the steps of one upload, and how to run them for all", zh: 一次上传的各个步骤，以及怎样对所有分片执行}
      - file: rs/stripe.go
        names: [NewStripe, Stripe.Reset, Stripe.Data, Stripe.Buffers]
        why: {en: the stripe that you reuse, zh: 重复使用的条带}
    hints:
      - en: "encodeAndSend: if writers.checkQuorum fails already, return its error and leave the body unread. Otherwise write to each shard the bytes of blob.Header(w.shard). Then, for each of blob.Stripes(): Reset the one stripe that you reuse, fill its Data from the body, call c.coder.Encode, and write to each shard what Buffers returns. Stop at the first error."
        zh: encodeAndSend：如果 writers.checkQuorum 已经不通过，就返回它的错误，不读请求体。否则先给每个分片写 blob.Header(w.shard) 返回的字节。然后对 blob.Stripes() 个条带逐个处理：始终用同一个 Stripe，先 Reset，从请求体填满 Data，调用 c.coder.Encode，再把 Buffers 返回的内容写给每个分片。一旦出错就返回。
      - en: "Write gets its writers from newShardWriters. Then come the two phases of chapter 4, for six shards at a time (each): begin (with c.dataClient and writers.targets), encodeAndSend, end, checkQuorum, commit, checkQuorum. A commit can fail too."
        zh: Write 先用 newShardWriters 建好 writers。接下来就是第 4 章的两个阶段，只是六个分片同时进行（each）：begin（用 c.dataClient 和 writers.targets），encodeAndSend，end，checkQuorum，commit，checkQuorum。提交也可能失败。
      - en: Pass the error of encodeAndSend to end. If there is one, end drops the uploads, and you return it. If too few shards have arrived, drop the uploads yourself (w.upload.Drop), and return that error. After the first commit there is no way back, so drop nothing then.
        zh: 把 encodeAndSend 的错误传给 end。如果有错，end 会丢弃上传，你只要返回这个错误。如果到达的分片太少，就要自己丢弃所有上传（w.upload.Drop）并返回错误。第一个 commit 之后就不能反悔了，不要再丢弃。
    test:
      apiservice/erasure:
        - TestWriteEncodesTheBody
        - TestWriteSomeShards
        - TestWriteNeedsFiveCommits
        - TestWrongBodyIsNotCommitted
        - TestShortBodyIsNotCommitted
        - TestBrokenBodyLeavesNothing
        - TestFailedEncodingLeavesNothing
        - TestWriteStreams
        - TestEncodeKeepsOneStripe
        - TestShardsAreWrittenConcurrently
        - TestWriteReportsWhatIsStored
        - TestWriteOutlivesADataService
        - TestRefusedWriteReadsNothing
        - TestCanceledWriteLeavesNothing
      .: [TestChapter/shared/SixShards, TestChapter/shared/SizesAroundStripes, TestChapter/shared/WrongBody]
    wrong:
      - name: failed commits are acknowledged
        replace: ["return stored, written, writers.checkQuorum()", "return stored, written, nil"]
      - name: too few shards are committed
        replace: ["err != nil {\n\t\twriters.each(", "false {\n\t\twriters.each("]
      - name: uploads are left behind
        replace: ["w.upload.Drop(ctx)", ""]
      - name: one Read fills a stripe
        replace: ["io.ReadFull(body, stripe.Data())", "body.Read(stripe.Data())"]
      - name: a body that ends early is accepted
        replace: ["stripe.Data()); err != nil", "stripe.Data()); err != nil && err != io.ErrUnexpectedEOF"]
      - name: the whole body is read into memory
        replace:
          - "stripe := rs.NewStripe(blob)"
          - "all, err := io.ReadAll(body); if err != nil { return err }; stripe := rs.NewStripe(blob)"
          - "_, err := io.ReadFull(body, stripe.Data()); err != nil {"
          - "n := copy(stripe.Data(), all[min(number*rs.StripeSize, int64(len(all))):]); n < len(stripe.Data()) { err := io.ErrUnexpectedEOF"
      - name: the body is read although too few uploads have begun
        replace: ["writers.checkQuorum(); err != nil {\n\t\treturn err", "writers.checkQuorum(); false {\n\t\treturn err"]
      - name: shards that were there count as new
        replace: ["if w.isNew {", "if w.err == nil {"]
      - name: the uploads cannot be canceled
        replace:
          - "w.begin(ctx,"
          - "w.begin(context.WithoutCancel(ctx),"
          - "w.commit(ctx)"
          - "w.commit(context.WithoutCancel(ctx))"

  - title: {en: repair, zh: 即时修复}
    minutes: 10
    task:
      - en: Write rewriteShards, which reads a blob from the shards in from, and writes its shards to the locations in to.
        zh: 实现 rewriteShards：从 from 里的分片读出对象，再把分片写到 to 指定的位置。
      - en: It sends every shard that has a location in to, because any may be corrupt. No other data service replaces one that refuses.
        zh: to 里有位置的分片都要发送，因为哪个都可能已经损坏。有数据服务拒绝时，不找别的服务代替。
      - en: One stored shard is a success. Otherwise it returns the error of Write. A blob with the wrong hash is never committed.
        zh: 存好一个分片就算成功，否则返回 Write 的错误。读出的内容散列值不对时，不能提交。
      - en: It reads the blob only as Write asks for it, and always closes its reader. Canceling ctx stops both reading and writing.
        zh: 要边读边写，不能提前读取对象。无论成败都要关闭 Reader。ctx 取消时，读和写都要停止。
      - en: It adds the number of new shards to r.repaired. It logs a line with r.log, at level Info, only if there are any.
        zh: 把新写入的分片个数加到 r.repaired 上。有新分片时用 r.log 记一条 Info 日志，没有就不记。
    write: {apiservice/erasure: [Repairer.rewriteShards]}
    read:
      - file: apiservice/erasure/repair.go
        names: [repairQuorum, Repairer, Repairer.Repair]
        why: {en: where from and to come from, zh: from 和 to 是怎么来的}
      - file: apiservice/erasure/read.go
        names: [Client.Open, Reader.Close]
        why: {en: a reader of shards, zh: 打开一个读取器}
    hints:
      - en: A repair is a GET whose bytes are PUT again. You have written both.
        zh: 修复就是把 GET 读到的字节再 PUT 一次。这两部分你都写好了。
      - en: Open a reader with r.client.Open, and pass it to r.client.Write as the body. The order is nil, and the quorum is repairQuorum.
        zh: 用 r.client.Open 打开一个 Reader，把它作为 body 交给 r.client.Write。order 传 nil，quorum 传 repairQuorum。
    test:
      apiservice/erasure:
        - TestRepairOfOneShard
        - TestFailedRepairCommitsNothing
        - TestRepairCountsNewShards
        - TestRepairIsLogged
        - TestRepairReplacesNoDataService
        - TestRepairStreams
        - TestRepairClosesItsReader
        - TestCanceledRepairStops
      .: [TestChapter/shared/TwoShardsMissing]
    wrong:
      - name: it needs the quorum of a PUT
        replace: ["repairQuorum)", "WriteQuorum)"]
      - name: it writes where it has read
        replace: ["reader, to,", "reader, from,"]
      - name: an error is only logged
        replace: ["return err", "_ = err; return nil"]
      - name: a repair counts as one shard
        replace: ["r.repaired.Add(written)", "r.repaired.Inc()"]
      - name: another data service replaces one that refuses
        replace: ["var noReplacements []string", "noReplacements := to[:]"]
      - name: the reader is not closed
        replace: ["defer reader.Close()", ""]
