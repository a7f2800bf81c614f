title:
  en: Maintenance
  zh: 数据维护
labs:
  - title: {en: what is there, zh: 有哪些分片}
    minutes: 15
    task:
      - en: Write Store.List, which lists the shards on a disk, and its helper Store.sortedShards, which returns those of one partition.
        zh: 实现 Store.List 和它的辅助函数 Store.sortedShards：前者列出磁盘上的分片，后者返回其中一个分区的分片。
      - en: Call do with each shard name that is greater than after, in sorted order. after may be any string, even an empty one.
        zh: 按升序对每个大于 after 的分片名调用 do。after 可以是任意字符串，包括空串。
      - en: Ignore files that are not shards (isShard).
        zh: 忽略不是分片的文件（isShard）。
      - en: Keep only one partition in memory. Do not read the next one until do has had all names of this one.
        zh: 内存里只保留一个分区。当前分区的名字都交给 do 之后，才能读下一个分区。
      - en: Do not read the partitions before the one that after belongs to.
        zh: 排在 after 所在分区之前的分区不要读。
      - en: Call s.indexIfPresent for a shard before do, so that readers find a file that was put back by hand. Ignore its error.
        zh: 对每个分片，先调用 s.indexIfPresent 再调用 do，这样读请求才能找到手工放回的文件。它的错误可以忽略。
      - en: Stop at the first error of Partitions, NamesIn or do, and return it, whatever it is. A missing disk or partition must not look empty.
        zh: Partitions、NamesIn 或 do 一出错就停止，不管是什么错误都要返回。磁盘或分区不见了，不能当作它是空的。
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
      - en: The partition of after is truncate(after, partitionLen). sortedShards collects the names with s.dir.NamesIn, and then sorts them.
        zh: after 所在的分区是 truncate(after, partitionLen)。sortedShards 用 s.dir.NamesIn 收集名字，然后排序。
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
    task:
      - en: Write uses.record and uses.checkUnused. record notes in u.last that a shard is used now. checkUnused returns nil if a shard may be removed; clock is what Store.Clock returned when the removal was decided.
        zh: 实现 uses.record 和 uses.checkUnused。record 在 u.last 里记下某个分片此刻被使用。checkUnused 在分片可以删除时返回 nil，参数 clock 是作出删除决定时 Store.Clock 的返回值。
      - en: Refuse if the shard was used at most u.age before the decision, or at any time after it.
        zh: 如果分片在作出决定之前的 u.age 以内（含边界）被用过，或者在决定之后被用过，就拒绝。
      - en: The start of the data service counts as a use of every shard, because earlier uses are forgotten.
        zh: 数据服务重启后不记得之前的使用，所以启动时刻算作每个分片都被用了一次。
      - en: Refuse a clock that is malformed, or whose run ID is not exactly u.runID.
        zh: clock 格式不对，或者其中的运行标识不等于 u.runID，就拒绝。
      - en: Refuse a decision that was made more than maxDecisionAge ago.
        zh: 决定作出后已经超过 maxDecisionAge，就拒绝。
      - en: Every refusal wraps ErrInUse. A check does not count as a use.
        zh: 拒绝时返回的错误都要包装 ErrInUse。检查本身不算一次使用。
      - en: record forgets old uses, but none that a valid decision can still depend on. It goes through u.last only about once per maxDecisionAge, when u.nextSweep has come.
        zh: record 要清理旧的使用记录，但有效的决定还可能用到的不能删。大约每隔 maxDecisionAge，到了 u.nextSweep 才遍历一次 u.last。
      - en: Both are called concurrently. u.mu guards u.last and u.nextSweep, and must be unlocked on every return.
        zh: 两个函数都会被并发调用。u.last 和 u.nextSweep 由 u.mu 保护，每条返回路径都要释放锁。
    write: {dataservice/store: [uses.record, uses.checkUnused]}
    read:
      - file: dataservice/store/uses.go
        names: [ErrInUse, maxDecisionAge, uses, Store.Clock, Store.Lease, Store.Remove]
        why: {en: "the clock, and who calls record and checkUnused", zh: 时钟，以及谁调用 record 和 checkUnused}
    hints:
      - en: A PUT may have stored a shard whose version does not exist yet. So what counts is the time of the decision, not of the removal. clock has the runID, a space, and the nanoseconds since u.start.
        zh: PUT 可能已经存好分片，但还没添加版本，所以要看作出决定的时间，而不是删除的时间。clock 由 runID、一个空格和从 u.start 算起的纳秒数组成。
      - en: The key in u.last is maphash.String(u.seed, name). Subtract the last use from the time of the decision. A later use makes the result negative, so one comparison is enough.
        zh: u.last 的键是 maphash.String(u.seed, name)。用决定的时间减去最后使用的时间：使用发生在决定之后时结果为负，所以比较一次就够了。
      - en: No valid decision can depend on a use that is older than u.age + maxDecisionAge.
        zh: 距今超过 u.age + maxDecisionAge 的使用记录，任何有效的决定都不会再用到。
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
      - name: the start does not count as a use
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
    minutes: 25
    task:
      - en: Write Collector.pass, which runs one pass of garbage collection, and its helper Collector.removeBatch. Every step gets ctx, so that the pass can be canceled.
        zh: 实现 Collector.pass 和它的辅助函数 Collector.removeBatch，执行一轮垃圾回收。每一步都要传入 ctx，这样回收才能取消。
      - en: pass calls c.refresh, then c.findOrphans, and then c.removeBatch for each batch that c.batches makes of the result.
        zh: pass 先调用 c.refresh，再调用 c.findOrphans，然后用 c.batches 把结果分批，对每一批调用 c.removeBatch。
      - en: removeBatch calls inventory.ReadClocks, c.confirmOrphans and c.removeOrphans in this order, once each. It removes only confirmed orphans.
        zh: removeBatch 依次调用 inventory.ReadClocks、c.confirmOrphans 和 c.removeOrphans，各一次。只删除确认过的孤儿。
      - en: If c.refresh, c.findOrphans, ReadClocks or c.confirmOrphans fails, the pass returns that error without errGarbageRemains. Remove nothing more, and do not call c.finishPass.
        zh: c.refresh、c.findOrphans、ReadClocks 或 c.confirmOrphans 失败时，pass 返回它的错误，不包装 errGarbageRemains。这时不再删除，也不调用 c.finishPass。
      - en: If c.removeOrphans fails, wrap both its error and errGarbageRemains, and go on with the next batch.
        zh: c.removeOrphans 失败时，把它的错误和 errGarbageRemains 一起包装起来，然后继续处理下一批。
      - en: At the end, pass the last such error to c.finishPass, and return its result. Call it even if there was nothing to remove.
        zh: 最后把最近一次这样的错误传给 c.finishPass，并返回它的结果。即使没有可删的，也要调用它。
    write: {maintenance/gc: [Collector.pass, Collector.removeBatch]}
    read:
      - file: maintenance/gc/collector.go
        names: [errGarbageRemains, Collector, Collector.refresh, mustStop]
        why: {en: what a pass works with, zh: 一轮回收要用到的东西}
      - file: maintenance/gc/orphans.go
        names: [Collector.findOrphans, Collector.confirmOrphans, Collector.removeOrphans]
        why: {en: the steps of a pass, zh: 一轮回收的各个步骤}
      - file: maintenance/gc/batches.go
        names: [Collector.batches]
        why: {en: which orphans are removed in one batch, zh: 哪些孤儿归为一批}
      - file: maintenance/inventory/clocks.go
        names: [Clocks, ReadClocks]
        why: {en: the time of each data service, zh: 各个数据服务的时间}
      - file: maintenance/gc/candidates.go
        names: [Collector.finishPass]
        why: {en: the end of a pass, zh: 一轮回收的收尾}
    hints:
      - en: The clocks come first for a reason. A version that c.confirmOrphans has missed was leased just before that time, or after it, so the data service refuses to remove its shards.
        zh: 为什么先问时间？c.confirmOrphans 漏掉的版本，一定是在那个时间前不久或者之后取得租约的，所以数据服务会拒绝删除它的分片。
      - en: ReadClocks needs c.liveDataServices and c.dataClient. Let removeBatch wrap the error of c.removeOrphans with errGarbageRemains. Then mustStop tells pass whether to go on.
        zh: ReadClocks 需要 c.liveDataServices 和 c.dataClient。让 removeBatch 用 errGarbageRemains 包装 c.removeOrphans 的错误，pass 就可以用 mustStop 判断要不要继续。
      - en: Keep the last error of a batch in a variable, so that a later success does not overwrite it. fmt.Errorf accepts %w more than once.
        zh: 用一个变量记下最近一次出错的那一批的错误，别让后面成功的批次把它覆盖掉。fmt.Errorf 里可以有多个 %w。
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
        - TestCandidateIsStoredAgain
        - TestCanceledPassStops
        - TestRollbackRemovesNothing
    wrong:
      - name: the clocks are read after the search
        replace:
          - "if err := c.removeOrphans("
          - "clocks, _ = inventory.ReadClocks(ctx, c.liveDataServices, c.dataClient); if err := c.removeOrphans("
      - name: candidates are removed without confirmation
        replace: ["if err := c.removeOrphans(", "orphans = batch; if err := c.removeOrphans("]
      - name: a failed refresh is ignored
        replace: ["err := c.refresh(ctx); err != nil", "err := c.refresh(ctx); false"]
      - name: a failed removal ends the pass
        replace: ["if mustStop(err) {", "if err != nil {"]
      - name: the refresh does not notice a rollback
        replace: ["c.refresh(ctx)", "c.references.Refresh(ctx)"]
      - name: a failed removal is not reported
        replace: ["removeErr = err", "_ = err"]
      - name: the pass is not finished
        replace: ["return c.finishPass(ctx, found, removeErr)", "return removeErr"]

  - title: {en: read slowly, zh: 慢慢地读}
    minutes: 10
    task:
      - en: Write slowReader.ReadAt. It limits a scrub to r.rate bytes per second, so that the scrub does not slow down clients.
        zh: 实现 slowReader.ReadAt：把巡检的读取速度限制在每秒 r.rate 字节，以免拖慢客户端。
      - en: Read from r.ReaderAt, add the number of bytes that it returns to r.bytesRead, and return its result unchanged. Do not wrap its error.
        zh: 从 r.ReaderAt 读取，把实际读到的字节数加到 r.bytesRead 上，并原样返回读取结果，不要包装错误。
      - en: Before you return, wait until the average rate since r.start is down to r.rate, and no longer. Do that also if an error came with the bytes.
        zh: 返回之前要等待，直到从 r.start 算起的平均速率降到 r.rate，不要多等。读到数据的同时出了错，也要等待。
      - en: The pause must be right if it is only a few milliseconds, and also after 100 GB.
        zh: 等待时间要准确：只有几毫秒时不能省略，读过 100 GB 之后也不能算错。
      - en: When r.ctx is done, stop waiting and return r.ctx.Err(). Check r.ctx even if there is nothing to wait for.
        zh: r.ctx 结束时立即停止等待，返回 r.ctx.Err()。即使不需要等待，也要检查 r.ctx。
    write: {dataservice/store: [slowReader.ReadAt]}
    read:
      - file: dataservice/store/uses.go
        names: [slowReader, Store.Scrub]
        why: {en: "the state of the reader, and what it is for", zh: 读取器的状态和用途}
    hints:
      - en: Compute how long r.bytesRead bytes should take, and subtract the time since r.start.
        zh: 先算出读 r.bytesRead 个字节应该花多久，再减去从 r.start 到现在的时间。
      - en: Compute with float64, because 10 GB times time.Second overflows an int64.
        zh: 计算时用 float64，因为 10 GB 乘以 time.Second 会让 int64 溢出。
      - en: Wait in a select on r.ctx.Done() and time.After, which also accepts a negative pause.
        zh: 用 select 同时等待 r.ctx.Done() 和 time.After，后者的参数可以是负数。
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

  - title: {en: repair and look again, zh: 修完再看一眼}
    minutes: 15
    task:
      - en: Write Scanner.repair. A count calls it for a blob that looks damaged in the lists of files. It returns what the data services hold in the end.
        zh: 实现 Scanner.repair。清点时，从文件清单看有损坏的内容都会交给它。它返回数据服务上最终的实际情况。
      - en: The lists may be out of date. So decide from what s.inspect finds now, not from listed.
        zh: 清单可能已经过时，所以要根据 s.inspect 现在查到的结果来判断，不能只看 listed。
      - en: Repair nothing if the blob is redundant, or has files of fewer than rs.DataShards different shards. Corrupt files count for that number, because they may be damaged in different stripes.
        zh: 内容的冗余是完整的，或者现有文件凑不够 rs.DataShards 个不同的分片，就不修。数分片时损坏的文件也算，因为它们坏的可能是不同的条带。
      - en: Otherwise call s.repairer.Repair once. While it runs, the report must not say redundant.
        zh: 否则调用一次 s.repairer.Repair。在它运行期间，报告里的 redundant 不能为真。
      - en: Repair may return nil although a shard is still missing. Whatever it returns, inspect the blob again. Log a warning if it is still not redundant.
        zh: 即使还缺分片，Repair 也可能返回 nil。不管它返回什么，都要再检查一遍。冗余仍不完整，就记一条警告日志。
      - en: Add what the repair has changed to the report's totals. Compare the results of the two inspections for that.
        zh: 比较前后两次检查的结果，把修复带来的变化累加到报告里。
    write: {maintenance/scan: [Scanner.repair]}
    read:
      - file: maintenance/scan/blob.go
        names: [storedBlob, storedBlob.isRedundant, shardFiles.numShards]
        why: {en: what is known about a blob, zh: 一份内容的已知情况}
      - file: maintenance/scan/scanner.go
        names: [Scanner, repairer]
        why: {en: the repairer and the log, zh: 修复器和日志}
      - file: maintenance/scan/repair.go
        names: [Scanner.inspect, Scanner.addToTotals]
        why: {en: the steps before and after a repair, zh: 修复前后的步骤}
      - file: maintenance/scan/report.go
        names: [Scanner.reportDamage]
        why: {en: how to warn the operator, zh: 怎样提醒运维人员}
    hints:
      - en: A repair may take long, and meanwhile the report still has the result of the last count. So call s.reportDamage first.
        zh: 修复可能要很久，这期间报告里还是上一次清点的结果。所以要先调用 s.reportDamage。
      - en: Name the results of s.inspect before and after. before.files includes the corrupt files, and Repair needs before.Blob.
        zh: 把 s.inspect 的两次结果叫做 before 和 after。before.files 包含损坏的文件，Repair 需要的是 before.Blob。
    test:
      maintenance/scan:
        - TestRepairRestoresMissingAndCorruptShards
        - TestRepairIsCheckedOnTheDisks
        - TestRepairEndsTheLastPromise
        - TestRepairLeavesAPutAlone
        - TestRepairNeedsFourFiles
    wrong:
      - name: a blob that a PUT has completed is repaired
        replace: ["before.isRedundant() || ", ""]
      - name: the old list is trusted
        replace: ["s.inspect(ctx, listed)", "listed"]
      - name: corrupt files are not worth a try
        replace: ["before.files.numShards()", "before.intact.numShards()"]
      - name: the report says redundant during the repair
        replace: ["s.reportDamage()", ""]
      - name: the state before the repair is returned
        replace: ["return after", "return before"]
      - name: the totals are not updated
        replace: ["s.addToTotals(before, after)", ""]
