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
        names: [Blob.sum]
        why: {en: the checksum of a block, zh: 一个块的校验和}
    hints:
      - en: The library computes the parity. c.code.Encode takes all six blocks as a slice; return its error. The first four are filled, because they share their memory with Data.
        zh: 校验块由库来计算：c.code.Encode 接收六个块组成的切片，它出错就返回错误。前四个已经填好了，因为它们和 Data 共用内存。
      - en: The last stripe may not fill its four data blocks. Its memory was used before, so first set the bytes between the end of Data and the end of block 3 to zero.
        zh: 最后一个条带可能填不满四个数据块。这块内存以前用过，所以先把从 Data 末尾到第 3 块末尾的字节清零。
      - en: s.blob.sum computes the checksum of a block. Write it to s.sums, big-endian, for all six.
        zh: s.blob.sum 计算一个块的校验和。六个块的校验和都以大端序写进 s.sums。
    test: {rs: [TestFilesAreAsTheDocSays, TestEncodeReportsTheLibrary, TestEncodeConcurrently]}
    wrong:
      - name: the padding is not cleared
        replace: ["clear(s.memory[len(s.Data()) : DataShards*len(s.blocks[0])])", ""]
      - name: parity blocks get no checksum
        replace: ["range s.blocks", "range s.blocks[:DataShards]"]
      - name: little-endian
        replace: ["BigEndian", "LittleEndian"]
      - name: the error of the library is dropped
        replace: ['return fmt.Errorf("encode stripe %d: %w", s.number, err)', "return nil"]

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
      - en: c.code.ReconstructData fills in the data blocks of length 0; a read needs no parity. Keep their memory (block[:0]), so that the result is written into Data. Work on a copy of the array s.blocks.
        zh: c.code.ReconstructData 会补上长度为 0 的数据块，读取用不着补校验块。保留它们的内存（block[:0]），结果就会写进 Data。要在数组 s.blocks 的副本上操作。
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
        replace: ["blocks[i][:0]", "nil"]
      - name: a corrupt block counts as intact
        replace:
          - 'return fmt.Errorf("%w: shard %d, stripe %d"'
          - 's.intact[i] = true; return fmt.Errorf("%w: shard %d, stripe %d"'
      - name: an earlier success stands
        replace: ["s.intact[i] = binary", "s.intact[i] = s.intact[i] || binary"]
      - name: three blocks are left to the library
        replace: ["intact < DataShards", "intact == 0"]
      - name: the blocks of the stripe are cut short
        replace: ["blocks, intact := s.blocks, 0", "blocks, intact := s.blocks[:], 0"]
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
    write: {apiservice/erasure: [shardWriters.check]}
    read:
      - file: apiservice/erasure/write.go
        names: [WriteQuorum, shardWriters, shardWriters.results]
        why: {en: which shards are left, zh: 还剩哪些分片}
      - file: apiservice/placement/locations.go
        names: [Locations.NumShards, Locations.NumNodes]
        why: {en: how to count shards and data services, zh: 怎样数分片和数据服务}
      - file: common/peer/peer.go
        names: [Refusal, IsFull]
        why: {en: whether all disks are full, zh: 磁盘是不是都满了}
    hints:
      - en: Count the shards of writers without an error, and the data services that they are on. Locations has methods for both.
        zh: 数一数没有出错的分片，以及它们在几个数据服务上。Locations 有现成的方法。
      - en: Five shards on three data services are not enough, because losing one service may cost two or three shards. So there must be s.quorum shards, on one data service fewer at least.
        zh: 五个分片放在三个数据服务上是不够的：坏掉一个服务，可能一下丢两三个分片。所以分片至少要有 s.quorum 个，数据服务最多只能比它少一个。
      - en: If peer.Refusal of the errors is full, return it. Otherwise return a 503 that says how many shards there are. httpd.Unavailable makes one, and works like fmt.Errorf.
        zh: 把错误交给 peer.Refusal，结果是磁盘已满就返回它。否则返回 503，并写明有几个分片。用 httpd.Unavailable，它的用法和 fmt.Errorf 一样。
    test: {apiservice/erasure: [TestQuorum, TestOtherQuorums]}
    wrong:
      - name: data services are not counted
        replace: [" && stored.NumNodes() >= s.quorum-1", ""]
      - name: four shards are enough
        replace: ["stored.NumShards() >= s.quorum", "stored.NumShards() >= rs.DataShards"]
      - name: full disks ask for a retry
        replace: ["peer.IsFull(refused)", "false"]
      - name: every write needs the quorum of a PUT
        replace: ["stored.NumShards() >= s.quorum", "stored.NumShards() >= WriteQuorum"]

  - title: {en: read with two shards missing, zh: 缺两个分片也能读}
    minutes: 30
    write: {apiservice/erasure: [Reader.untried, Reader.loadFromLocated, Reader.load]}
    read:
      - file: apiservice/erasure/read.go
        names: [Reader, source, Reader.add, Reader.Read, Reader.readBlocks]
        why: {en: "the state of a reader, who calls load, and how blocks are read", zh: 读取器的状态，谁调用 load，块怎样读取}
      - file: common/hash/reader.go
        names: [Check]
        why: {en: the hash of the whole object, zh: 核对整个对象的散列值}
    hints:
      - en: untried returns sources that have an address and were not tried. Data shards come first, because they need no decoding, so go by their numbers. Slow ones come after all others.
        zh: untried 返回有地址、还没有试过的分片。数据分片不用计算，排在前面，所以按编号来就行。慢的排在所有其他分片之后。
      - en: loadFromLocated resets the stripe to r.next, and forgets what was tried. It asks untried for as many shards as it still needs, no more, and reads them with one call of readBlocks. It repeats that until four blocks are intact or untried returns none. Then r.client.coder.ReconstructData decodes them, or says that there are too few.
        zh: loadFromLocated 先把条带 Reset 到 r.next，并清除 tried。还缺几个就向 untried 要几个，不要多要，再调用一次 readBlocks 并发读取。如此反复，直到有四个完好的块，或者 untried 不再返回分片。然后交给 r.client.coder.ReconstructData，块不够时它会报错。
      - en: If r.ctx is done after readBlocks, return its error, not ErrTooFewShards. The client has left, and the shards may be fine.
        zh: readBlocks 之后，如果 r.ctx 已经结束，就返回它的错误，而不是 ErrTooFewShards：客户端走了，分片可能并没有问题。
      - en: Add the stripe's Data to r.sum, count r.next up, and set r.rest. But before you hand out the last stripe, compare r.sum with r.blob.Hash(), as in chapter 4. If it is wrong, set r.damaged, and leave r.rest empty.
        zh: 把条带的 Data 加进 r.sum，r.next 加一，再设置 r.rest。不过交出最后一个条带之前，要像第 4 章那样先核对 r.sum 和 r.blob.Hash()。不一致时要设置 r.damaged，并让 r.rest 保持为空。
      - en: load calls loadFromLocated. As long as that finds too few shards, it calls r.Search with r.ctx, adds the result, and tries again. It stops if r.Search is nil or fails.
        zh: load 调用 loadFromLocated。只要分片不够，就用 r.ctx 调用 r.Search（如果不是 nil），用 add 加入结果，再试一次，直到 Search 失败为止。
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
        replace: ["hash.Check(r.sum, r.blob.Hash())", "error(nil)"]
      - name: a shard is tried only for the first stripe
        replace: ["r.sources[i].tried = false", "_ = i"]
      - name: slow shards come first
        replace: ["[]bool{false, true}", "[]bool{true, false}"]
      - name: all six shards are read
        replace: ["r.untried(missing)", "r.untried(rs.Shards)"]
      - name: a canceled read has too few shards
        replace: ["r.ctx.Err() != nil", "false"]
      - name: it searches after any error
        replace: ["r.Search != nil && errors.Is(err, rs.ErrTooFewShards)", "r.Search != nil && err != nil"]
      - name: the last stripe is ready before the hash is checked
        replace: ["r.next++", "r.next++; r.rest = r.stripe.Data()"]

  - title: {en: write six shards, zh: 写六个分片}
    minutes: 30
    write: {apiservice/erasure: [Client.Write, Client.encode]}
    read:
      - file: apiservice/erasure/write.go
        names: [shardWriters, shardWriters.each, shardWriters.results, shardWriter, shardWriter.begin, shardWriter.write, shardWriter.end, shardWriter.commit]
        why: {en: "the steps of one upload, and how to run them for all", zh: 一次上传的各个步骤，以及怎样对所有分片执行}
      - file: rs/stripe.go
        names: [NewStripe, Stripe.Reset, Stripe.Data, Stripe.Buffers]
        why: {en: the stripe that you reuse, zh: 重复使用的条带}
      - file: apiservice/placement/targets.go
        names: [NewTargets]
        why: {en: replacements for data services that refuse, zh: 数据服务拒绝时由谁代替}
    hints:
      - en: "encode: if to.check fails already, return its error and leave the body unread. Otherwise write to each shard the bytes of b.Header(w.shard). Then, for each of b.Stripes(): Reset the one stripe that you reuse, fill its Data from the body, call c.coder.Encode, and write to each shard what Buffers returns. Stop at the first error."
        zh: encode：如果 to.check 已经不通过，就返回它的错误，不读请求体。否则先给每个分片写 b.Header(w.shard) 返回的字节。然后对 b.Stripes() 个条带逐个处理：始终用同一个 Stripe，先 Reset，从请求体填满 Data，调用 c.coder.Encode，再把 Buffers 返回的内容写给每个分片。一旦出错就返回。
      - en: "Write makes a shardWriter for each shard that has a location. Then come the two phases of chapter 4, for six shards at a time (each): begin (with c.dataClient, and one Targets for all), encode, end, check, commit, check. A commit can fail too."
        zh: Write 给每个有位置的分片建一个 shardWriter。接下来就是第 4 章的两个阶段，只是六个分片同时进行（each）：begin（用 c.dataClient，所有分片共用一个 Targets），encode，end，check，commit，check。提交也可能失败。
      - en: Pass the error of encode to end. If there is one, or if too few shards have arrived, drop all uploads (w.upload.Drop) and return it. After the first commit there is no way back, so drop nothing then.
        zh: 把 encode 的错误传给 end。如果有错，或者到达的分片太少，就丢弃所有上传（w.upload.Drop）并返回错误。第一个 commit 之后就不能反悔了，不要再丢弃。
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
        replace: ["return stored, written, s.check()", "return stored, written, nil"]
      - name: too few shards are committed
        replace: ["cmp.Or(err, s.check())", "err"]
      - name: uploads are left behind
        replace: ["w.upload.Drop(ctx)", ""]
      - name: one Read fills a stripe
        replace: ["io.ReadFull(body, stripe.Data())", "body.Read(stripe.Data())"]
      - name: a body that ends early is accepted
        replace: ["stripe.Data()); err != nil", "stripe.Data()); err != nil && err != io.ErrUnexpectedEOF"]
      - name: the whole body is read into memory
        replace:
          - "stripe := rs.NewStripe(b)"
          - "all, err := io.ReadAll(body); if err != nil { return err }; stripe := rs.NewStripe(b)"
          - "_, err := io.ReadFull(body, stripe.Data()); err != nil {"
          - "n := copy(stripe.Data(), all[min(n*rs.StripeSize, int64(len(all))):]); n < len(stripe.Data()) { err := io.ErrUnexpectedEOF"
      - name: the body is read although too few uploads have begun
        replace: ["err := to.check(); err != nil", "err := to.check(); false"]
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
    write: {apiservice/erasure: [Repairer.repair]}
    read:
      - file: apiservice/erasure/repair.go
        names: [Repairer, Repairer.Repair]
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
        replace: ["nil, 1)", "nil, WriteQuorum)"]
      - name: it writes where it has read
        replace: ["reader, to,", "reader, from,"]
      - name: an error is only logged
        replace: ["return err", "_ = err; return nil"]
      - name: a repair counts as one shard
        replace: ["r.repaired.Add(written)", "r.repaired.Inc()"]
      - name: another data service replaces one that refuses
        replace: ["to, nil,", "to, to[:],"]
      - name: the reader is not closed
        replace: ["defer reader.Close()", ""]
