title:
  en: Remove what nothing refers to, and find damage before a reader does
  zh: 清理没人引用的数据，在用户之前发现损坏
labs:
  - title: {en: what is there, zh: 有哪些分片}
    minutes: 15
    write: {dataservice/store: [Store.List, Store.sortedShards]}
    read:
      - file: common/files/partitions.go
        names: [Dir.Partitions, Dir.NamesIn]
        why: {en: "the partitions, and the names in one", zh: 有哪些分区，一个分区里有哪些名字}
      - file: dataservice/store/uses.go
        names: [partitionLen, isShard, truncate]
        why: {en: "which names are shards, and in which partition", zh: 哪些名字是分片，属于哪个分区}
      - file: dataservice/store/store.go
        names: [Store.indexIfPresent]
        why: {en: how readers find a listed shard, zh: 怎样让读请求找到列出的分片}
    hints:
      - en: A disk has millions of names, too many to sort at once. But the partitions are sorted, and each has the names that begin with its two digits.
        zh: 一块盘上有几百万个名字，没法一次排序。不过分区是有序的，每个分区里的名字都以它的两位数字开头。
      - en: sortedShards collects the shards of one partition, and sorts them. For each, List calls s.indexIfPresent, whose error it ignores, and then do. Only then does it read the next partition. Skip the partitions before the one that has after. Note that after may be the empty string.
        zh: sortedShards 收集一个分区里的分片并排序。List 对每个分片先调用 s.indexIfPresent（忽略它的错误），再调用 do，然后才读下一个分区。after 所在分区之前的分区直接跳过，注意 after 可能是空串。
      - en: "Return the errors of Partitions, NamesIn and do: a disk that is gone must not look empty."
        zh: Partitions、NamesIn 和 do 的错误都要返回：磁盘不见了，不能当作它是空的。
    test:
      dataservice/store:
        - TestList
        - TestListKeepsOnePartition
        - TestListOfBrokenDisk
        - TestListSkipsPartitions
        - TestListAdopts
    wrong:
      - name: the name after is listed again
        replace: ["name > after", "name >= after"]
      - name: the rest of a partition is skipped
        replace: ["truncate(after, partitionLen)", "after"]
      - name: other people's files are listed
        replace: [" && isShard(name)", ""]
      - name: a missing disk looks empty
        replace: ["return nil, err", "return nil, nil"]
      - name: all names are kept in memory
        replace:
          - "for _, partition := range partitions {"
          - "var all []string; for n, partition := range partitions {"
          - "for _, name := range names {"
          - "all = append(all, names...); if n < len(partitions)-1 { continue }; for _, name := range all {"
      - name: readers do not find a file that was put back
        replace: ["_ = s.indexIfPresent(name)", ""]

  - title: {en: may it be in use, zh: 可能正在使用吗}
    minutes: 25
    write: {dataservice/store: [uses.record, uses.checkUnused]}
    read:
      - file: dataservice/store/uses.go
        names: [ErrInUse, maxDecisionAge, uses, Store.Clock, Store.Lease, Store.Remove]
        why: {en: "the clock, and who calls record and checkUnused", zh: 时钟，以及谁调用 record 和 checkUnused}
    hints:
      - en: A PUT may have stored a shard whose version does not exist yet. So a shard is safe to remove only if, when that was decided, nobody had used it for more than u.age.
        zh: PUT 可能已经存好分片，但版本还没有添加。所以在作出删除决定之前，分片没被使用的时间必须超过 u.age，才可以删除。
      - en: What counts is the time of the decision, not of the removal. It is in clock, as the runID of the data service and a number of nanoseconds.
        zh: 要看作出决定的时间，而不是删除的时间。它在 clock 里，由本次运行的标识和纳秒数组成。
      - en: A data service forgets all uses when it stops. So its start counts as a use of every shard, a clock that is malformed or of another run is refused, and so is a decision older than maxDecisionAge. Every refusal wraps ErrInUse.
        zh: 数据服务停止后会忘记所有使用记录，所以启动时刻算作每个分片都用了一次。clock 格式不对或者来自别的运行，以及决定作出已超过 maxDecisionAge，都要拒绝。拒绝时返回的错误都要包装 ErrInUse。
      - en: "The key in u.last is maphash.String(u.seed, name). About once per maxDecisionAge, when u.nextSweep has come, record forgets the uses that are older than u.age + maxDecisionAge: no valid decision can depend on them. u.mu guards both fields."
        zh: u.last 的键是 maphash.String(u.seed, name)。大约每隔 maxDecisionAge，到了 u.nextSweep 这个时刻，record 就删掉早于 u.age + maxDecisionAge 的使用记录，因为有效的决定都不会再用到它们。这两个字段都由 u.mu 保护。
    test:
      dataservice/store:
        - TestProtection
        - TestUseAfterDecision
        - TestStartProtects
        - TestDecisionSoonAfterStart
        - TestOldDecisions
        - TestLimitsOfCheck
        - TestForeignClocks
        - TestOldUsesAreForgotten
        - TestUsesAreLocked
    wrong:
      - name: the time of the removal counts
        replace: ["decided - lastUse", "time.Since(u.start) - lastUse"]
      - name: a lease after the decision is ignored
        replace: ["used && sinceUse <= u.age", "used && sinceUse >= 0 && sinceUse <= u.age"]
      - name: a clock of another run is accepted
        replace: ["runID != u.runID", "runID == \"\""]
      - name: the start is no use
        replace: ["decided <= u.age", "decided < 0"]
      - name: the start protects only until the removal
        replace: ["decided <= u.age", "time.Since(u.start) <= u.age"]
      - name: a decision never expires
        replace: ["sinceDecision > maxDecisionAge", "sinceDecision < 0"]
      - name: a use is forgotten while a decision depends on it
        replace: ["u.age+maxDecisionAge", "2*u.age"]
      - name: every call goes through all uses
        replace: ["u.nextSweep = now + maxDecisionAge", ""]
      - name: checkUnused takes no lock
        replace: ["u.mu.Lock()\n\tdefer u.mu.Unlock()\n\tsinceDecision", "sinceDecision"]

  - title: {en: "when in doubt, remove nothing", zh: 有疑问就不删}
    minutes: 20
    write: {maintenance/gc: [Collector.pass]}
    read:
      - file: maintenance/gc/collector.go
        names: [Collector]
        why: {en: what a pass works with, zh: 一轮回收要用到的东西}
      - file: maintenance/gc/orphans.go
        names: [maxPass, errRemain, Collector.refresh, candidates, Collector.findOrphans, Collector.removeOrphans]
        why: {en: the steps of a pass, zh: 一轮回收的各个步骤}
      - file: maintenance/inventory/clocks.go
        names: [Clocks, ReadClocks, Clocks.Addresses]
        why: {en: the time of each data service, zh: 各个数据服务的时间}
      - file: maintenance/gc/unexpected.go
        names: [Collector.checkLimit, Collector.saveFirstSeen]
        why: {en: orphans that nobody expected, zh: 预期之外的孤儿}
    hints:
      - en: The order matters. First ask for the time, then refresh the index, and only then look for orphans. A version that the refresh has missed was leased just before that time, or after it, so the data service refuses.
        zh: 顺序很重要：先问时间，再刷新索引，然后才查找孤儿。刷新时漏掉的版本，一定是在那个时间前不久或者之后租用的，所以数据服务会拒绝删除。
      - en: When in doubt remove nothing. Any error up to here ends the pass at once, without errRemain. If c.checkLimit returns an error, keep the unexpected orphans, but still remove the expected ones.
        zh: 有疑问就什么都不删。到这一步为止，任何错误都要立即结束这一轮，而且不用 errRemain 包装。如果 c.checkLimit 返回错误，就保留预期外的孤儿数据，但预期内的照常删除。
      - en: The next pass needs c.saveFirstSeen, and found.next in c.resume. An error of c.checkLimit, c.removeOrphans or c.saveFirstSeen stops none of these steps. Return it at the end, wrapped with errRemain.
        zh: 还要为下一轮调用 c.saveFirstSeen，并把 found.next 存入 c.resume。c.checkLimit、c.removeOrphans 或 c.saveFirstSeen 出错时，其余步骤照样要做，最后再用 errRemain 包装这个错误并返回。
      - en: Data services refuse a clock that is older than maxPass, and c.removeOrphans does not report that. So if more than maxPass has passed from the start of the pass to the end of c.removeOrphans, return an error that wraps errRemain too.
        zh: 数据服务会拒绝超过 maxPass 的 clock，而 c.removeOrphans 不会为此报错。所以，如果从这一轮开始到 c.removeOrphans 结束超过了 maxPass，也要返回包装了 errRemain 的错误。
    test:
      maintenance/gc:
        - TestClocksComeFirst
        - TestDoubtEndsPass
        - TestDoubtRemovesNothing
        - TestOrphansOfManyPages
        - TestTooManyUnexpected
        - TestUnexpectedMustAge
        - TestCollectorKeepsUp
        - TestPassReachesItsEnd
        - TestResumesAfterTooMany
        - TestSlowPassSaysSo
        - TestCanceledPassStops
        - TestRollbackRemovesNothing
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
      - name: the refresh does not notice a rollback
        replace: ["c.refresh(ctx)", "c.references.Refresh(ctx)"]
      - name: the error of saveFirstSeen is dropped
        replace: ["case saveErr != nil:", "case false:"]

  - title: {en: the next step, zh: 下一步做什么}
    minutes: 20
    write: {maintenance/plan: [Next]}
    read:
      - file: maintenance/plan/blob.go
        names: [Service, File, Blob, Step, Reason, Blob.Without, isIntact, where]
        why: {en: the facts and the answer, zh: 已知的事实和要给出的答案}
      - file: maintenance/plan/plan.go
        names: [Blob.isSpread, Blob.sources, planner.splitSurplus, planner.explainShortage, planner.explainLeftovers, unique]
        why: {en: the parts of the rules, zh: 各条规则要用的函数}
      - file: maintenance/plan/target.go
        names: [planner.target, newPlanner, planner.isLost]
        why: {en: where the shards should be, zh: 分片应该放在哪里}
    hints:
      - en: "The first rule that applies wins. Their actions are Nothing, Rebuild, Remove, Lost and Wait, in this order, so a blob gains files before it loses any. First drop the files on data services that are down, with b.Without: Next must not change its arguments."
        zh: 采用第一条适用的规则。它们的动作依次是 Nothing、Rebuild、Remove、Lost 和 Wait，这样总是先写新文件，后删旧文件。开始之前，先用 b.Without 去掉宕机的数据服务上的文件，因为 Next 不能修改传入的参数。
      - en: Most blobs are spread, so check that before you make a planner or allocate anything. Otherwise rebuild the files of the target that are not in b.Files, from b.sources(), with the reason NeedsRebuild.
        zh: 绝大多数内容的分片已经分散存放，所以先检查这一点，在此之前不要创建 planner，也不要分配内存。否则，目标里有而 b.Files 里没有的文件，要从 b.sources() 重建，原因是 NeedsRebuild。
      - en: Remove all surplus files whose data service can delete, with the reason HasSurplus. Put the intact files that stay into Read, because the executor must verify them first.
        zh: 多余的文件里，所在数据服务能删除的都要删除，原因是 HasSurplus。把要保留的完好文件放进 Read，因为执行器必须先校验它们。
      - en: A lost blob has the reason IsLost. Any other blob waits, with the reasons from p.explainShortage and p.explainLeftovers, each only once.
        zh: 内容丢失时，原因是 IsLost。其余情况都是等待，原因来自 p.explainShortage 和 p.explainLeftovers，不能重复。
    test:
      maintenance/plan:
        - TestHealthyBlobCostsNothing
        - TestMissingShardIsRebuilt
        - TestCorruptShards
        - TestCorruptShardOnReadOnlyDisk
        - TestCorruptCopiesDoNotMakeABlobLost
        - TestTwoShardsOnOneDataService
        - TestWaitsForDataServicesThatAreDown
        - TestWholeSteps
        - TestSomeHistories
    wrong:
      - name: the files that stay are not verified
        replace: ["where(staying, isIntact)", "staying[:0]"]
      - name: a read-only disk is asked to delete
        replace: ["f.On.CanDelete", "true"]
      - name: a blob is lost while data services are down
        replace: ["p.isLost()", "!p.canRebuild"]
      - name: a reason is given twice
        replace: ["unique(", "slices.Concat("]
      - name: the caller's files are changed
        replace: ["b = b.Without(", "b.Files = slices.DeleteFunc(b.Files, "]

  - title: {en: read slowly, zh: 慢慢地读}
    minutes: 10
    write: {dataservice/store: [slowReader.ReadAt]}
    read:
      - file: dataservice/store/uses.go
        names: [slowReader, Store.Scrub]
        why: {en: "the state of the reader, and what it is for", zh: 读取器的状态和用途}
    hints:
      - en: Reading all shards must not slow down clients. After each read, add its bytes to r.bytesRead, compute when that many bytes are due at the given rate, and wait until then. Do that even if an error came with the bytes, and return the result of the read unchanged.
        zh: 检查所有分片时不能拖慢客户端。每次读完，把读到的字节数加到 r.bytesRead 上，按给定的速率算出这么多字节应该在什么时候读完，然后等到那时。即使读取同时返回了错误也要这样做，最后原样返回读取的结果。
      - en: Count from the start, not from the last read, so that errors do not add up. Compute with float64, because ten gigabytes times time.Second overflow an int64.
        zh: 从开始时算起，而不是从上一次读取算起，误差才不会累积。计算时用 float64，因为 10 GB 乘以 time.Second 会让 int64 溢出。
      - en: Return ctx.Err() immediately when ctx is done. Look at ctx even if there is nothing to wait for, or the scrub of a slow disk cannot be stopped.
        zh: ctx 结束时立即返回 ctx.Err()。即使不需要等待也要检查 ctx，否则磁盘很慢时，检查就停不下来。
    test: {dataservice/store: [TestSlowReader, TestSlowReaderKeepsPace, TestSlowReaderChangesNothing, TestScrub]}
    wrong:
      - name: it does not wait
        replace: ["due - time.Since(r.start)", "0 * due"]
      - name: each pause makes up for all bytes
        replace: ["due - time.Since(r.start)", "due"]
      - name: it cannot be canceled
        replace: ["case <-r.ctx.Done():\n\t\treturn n, r.ctx.Err()", ""]
      - name: the error of the disk is dropped
        replace: ["return n, err", "_ = err; return n, nil"]
      - name: the time overflows
        replace:
          - "seconds := float64(r.bytesRead) / float64(r.rate)"
          - ""
          - "seconds * float64(time.Second)"
          - "r.bytesRead * int64(time.Second) / r.rate"
