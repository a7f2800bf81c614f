title:
  en: Remove what nothing refers to, and find damage before a reader does
  zh: 清理没人引用的数据，在用户之前发现损坏
labs:
  - title: {en: what is there, zh: 有哪些分片}
    write: {dataservice/store: [Store.List]}
    test: {dataservice/store: [TestList]}
    hints:
      - en: A directory has millions of names, in no order, and does not fit into memory. You need the first n after one name, sorted.
        zh: 目录里有几百万个名字，没有顺序，也不能全部放进内存。需要的是某个名字之后的前 n 个，按顺序排列。
      - en: Collect names, and when you have 2n sort them and keep the first n. From then on, ignore names after the last of those.
        zh: 收集名字，到 2n 个时排序，只留前 n 个。此后，比其中最后一个还大的名字就不用看了。
  - title: {en: may it be in use, zh: 可能正在使用吗}
    write: {dataservice/store: [uses.note, uses.check]}
    test: {dataservice/store: [TestProtection, TestOldDecisions]}
    hints:
      - en: A PUT may have stored a shard whose version does not exist yet. So a shard is safe to remove only if, when that was decided, nobody had used it for u.age.
        zh: PUT 可能已经存好分片，但版本还没有添加。所以在作出删除决定之前，分片必须至少有 u.age 没被使用过，才可以删除。
      - en: What counts is the time of the decision, not of the removal. It is in clock, as the run of the data service and a number of nanoseconds.
        zh: 要看作出决定的时间，而不是删除的时间。它在 clock 里，由本次运行的标识和纳秒数组成。
      - en: A data service forgets all uses when it stops. So its start counts as a use of every shard, a clock of another run is refused, and so is a decision older than maxPass.
        zh: 数据服务停止后会忘记所有使用记录，所以启动时刻算作每个分片都用了一次。别的运行的 clock 和早于 maxPass 的决定都要拒绝。
  - title: {en: what is an orphan, zh: 什么是孤儿数据}
    write: {maintenance: [collector.pass, collector.findOrphans]}
    test: {maintenance: [TestDoubtRemovesNothing, TestOrphansOfManyPages, TestTooManyUnexpected, TestUnexpectedMustAge, TestCollectorKeepsUp]}
    hints:
      - en: An orphan is content that data services hold, but no version refers to. The order matters. First ask for the time, then refresh the index, and only then look.
        zh: 孤儿数据是数据服务持有、却没有任何版本引用的内容。顺序很重要：先问时间，再刷新索引，然后才查找。
      - en: Start the findings with c.recall. blobs yields page after page. Named returns the hashes that versions or uploads refer to. The others are orphans. Ask Removed about them, and pass each to c.classify. Count all blobs in found.total, and report that as Contents.
        zh: 先用 c.recall 初始化 findings。blobs 一页一页地给出内容。Named 返回被版本或上传引用的散列值，其余的就是孤儿数据：用 Removed 查一遍，再逐个交给 c.classify。把内容总数记在 found.total 里，最后写入报告的 Contents。
      - en: When in doubt remove nothing. Any error up to here ends the pass. If c.tooMany returns an error, keep the unexpected orphans, but still remove the expected ones.
        zh: 有疑问就什么都不删。到这一步为止，任何错误都要结束这一轮。如果 c.tooMany 返回错误，就保留预期外的孤儿数据，但预期内的照常删除。
      - en: The next pass needs c.remember, and found.next in c.resume. Do both even if c.tooMany or c.remove returns an error, and wrap that error with errRemain.
        zh: 还要为下一轮调用 c.remember，并把 found.next 存入 c.resume。即使 c.tooMany 或 c.remove 返回错误，这两步也要做，再用 errRemain 包装错误。
  - title: {en: read slowly, zh: 慢慢地读}
    write: {dataservice/store: [slowReader.ReadAt]}
    test: {dataservice/store: [TestScrub]}
    hints:
      - en: Reading all shards must not slow down clients. After each read, compute when that many bytes are due at the given rate, and wait until then.
        zh: 检查所有分片时不能拖慢客户端。每次读完，按给定的速率算出这么多字节应该在什么时候读完，然后等到那时。
      - en: Count from the start, not from the last read, so that errors do not add up. Return immediately when ctx is done.
        zh: 从开始时算起，而不是从上一次读取算起，误差才不会累积。ctx 结束时立即返回。
