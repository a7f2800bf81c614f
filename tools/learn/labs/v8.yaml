title:
  en: Remove what nothing refers to, and find damage before a reader does
  zh: 清理没人引用的数据，在用户之前发现损坏
labs:
  - title: {en: what is there, zh: 有哪些分片}
    minutes: 15
    write: {dataservice/store: [Store.List]}
    read:
      - file: common/files/partitions.go
        names: [Dir.Partitions, Dir.NamesIn]
        why: {en: "the partitions, and the names in one", zh: 有哪些分区，一个分区里有哪些名字}
      - file: dataservice/store/uses.go
        names: [isShard]
        why: {en: which of them are ours, zh: 其中哪些是分片}
    hints:
      - en: A disk has millions of names, too many to sort at once. But the partitions are sorted, and each has the names that begin with its two digits.
        zh: 一块盘上有几百万个名字，没法一次排序。不过分区是有序的，每个分区里的名字都以它的两位数字开头。
      - en: Collect the shards of one partition, sort them, and call do. Skip the partitions before that of after, which may be empty.
        zh: 收集一个分区里的分片，排好序，再逐个调用 do。after 所在分区之前的分区直接跳过，注意 after 可能是空串。
      - en: "Return the errors of Partitions, NamesIn and do: a disk that is gone must not look empty."
        zh: Partitions、NamesIn 和 do 的错误都要返回：磁盘不见了，不能当作它是空的。
    test: {dataservice/store: [TestList]}
    wrong:
      - name: the name after is listed again
        replace: ["name > after", "name >= after"]
      - name: the rest of a partition is skipped
        replace: ["partition < after[:min(2, len(after))]", "partition < after"]
      - name: other people's files are listed
        replace: [" && isShard(name)", ""]
      - name: a missing disk looks empty
        replace: ["err := s.dir.NamesIn", "_ = s.dir.NamesIn"]

  - title: {en: may it be in use, zh: 可能正在使用吗}
    minutes: 25
    write: {dataservice/store: [uses.note, uses.check]}
    read:
      - file: dataservice/store/uses.go
        names: [ErrInUse, maxPass, uses, Store.Clock, Store.Lease, Store.Remove]
        why: {en: "the clock, and who calls note and check", zh: 时钟，以及谁调用 note 和 check}
    hints:
      - en: A PUT may have stored a shard whose version does not exist yet. So a shard is safe to remove only if, when that was decided, nobody had used it for u.age.
        zh: PUT 可能已经存好分片，但版本还没有添加。所以在作出删除决定之前，分片必须至少有 u.age 没被使用过，才可以删除。
      - en: What counts is the time of the decision, not of the removal. It is in clock, as the run of the data service and a number of nanoseconds.
        zh: 要看作出决定的时间，而不是删除的时间。它在 clock 里，由本次运行的标识和纳秒数组成。
      - en: A data service forgets all uses when it stops. So its start counts as a use of every shard, a clock of another run is refused, and so is a decision older than maxPass.
        zh: 数据服务停止后会忘记所有使用记录，所以启动时刻算作每个分片都用了一次。别的运行的 clock 和早于 maxPass 的决定都要拒绝。
      - en: The key in u.last is maphash.String(u.seed, name). From time to time note forgets the uses that are older than u.age + maxPass, because no valid decision can depend on them.
        zh: u.last 的键是 maphash.String(u.seed, name)。note 要不时删掉早于 u.age + maxPass 的使用记录，因为有效的决定都不会再用到它们。
    test:
      dataservice/store:
        - TestProtection
        - TestUseAfterDecision
        - TestStartProtects
        - TestDecisionSoonAfterStart
        - TestOldDecisions
    wrong:
      - name: the time of the removal counts
        replace: ["decided-last", "time.Since(u.start)-last"]
      - name: a lease after the decision is ignored
        replace: ["used && sinceUse <= u.age", "used && sinceUse >= 0 && sinceUse <= u.age"]
      - name: a clock of another run is accepted
        replace: ["run != u.run", 'run == ""']
      - name: the start is no use
        replace: ["sinceStart <= u.age", "sinceStart < 0"]
      - name: the start protects only until the removal
        replace: ["-decided, decided,", "-decided, time.Since(u.start),"]
      - name: a decision never expires
        replace: ["sinceDecision > maxPass", "sinceDecision < 0"]

  - title: {en: "when in doubt, remove nothing", zh: 有疑问就不删}
    minutes: 20
    write: {maintenance: [collector.pass]}
    read:
      - file: maintenance/orphans.go
        names: [errRemain, collector, collector.refresh, findings, collector.findOrphans, collector.remove]
        why: {en: the steps of a pass, zh: 一轮回收的各个步骤}
      - file: maintenance/clocks.go
        names: [clocks, readClocks, clocks.addresses]
        why: {en: the time of each data service, zh: 各个数据服务的时间}
      - file: maintenance/unexpected.go
        names: [collector.tooMany, collector.remember]
        why: {en: orphans that nobody expected, zh: 预期之外的孤儿}
    hints:
      - en: The order matters. First ask for the time, then refresh the index, and only then look for orphans. A version that the refresh has missed was leased just before that time, or after it, so the data service refuses.
        zh: 顺序很重要：先问时间，再刷新索引，然后才查找孤儿。刷新时漏掉的版本，一定是在那个时间前不久或者之后租用的，所以数据服务会拒绝删除。
      - en: When in doubt remove nothing. Any error up to here ends the pass. If c.tooMany returns an error, keep the unexpected orphans, but still remove the expected ones.
        zh: 有疑问就什么都不删。到这一步为止，任何错误都要结束这一轮。如果 c.tooMany 返回错误，就保留预期外的孤儿数据，但预期内的照常删除。
      - en: The next pass needs c.remember, and found.next in c.resume. Do both even if c.tooMany or c.remove returns an error, and wrap that error with errRemain.
        zh: 还要为下一轮调用 c.remember，并把 found.next 存入 c.resume。即使 c.tooMany 或 c.remove 返回错误，这两步也要做，再用 errRemain 包装错误。
    test:
      maintenance:
        - TestClocksComeFirst
        - TestDoubtRemovesNothing
        - TestOrphansOfManyPages
        - TestTooManyUnexpected
        - TestUnexpectedMustAge
        - TestCollectorKeepsUp
    wrong:
      - name: the refresh comes before the clocks
        replace:
          - "clocks, err :="
          - "if err := c.refresh(ctx); err != nil { return err }; clocks, err :="
          - "err := c.refresh(ctx);"
          - "err := error(nil);"
      - name: a failed refresh is ignored
        replace: ["err := c.refresh(ctx); err != nil", "c.refresh(ctx); false"]
      - name: too many orphans are only reported
        replace: ["found.unexpected = nil", ""]

  - title: {en: the next step, zh: 下一步做什么}
    minutes: 20
    write: {maintenance/plan: [Next]}
    read:
      - file: maintenance/plan/blob.go
        names: [Service, File, Blob, Step, Reason, Blob.Without, isIntact, where]
        why: {en: the facts and the answer, zh: 已知的事实和要给出的答案}
      - file: maintenance/plan/plan.go
        names: [Blob.isSpread, Blob.sources, planner.surplus, planner.shortage, planner.stuck, unique]
        why: {en: the parts of the rules, zh: 各条规则要用的函数}
      - file: maintenance/plan/target.go
        names: [planner.target, newPlanner, planner.isLost]
        why: {en: where the shards should be, zh: 分片应该放在哪里}
    hints:
      - en: The first rule that applies wins. Their actions are Nothing, Rebuild, Remove, Lost and Wait, in this order, so a blob gains files before it loses any. First drop the files on data services that are down.
        zh: 采用第一条适用的规则。它们的动作依次是 Nothing、Rebuild、Remove、Lost 和 Wait，这样总是先写新文件，后删旧文件。开始之前，先去掉宕机的数据服务上的文件。
      - en: Most blobs are spread, so check that before you make a planner. Otherwise rebuild the files of the target that are not in b.Files, from b.sources(), with the reason NeedsRebuild.
        zh: 绝大多数内容的分片已经分散存放，所以先检查这一点，再创建 planner。否则，目标里有而 b.Files 里没有的文件，要从 b.sources() 重建，原因是 NeedsRebuild。
      - en: Remove a surplus file only if its data service can delete, with the reason HasSurplus. Put the intact files that stay into Read, because the executor must verify them first.
        zh: 数据服务能删除时，才删除多余的文件，原因是 HasSurplus。把要保留的完好文件放进 Read，因为执行器必须先校验它们。
      - en: A lost blob has the reason IsLost. Any other blob waits, with the reasons from p.shortage and p.stuck.
        zh: 内容丢失时，原因是 IsLost。其余情况都是等待，原因来自 p.shortage 和 p.stuck。
    test:
      maintenance/plan:
        - TestHealthyBlobCostsNothing
        - TestMissingShardIsRebuilt
        - TestCorruptShards
        - TestCorruptShardOnReadOnlyDisk
        - TestCorruptCopiesDoNotMakeABlobLost
        - TestTwoShardsOnOneDataService
        - TestWaitsForDataServicesThatAreDown
    wrong:
      - name: the files that stay are not verified
        replace: ["where(staying, isIntact)", "staying[:0]"]
      - name: a read-only disk is asked to delete
        replace: ["f.On.CanDelete", "true"]
      - name: a blob is lost while data services are down
        replace: ["p.isLost()", "!p.canRebuild"]

  - title: {en: read slowly, zh: 慢慢地读}
    minutes: 10
    write: {dataservice/store: [slowReader.ReadAt]}
    read:
      - file: dataservice/store/uses.go
        names: [slowReader, Store.Scrub]
        why: {en: "the state of the reader, and what it is for", zh: 读取器的状态和用途}
    hints:
      - en: Reading all shards must not slow down clients. After each read, compute when that many bytes are due at the given rate, and wait until then.
        zh: 检查所有分片时不能拖慢客户端。每次读完，按给定的速率算出这么多字节应该在什么时候读完，然后等到那时。
      - en: Count from the start, not from the last read, so that errors do not add up. Return immediately when ctx is done.
        zh: 从开始时算起，而不是从上一次读取算起，误差才不会累积。ctx 结束时立即返回。
    test: {dataservice/store: [TestSlowReader, TestScrub]}
    wrong:
      - name: it does not wait
        replace: ["due - time.Since(r.start)", "0 * due"]
      - name: each pause makes up for all bytes
        replace: ["due - time.Since(r.start)", "due"]
      - name: it cannot be canceled
        replace: ["case <-r.ctx.Done():\n\t\treturn n, r.ctx.Err()", ""]
