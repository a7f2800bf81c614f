title:
  en: What it takes to outrun MinIO
  zh: 怎样跑得比 MinIO 快
labs:
  - title: {en: where shards live, zh: 分片的家}
    write: {apiservice/placement: [Homes.Of]}
    test: {apiservice/placement: [TestHomesStayWhenServicesAreDown]}
    hints:
      - en: A GET of a small object spends most of its time asking where it is. But the placement of chapter 5 can be computed, so nobody needs to be asked.
        zh: 读小对象时，大部分时间花在询问位置上。其实第 5 章的位置是可以算出来的，不用问任何人。
      - en: Compute it from all data services that were ever alive, not only from those that are now. Otherwise shards move when one goes down.
        zh: 用所有曾经存活的数据服务来算，而不只是现在存活的。否则一个服务停了，分片的位置就会变。
  - title: {en: store it in one request, zh: 一个请求就存好}
    write: {dataservice/store: [Store.Keep]}
    test: {dataservice/store: [TestKeep, TestKeepProtects, TestKeepMixesNoEncodings]}
    hints:
      - en: The whole shard is in memory and verified before anything is written, so there is nothing to take back. One phase is enough.
        zh: 整个分片都在内存里，写入之前已经校验过，没有什么需要撤销，所以一个阶段就够了。
      - en: If the same bytes are there already (compareWhole), write nothing. An intact shard of another encoding is ErrOtherEncoding. Replace anything else.
        zh: 已有的字节完全相同（compareWhole），就什么也不写。已有完好但编码不同的分片，返回 ErrOtherEncoding。其他情况都要替换。
      - en: Note the use in any case, as chapter 8's Claim does, and return for how long the caller may rely on it.
        zh: 无论如何都要像第 8 章的 Claim 那样记下使用，并返回调用者可以依赖多久。
  - title: {en: read it in one request, zh: 一个请求就读到}
    write: {apiservice/erasure: [Codec.ReadSmall]}
    test: {apiservice/erasure: [TestSmallObjectHasItsHash]}
    hints:
      - en: Choose shards whose places are known and not late, request their files at the same time (wholeFiles), and decode them.
        zh: 选出知道位置、而且不慢的分片，同时请求这些文件（wholeFiles），然后解码。
      - en: o.Needed says how many shards are enough. For a tiny object that is fewer than four.
        zh: o.Needed 给出需要几个分片。极小的对象用不了四个。
      - en: If anything is wrong, return an error. The regular path then takes over.
        zh: 有任何不对，就返回错误，由常规路径去处理。
  - title: {en: use memory again, zh: 重复使用内存}
    write: {apiservice/erasure: [Codec.shardFiles]}
    test: {apiservice/erasure: [TestSmallObjectsReuseMemory]}
    hints:
      - en: Write all six files into memory, which the caller passes. Begin file i at i times MaxShardSize with length 0, and append its header.
        zh: 六个文件都写进调用者给的 memory。第 i 个文件从 i 乘 MaxShardSize 开始，长度为 0，然后追加文件头。
      - en: "For each stripe: fill Data, Encode, add it to the table, append what Stored returns. The table comes last. Recycle the stripe when you are done."
        zh: 对每个条带：填好 Data，Encode，加进表里，追加 Stored 返回的内容。最后是表。用完后回收条带。
