title:
  en: Six shards, any four of which are enough
  zh: 六个分片，任意四个就够
labs:
  - title: {en: encode, zh: 编码}
    minutes: 15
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
      - en: The last stripe may not fill its four data blocks. Its memory was used before, so first set the bytes between the end of Data and the end of block 3 to zero.
        zh: 最后一个条带可能填不满四个数据块。这块内存以前用过，所以先把从 Data 末尾到第 3 块末尾的字节清零。
      - en: stripe.blob.blockChecksum computes the checksum of a block. Write it to stripe.sums, big-endian, for all six.
        zh: stripe.blob.blockChecksum 计算一个块的校验和。六个块的校验和都以大端序写进 stripe.sums。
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
      - en: With fewer than four intact blocks, return an error that wraps ErrTooFewShards. If the library fails, return its error.
        zh: 完好的块不足四个时，返回包装了 ErrTooFewShards 的错误。库出错时，返回它的错误。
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
    write: {apiservice/placement: [Locations.PlanRepair, Locations.PlanWrite]}
    read:
      - file: apiservice/placement/locations.go
        names: [Locations, Locations.ShardsOn, Locations.firstMissing, Locations.firstSharing, Locations.leastLoaded]
        why: {en: where the six shards are, zh: 六个分片在哪里}
      - file: apiservice/placement/placement.go
        names: [Order]
        why: {en: "the order of chapter 4, which the caller passes", zh: 调用者传入的顺序，来自第 4 章}
    hints:
      - en: PlanRepair goes through the data services in order. A service without a shard gets the first missing one. If none is missing, it gets the first shard that shares a service with another.
        zh: PlanRepair 按顺序看每个数据服务：还没有分片的，先给它第一个缺失的分片；没有缺失的，就给它第一个和别的分片挤在一起的分片。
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
      - en: Count the shards of writers without an error, and the data services that they are on. Locations has methods for both.
        zh: 数一数没有出错的分片，以及它们在几个数据服务上。Locations 有现成的方法。
      - en: Five shards on three data services are not enough, because losing one service may cost two or three shards. So there must be writers.quorum shards, on one data service fewer at least.
        zh: 五个分片放在三个数据服务上是不够的：坏掉一个服务，可能一下丢两三个分片。所以分片至少要有 writers.quorum 个，数据服务最多只能比它少一个。
      - en: If peer.JoinRefusals of the errors is full, return it. Otherwise return a 503 that says how many shards there are. httpd.Unavailable makes one, and works like fmt.Errorf.
        zh: 把错误交给 peer.JoinRefusals，结果是磁盘已满就返回它。否则返回 503，并写明有几个分片。用 httpd.Unavailable，它的用法和 fmt.Errorf 一样。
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
    write: {apiservice/erasure: [Reader.untriedSources, Reader.collectBlocks, Reader.verifyHash, Reader.loadFromLocated, Reader.loadStripe]}
    read:
      - file: apiservice/erasure/read.go
        names: [Reader, source, Reader.addLocations, Reader.Read, Reader.fillUnread, Reader.readBlocks]
        why: {en: "the state of a reader, who calls loadStripe, and how blocks are read", zh: 读取器的状态，谁调用 loadStripe，块怎样读取}
      - file: common/hash/reader.go
        names: [Check]
        why: {en: the hash of the whole object, zh: 核对整个对象的散列值}
    hints:
      - en: untriedSources returns sources that have an address and were not tried. Data shards come first, because they need no decoding, so go by their numbers. Slow ones come after all others.
        zh: untriedSources 返回有地址、还没有试过的分片。数据分片不用计算，排在前面，所以按编号来就行。慢的排在所有其他分片之后。
      - en: collectBlocks first forgets what was tried. It asks untriedSources for as many shards as it still needs, no more, and reads them with one call of readBlocks. It repeats that until four blocks are intact or untriedSources returns none.
        zh: collectBlocks 先清除 tried。还缺几个就向 untriedSources 要几个，不要多要，再调用一次 readBlocks 并发读取。如此反复，直到有四个完好的块，或者 untriedSources 不再返回分片。
      - en: If r.ctx is done after readBlocks, return its error, not ErrTooFewShards. The client has left, and the shards may be fine.
        zh: readBlocks 之后，如果 r.ctx 已经结束，就返回它的错误，而不是 ErrTooFewShards：客户端走了，分片可能并没有问题。
      - en: verifyHash adds the data to r.hasher. If r.nextStripe has reached r.blob.Stripes(), it compares r.hasher with r.blob.Hash(), as in chapter 4. If the hash is wrong, it sets r.damaged and returns the error.
        zh: verifyHash 把数据加进 r.hasher。如果 r.nextStripe 已经等于 r.blob.Stripes()，就像第 4 章那样核对 r.hasher 和 r.blob.Hash()。不一致时要设置 r.damaged，并返回错误。
      - en: loadFromLocated resets the stripe to r.nextStripe, and calls collectBlocks. r.client.coder.ReconstructData decodes the blocks, or says that there are too few. Then count r.nextStripe up, and pass the stripe's Data to verifyHash. Set r.unread only if that succeeds.
        zh: loadFromLocated 先把条带 Reset 到 r.nextStripe，调用 collectBlocks，再交给 r.client.coder.ReconstructData 解码，块不够时它会报错。然后 r.nextStripe 加一，把条带的 Data 传给 verifyHash。核对通过，才能设置 r.unread。
      - en: loadStripe calls loadFromLocated. As long as that finds too few shards, it calls r.Search with r.ctx, passes the result to addLocations, and tries again. It stops if r.Search is nil or fails.
        zh: loadStripe 调用 loadFromLocated。只要分片不够，就用 r.ctx 调用 r.Search（如果不是 nil），用 addLocations 加入结果，再试一次，直到 Search 失败为止。
    test:
      apiservice/erasure:
        - TestSlowShardsComeLast
        - TestReadWithoutAnyTwoShards
        - TestLastStripeOfWrongContentIsHeldBack
        - TestReaderSearchesAgain
        - TestCorruptBlockCostsOneStripe
        - TestReadAsksForFourBlocks
        - TestReadLoadsOneStripe
        - TestSlowShardGetsASecondChance
        - TestCanceledReadBlamesNoShard
        - TestSearchInTheMiddle
        - TestFailedReadStaysFailed
    wrong:
      - name: it never searches again
        replace: ["r.Search != nil && errors.Is(err, rs.ErrTooFewShards)", "false"]
      - name: it searches only once
        replace:
          - "for r.Search != nil"
          - "for once := true; once && r.Search != nil"
          - "rs.ErrTooFewShards) {"
          - "rs.ErrTooFewShards); once = false {"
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
      - name: it searches after any error
        replace: ["r.Search != nil && errors.Is(err, rs.ErrTooFewShards)", "r.Search != nil && err != nil"]
      - name: the last stripe is ready before the hash is checked
        replace: ["r.nextStripe++", "r.nextStripe++; r.unread = r.stripe.Data()"]

  - title: {en: write six shards, zh: 写六个分片}
    minutes: 30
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
      - en: "Open a reader of the shards in from, and pass it to Write as the body, with the locations in to. Both get ctx. If a data service refuses, do not look for another one: the order is nil. A single shard is a success. If there are new shards, count them with r.repaired.Add, and say so with r.log. Close the reader, also after an error."
        zh: 用 from 里的分片打开一个 Reader，把它作为 body 交给 Write，写到 to 的位置，两者都要传入 ctx。有服务拒绝时不找别的服务代替，所以 order 是 nil。写成一个分片就算成功。如果有新分片，就用 r.repaired.Add 记下个数，并用 r.log 记一条日志。最后关闭 Reader，出错时也要关闭。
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
