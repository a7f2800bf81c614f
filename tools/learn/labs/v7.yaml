title:
  en: Compress each stripe before encoding it
  zh: 先压缩每个条带，再编码
labs:
  - title: {en: where a stripe begins, zh: 条带从哪里开始}
    minutes: 10
    write: {rs: [Table.Offset, Table.ShardSize]}
    read:
      - file: rs/table.go
        names: [entry, entry.blockLen, Table, Table.Stripes, Table.Complete]
        why: {en: what the table knows, zh: 表里有什么}
      - file: rs/doc.go
        names: [package]
        why: {en: the layout of a shard file, zh: 分片文件的格式}
    hints:
      - en: Compressed stripes have different lengths, so a stripe's place no longer follows from its number. Add up the blocks before it.
        zh: 压缩以后条带长短不一，光凭编号算不出位置，要把前面的块加起来。
      - en: A shard file has its header (HeaderSize), then for each stripe a block and a checksum (ChecksumSize), and at the end the table (t.blob.TableSize), once that is complete.
        zh: 分片文件依次是文件头（HeaderSize），每个条带的块和校验和（ChecksumSize），最后是完整的表（t.blob.TableSize）。
    test: {rs: [TestTableLeavesNoGap]}
    wrong:
      - name: checksums take no space
        replace: [" + ChecksumSize", ""]
      - name: a block is as long as its stripe
        replace: ["e.blockLen()", "e.length"]
      - name: the table takes no space
        replace: ["t.Complete()", "false"]
      - name: later stripes count too
        replace: ["t.entries[:stripe]", "t.entries[:max(stripe, t.Stripes()-1)]"]

  - title: {en: compress, zh: 压缩}
    minutes: 15
    write: {rs: [Coder.Encode]}
    read:
      - file: rs/stripe.go
        names: [Stripe, Stripe.Reset, Stripe.divideIntoBlocks, Stripe.blockMemory, Stripe.compressedMemory, Stripe.Data]
        why: {en: the two buffers of a stripe, zh: 条带的两块内存}
      - file: rs/coder.go
        names: [Coder, Coder.looksCompressible, Coder.EncodeParity]
        why: {en: the steps before and after, zh: 前后的两个步骤}
      - file: rs/table.go
        names: [entry, savesEnough]
        why: {en: when compression pays, zh: 什么时候值得压缩}
    hints:
      - en: Parity of text is not text, so it hardly shrinks. Compress first, and compute the parity from the result.
        zh: 文本的校验块不是文本，几乎压不动。所以先压缩，再由结果计算校验块。
      - en: looksCompressible says whether it is worth trying, and savesEnough whether the result is short enough. Otherwise the stripe stays raw.
        zh: looksCompressible 判断值不值得试，savesEnough 判断结果够不够短。不够短就不压缩。
      - en: Compress into stripe.compressedMemory()[:0], call divideIntoBlocks with the new length, zero the padding, and let EncodeParity do the rest.
        zh: 压缩到 stripe.compressedMemory()[:0]，用新的长度调用 divideIntoBlocks，把填充清零，剩下的交给 EncodeParity。
    test:
      rs:
        - TestSmallGainIsIgnored
        - TestSampleDecides
        - TestFilesAreAsTheDocSays
        - TestEncoderIsTheSame
        - TestEncoderForgets
        - TestEncodeReportsTheLibrary
    wrong:
      - name: the padding is not cleared
        replace: ["clear(padding)", "_ = padding"]
      - name: the compressed bytes are not used
        replace: ["stripe.divideIntoBlocks(entry{length: len(compressed)})", ""]
      - name: any gain counts
        replace: ["savesEnough(len(compressed), len(stripe.Data()))", "len(compressed) < len(stripe.Data())"]
      - name: every stripe is compressed to see whether it shrinks
        replace: ["c.looksCompressible(stripe)", "true"]
      - name: the error of EncodeParity is dropped
        replace: ["return c.EncodeParity(stripe)", "_ = c.EncodeParity(stripe); return nil"]

  - title: {en: decompress, zh: 解压}
    minutes: 10
    write: {rs: [Coder.unpack]}
    read:
      - file: rs/coder.go
        names: [ErrUndecodable, Coder, Coder.EncodeParity, Coder.ReconstructData]
        why: {en: "who sets the checksum, and who calls unpack", zh: 校验和是谁算的，谁调用 unpack}
      - file: rs/stripe.go
        names: [Stripe, Stripe.encoded, Stripe.Data]
        why: {en: "where the bytes are, and where they belong", zh: 字节在哪里，应该放到哪里}
      - file: rs/table.go
        names: [entry]
        why: {en: how a stripe is encoded, zh: 条带是怎样编码的}
    hints:
      - en: Check the stripe's checksum first. Intact blocks of two different encodings decode to garbage. A raw stripe needs nothing more.
        zh: 先核对条带的校验和。两种编码的块各自都完好，混在一起却是乱码。没有压缩的条带到这里就结束了。
      - en: A damaged frame may pretend to hold gigabytes. c.decompressor.DecodeAll appends to the slice that you pass, and no more than its capacity.
        zh: 损坏的数据可能声称解压后有几个 GB。c.decompressor.DecodeAll 把结果追加到传入的切片上，不会超过它的容量。
      - en: If the result is too short, that is an error too. All errors wrap ErrUndecodable.
        zh: 解压出来的字节太少也是错误。所有错误都要包装 ErrUndecodable。
    test:
      rs:
        - TestEverySetOfLostShards
        - TestStripeHasItsChecksum
        - TestFrameHasItsChecksum
        - TestBomb
        - TestUnpackStaysInData
        - TestUnpackConcurrently
    wrong:
      - name: the checksum is not compared
        replace: ["checksum(0, encoded) != stripe.entry.sum", "false"]
      - name: a frame may be too long
        replace: ["stripe.memory[:0:wantLen]", "stripe.memory[:0]"]
      - name: a frame may be too short
        replace: ["len(data) < wantLen", "len(data) == 0"]
      - name: the length is checked only afterwards
        replace: ["stripe.memory[:0:wantLen]", "stripe.memory[:0]", "len(data) < wantLen", "len(data) != wantLen"]
      - name: only raw stripes have their checksum compared
        replace: ["if checksum(", "if stripe.entry.raw && checksum("]

  - title: {en: never mix two encodings, zh: 不混用两种编码}
    minutes: 15
    write: {apiservice/erasure: [Reader.chooseTable]}
    read:
      - file: apiservice/erasure/table.go
        names: [ErrOtherEncoding, Reader.findTable, source.tableHash, mostCommonEncoding]
        why: {en: "who calls chooseTable, and two helpers", zh: 谁调用 chooseTable，以及两个辅助函数}
      - file: apiservice/erasure/read.go
        names: [Reader, source, Reader.handleFailure]
        why: {en: how a shard is given up, zh: 怎样放弃一个分片}
    hints:
      - en: Four intact shards are only enough if they have the same table. mostCommonEncoding returns the most common encoding. If fewer than four share it, change nothing.
        zh: 四个完好的分片，表也相同才够用。mostCommonEncoding 返回最多分片所用的编码。用它的分片不足四个时，什么也不要改。
      - en: Use the table of those shards, and give up the others that have an address, with handleFailure and ErrOtherEncoding. Do not give up a slow one whose encoding is not known yet.
        zh: 采用这些分片的表，其他有地址的分片用 handleFailure 和 ErrOtherEncoding 放弃。慢的分片如果还不知道是什么编码，就不要放弃。
    test: {apiservice/erasure: [TestEncodingsAreNotMixed, TestOtherEncodingIsGivenUp, TestChooseTable]}
    wrong:
      - name: the other shards are read too
        replace: ["r.handleFailure(src, ErrOtherEncoding)", ""]
      - name: any table will do
        replace: ["encodings[shard] == chosen", 'encodings[shard] != "" && chosen != ""']
      - name: a slow shard is given up unread
        replace: ["src.slow && src.table == nil", "false"]
