title:
  en: Compression
  zh: 数据压缩
labs:
  - title: {en: where a stripe begins, zh: 条带从哪里开始}
    minutes: 10
    task:
      - en: Write Table.Offset and Table.ShardSize. They compute where a stripe begins in a shard file, and how long that file is, in bytes.
        zh: 实现 Table.Offset 和 Table.ShardSize：算出条带在分片文件里的起点，以及分片文件的大小，单位都是字节。
      - en: A shard file has a header, then one block and its checksum for each stripe, and then the table. There are no gaps.
        zh: 分片文件依次是文件头、每个条带的一个块及其校验和、条带表，中间没有空隙。
      - en: Stripes are numbered from 0. Offset(t.Stripes()) is the end of the last stripe, or of the header if there is no stripe.
        zh: 条带从 0 开始编号。Offset(t.Stripes()) 是最后一个条带的末尾，没有条带时就是文件头的末尾。
      - en: Both also work while the table is incomplete. ShardSize then counts the stripes so far, but not the table.
        zh: 条带表还不完整时，两个函数也要能用。这时 ShardSize 只算到已有的条带为止，不含条带表。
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
      - en: The sizes are HeaderSize, each entry's blockLen(), ChecksumSize and t.blob.TableSize(). ShardSize can call Offset.
        zh: 各部分的大小分别是 HeaderSize、每个表项的 blockLen()、ChecksumSize 和 t.blob.TableSize()。ShardSize 可以调用 Offset。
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
    task:
      - en: Write Coder.Encode. It compresses the bytes in stripe.Data() if that pays, and computes the parity and all checksums.
        zh: 实现 Coder.Encode：如果值得，就压缩 stripe.Data() 里的数据，并算出校验块和所有校验和。
      - en: Try to compress only if c.looksCompressible says so. Use the result only if it saves more than an eighth (savesEnough). Otherwise the stripe stays raw.
        zh: 只有 c.looksCompressible 为真才尝试压缩，只有节省超过八分之一（savesEnough）才采用压缩结果，否则条带保持原样。
      - en: A compressed stripe has exactly the bytes that c.compressor.EncodeAll produces. Its entry and its blocks follow from their length.
        zh: 压缩后的条带必须和 c.compressor.EncodeAll 的输出逐字节相同，表项和块的大小都按压缩后的长度来定。
      - en: If the bytes, compressed or raw, do not fill the four data blocks, the rest must be zeros. The memory may still hold an earlier stripe.
        zh: 不论是否压缩，数据填不满四个数据块时，剩余部分必须是零。注意内存里可能残留着之前的条带。
      - en: If the parity cannot be computed, return the error.
        zh: 计算校验块失败时，返回错误。
      - en: Several goroutines use one coder. The same input must always produce the same output.
        zh: 多个 goroutine 会共用一个 Coder，相同的输入必须始终得到相同的输出。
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
    task:
      - en: Write Coder.unpack. It verifies stripe.encoded() and decompresses it into stripe.Data().
        zh: 实现 Coder.unpack：校验 stripe.encoded()，并把它解压到 stripe.Data()。
      - en: The checksum of the encoded bytes must equal stripe.entry.sum, whether the stripe is compressed or raw. A raw stripe needs nothing more.
        zh: 不论条带是否压缩，编码后数据的校验和都必须等于 stripe.entry.sum。没有压缩的条带只需要这一步。
      - en: It is an error if decompression fails, or produces more or fewer bytes than len(stripe.Data()).
        zh: 解压失败，或者解压出的字节数不等于 len(stripe.Data())，都是错误。
      - en: Never write past the end of stripe.Data(), whatever size the compressed bytes announce.
        zh: 不管压缩数据声称自己有多大，写入都不能越过 stripe.Data() 的末尾。
      - en: All errors wrap ErrUndecodable.
        zh: 所有错误都要包装 ErrUndecodable。
      - en: Several goroutines use one coder, and must not disturb each other.
        zh: 多个 goroutine 会共用一个 Coder，不能互相干扰。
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
      - en: Check the stripe's checksum first; EncodeParity shows how it is computed. Intact blocks of two different encodings decode to garbage.
        zh: 先核对条带的校验和，算法见 EncodeParity。两种编码的块各自都完好，混在一起却是乱码。
      - en: A damaged frame may pretend to hold gigabytes. c.decompressor.DecodeAll appends to the slice that you pass, and no more than its capacity.
        zh: 损坏的数据可能声称解压后有几个 GB。c.decompressor.DecodeAll 把结果追加到传入的切片上，不会超过它的容量。
      - en: The expression stripe.memory[:0:n] is an empty slice with the capacity n.
        zh: 表达式 stripe.memory[:0:n] 得到一个容量为 n 的空切片。
    test:
      rs:
        - TestEverySetOfLostShards
        - TestStripeHasItsChecksum
        - TestFrameHasItsChecksum
        - TestBomb
        - TestGarbageAfterFrame
        - TestUnpackStaysInData
        - TestUnpackConcurrently
    wrong:
      - name: the checksum is not compared
        replace: ["checksum(0, encoded) != stripe.entry.sum", "false"]
      - name: a frame may be too long
        replace: ["stripe.memory[:0:wantLen]", "stripe.memory[:0]"]
      - name: only the length of the result is checked
        replace: ["err != nil", "len(data) > wantLen"]
      - name: a frame may be too short
        replace: ["len(data) < wantLen", "len(data) == 0"]
      - name: the length is checked only afterwards
        replace: ["stripe.memory[:0:wantLen]", "stripe.memory[:0]", "len(data) < wantLen", "len(data) != wantLen"]
      - name: only raw stripes have their checksum compared
        replace: ["if checksum(", "if stripe.entry.raw && checksum("]

  - title: {en: never mix two encodings, zh: 不混用两种编码}
    minutes: 15
    task:
      - en: Write Reader.chooseTable. The shards in r.sources may have different encodings, and it chooses the one to read.
        zh: 实现 Reader.chooseTable：r.sources 里各个分片的编码可能不同，要从中选出一种来读。
      - en: Return the number of shards that share the most common table. Compare the tables by content. Shards without a table do not count.
        zh: 找出被最多分片使用的条带表，返回这些分片的个数。条带表按内容比较，没有条带表的分片不计。
      - en: If fewer than four share it, change nothing.
        zh: 这样的分片不足四个时，什么都不要改。
      - en: Otherwise set r.table to that table, and give up the other shards with r.handleFailure and ErrOtherEncoding.
        zh: 否则把 r.table 设为这张表，并用 r.handleFailure 和 ErrOtherEncoding 放弃其他分片。
      - en: "There are two exceptions: do not give up a shard without an address, or a slow one whose table has not been read yet."
        zh: 有两种分片不要放弃：没有地址的，以及因为慢（slow）还没读到条带表的。
    write: {apiservice/erasure: [Reader.chooseTable]}
    read:
      - file: apiservice/erasure/table.go
        names: [ErrOtherEncoding, Reader.findTable, source.tableHash, mostCommonEncoding]
        why: {en: "who calls chooseTable, and two helpers", zh: 谁调用 chooseTable，以及两个辅助函数}
      - file: apiservice/erasure/read.go
        names: [Reader, source, Reader.handleFailure]
        why: {en: how a shard is given up, zh: 怎样放弃一个分片}
    hints:
      - en: Collect the tableHash of each source, and pass them to mostCommonEncoding.
        zh: 取出每个 source 的 tableHash，交给 mostCommonEncoding。
      - en: handleFailure changes the source, so pass &r.sources[shard], not the address of a copy.
        zh: handleFailure 会修改 source，所以要传 &r.sources[shard]，不要传副本的地址。
    test: {apiservice/erasure: [TestEncodingsAreNotMixed, TestOtherEncodingIsGivenUp, TestChooseTable]}
    wrong:
      - name: the other shards are read too
        replace: ["r.handleFailure(src, ErrOtherEncoding)", ""]
      - name: a shard is given up for another reason
        replace: ["ErrOtherEncoding", "rs.ErrUndecodable"]
      - name: any table will do
        replace: ["encodings[shard] == chosen", 'encodings[shard] != "" && chosen != ""']
      - name: a slow shard is given up unread
        replace: ["src.slow && src.table == nil", "false"]
