title:
  en: Growth and rebalancing
  zh: 扩容与再平衡
labs:
  - title: {en: a score for each disk, zh: 给每块磁盘打分}
    minutes: 5
    task:
      - en: Write member.score. It returns a data service's score for a blob in weighted rendezvous hashing.
        zh: 实现 member.score：按加权会合散列（weighted rendezvous hashing）算出一个数据服务对某份内容的得分。
      - en: A data service must have the highest score for a share of all blobs that is proportional to m.weight.
        zh: 一个数据服务得分最高的概率，必须和 m.weight 成正比。
      - en: Other code relies on the exact value. With the random number x from m.draw(blobKey), the score is the inverse of the waiting time −ln(x) / m.weight.
        zh: 其他代码依赖得分的具体数值：设 x 是 m.draw(blobKey) 给出的随机数，得分就是等待时间 −ln(x) / m.weight 的倒数。
    write: {apiservice/placement: [member.score]}
    read:
      - file: apiservice/placement/map.go
        names: [member]
        why: {en: where the weight is, zh: 权重在哪里}
      - file: apiservice/placement/homes.go
        names: [member.draw]
        why: {en: the random number, zh: 随机数}
    hints:
      - en: A disk of twice the size must have the highest score twice as often. Multiplying the random number by the weight favours it far too much.
        zh: 磁盘大一倍，得第一的次数也必须多一倍。直接用权重去乘随机数，对大磁盘的偏向就太多了。
      - en: Think of a race. Each data service waits for a random event whose rate is its weight, and the shortest wait wins. In Go, ln is math.Log.
        zh: 把它想成赛跑：每个数据服务都在等一个随机事件，事件发生的速率就是它的权重，等得最短的获胜。ln 在 Go 里是 math.Log。
    test: {apiservice/placement: [TestScoreFollowsWeight, TestScore]}
    wrong:
      - name: the weight is ignored
        replace: ["m.weight /", "1 /"]
      - name: the random number is multiplied by the weight
        replace: ["m.weight / -math.Log(m.draw(blobKey))", "m.weight * math.Abs(m.draw(blobKey))"]
      - name: the logarithm has another base
        replace: ["math.Log(", "math.Log2("]

  - title: {en: seven for six slots, zh: 七个争六个槽位}
    minutes: 15
    task:
      - en: Write loser. Its candidates are a blob's six slots and a data service that joins. It returns the index of the one to drop.
        zh: 实现 loser：候选者是一份内容的六个槽位，加上一个新加入的数据服务。返回被淘汰者的下标。
      - en: If there are free slots, whose member is nil, the first of them loses.
        zh: 如果有空槽位（member 为 nil），淘汰第一个空槽位。
      - en: Otherwise, if some failure domains have more than MaxPerDomain of the seven, the lowest score among all candidates of those domains loses.
        zh: 否则，如果有故障域在七个候选者中超过了 MaxPerDomain 个，就在所有超额故障域的候选者里淘汰得分最低的。
      - en: Otherwise the lowest score of all seven loses.
        zh: 都没有超额时，淘汰七个里得分最低的。
      - en: Do not change candidates, not even their order.
        zh: 不要修改 candidates，顺序也不能变。
    write: {apiservice/placement: [loser]}
    read:
      - file: apiservice/placement/homes.go
        names: [MaxPerDomain, slot, slots, slots.join, countInDomain]
        why: {en: "the slots, and who calls loser", zh: 槽位，以及谁调用 loser}
    hints:
      - en: Look for a free slot in a loop of its own, because a free slot has no domain.
        zh: 先单独用一个循环找空槽位，因为空槽位没有故障域。
      - en: countInDomain tells whether a candidate's domain has too many. Remember the worst candidate so far, and whether its domain has too many. Compare scores only between candidates that are alike in this.
        zh: 用 countInDomain 判断候选者的故障域是否超额。记下目前最差的候选者，以及它的故障域是否超额。两者都超额或者都不超额时，才比较得分。
    test: {apiservice/placement: [TestLoser, TestJoining]}
    wrong:
      - name: racks are ignored
        replace: ["> MaxPerDomain", "> 7"]
      - name: a rack with two candidates counts as crowded
        replace: ["> MaxPerDomain", ">= MaxPerDomain"]
      - name: the best one loses
        replace: ["candidate.score <", "candidate.score >"]

  - title: {en: pass the slot on, zh: 让出槽位}
    minutes: 20
    task:
      - en: Write slots.leave. e.member leaves the store, and its slot passes to another member. now is the position of the event e in the history.
        zh: 实现 slots.leave：e.member 退出集群，把它的槽位交给别的成员。now 是事件 e 在历史中的序号。
      - en: If the member has no slot, nothing changes. The other slots never change.
        zh: 退出的成员没有槽位时，什么都不变。其他槽位任何时候都不能变。
      - en: The candidates are the members in e.others that have no slot and have not left yet. A member has left if 0 < leftAt <= now; one that leaves later still counts.
        zh: 候选者是 e.others 里没有槽位、也还没退出的成员。0 < leftAt <= now 表示已经退出，以后才退出的仍然算数。
      - en: Candidates whose failure domain is under its limit come before all others. The freed slot does not count towards that limit. Among equals, the highest score for s.blobKey wins.
        zh: 故障域还有名额的候选者一律优先，刚空出的槽位不占名额。条件相同时，对 s.blobKey 得分最高的获胜。
      - en: The slot gets the winner and its score, or stays free if there is no candidate. In both cases, s.lowest must be the lowest score of all slots afterwards.
        zh: 槽位里要记下获胜者及其得分，没有候选者就空着。两种情况下，s.lowest 都要更新为所有槽位的最低得分。
      - en: Do not change e.others, which all blobs share.
        zh: 不要修改 e.others，它是所有内容共用的。
    write: {apiservice/placement: [slots.leave]}
    read:
      - file: apiservice/placement/map.go
        names: [event, member]
        why: {en: "who leaves, and who is there at that time", zh: 谁退出，当时还有谁}
      - file: apiservice/placement/homes.go
        names: [slot, slots, slots.give, slots.indexOf, slots.isUnderLimit]
        why: {en: "how to find, free and give a slot", zh: 怎样查找、空出、分配槽位}
    hints:
      - en: Find the slot with s.indexOf, and free it in s.all before you call s.isUnderLimit.
        zh: 用 s.indexOf 找到槽位，先在 s.all 里把它清空，再调用 s.isUnderLimit。
      - en: Go through e.others once. Remember the best candidate so far, and whether its domain is under its limit.
        zh: 遍历一次 e.others，记下目前最好的候选者，以及它的故障域是否还有名额。
      - en: s.give updates s.lowest. If there is no candidate, call it with an empty slot.
        zh: s.give 会更新 s.lowest。没有候选者时，用空槽位调用它。
    test: {apiservice/placement: [TestLeaving, TestLeaveKeepsOrder]}
    wrong:
      - name: the history is judged by today's members
        replace: ["m.leftAt > 0 && m.leftAt <= now", "m.leftAt > 0"]
      - name: a data service gets two slots
        replace: ["s.indexOf(m) >= 0", "false"]
      - name: the slot still counts for the old domain
        replace: ["s.all[freed] = slot{}", ""]
      - name: the lowest score is not updated
        replace: ["s.give(freed, best)", "s.all[freed] = best"]

  - title: {en: gone for good, zh: 不会再回来了}
    minutes: 15
    task:
      - en: Write Members.departures. It decides which of the members in down will not come back. joins lists the data services that are about to join.
        zh: 实现 Members.departures：判断 down 里哪些宕机的成员不会再回来，应当退出。joins 是即将加入的数据服务。
      - en: For each member that leaves, return its own change once, with Weight 0 and all other fields as they are. Do not change down.
        zh: 对每个要退出的成员，返回一条它自己的变更：Weight 改为 0，其余字段不变，不能重复。不要修改 down。
      - en: If one of joins has its address, its disk was replaced. It leaves immediately, without any further condition.
        zh: 如果 joins 里有相同的地址，说明磁盘已经换了，这个成员无条件立即退出。
      - en: A member also leaves once it has been down for at least m.DeadAge. That applies only if m.DeadAge is not 0, at least six members are up, and more are up than down. Otherwise a broken switch could make half of the store move.
        zh: 连续宕机达到 m.DeadAge 的成员也要退出，前提是 m.DeadAge 不为 0、在线的成员不少于六个，而且在线的比宕机的多。不然，坏一台交换机就可能引发半个集群的数据迁移。
      - en: Only current members count as up, not those that have left or are about to join.
        zh: 只有现有成员才算在线，已经退出的和即将加入的都不算。
      - en: Record in m.downSince when each member was first seen in down, even while too few are up. Keep the entry as long as the member is in down, even after you have returned its change. Remove it when the member is back.
        zh: 在 m.downSince 里记下每个成员首次出现在 down 里的时间，在线成员不够时也要记。只要它还在 down 里就保留记录，即使已经返回过它的变更；它恢复后要删掉记录。
      - en: The caller holds m.mu, so do not lock it.
        zh: 调用方已经持有 m.mu，不要再加锁。
    write: {apiservice/members: [Members.departures]}
    read:
      - file: apiservice/members/members.go
        names: [Members, Members.Map]
        why: {en: DeadAge and downSince, zh: DeadAge 和 downSince}
      - file: apiservice/placement/map.go
        names: [Change, Map.Members]
        why: {en: how a change says that somebody has left, zh: 怎样用变更表示退出}
    hints:
      - en: The number of members that are up is len(m.Map().Members()) minus len(down).
        zh: 在线的成员数是 len(m.Map().Members()) 减去 len(down)。
      - en: Build a new m.downSince in every call, with the ID as its key, and take over the times from the old one. Then a member that is back is forgotten.
        zh: 每次调用都新建 m.downSince，以 ID 为键，沿用旧表里的时间。这样已经恢复的成员自然就不在里面了。
    test:
      apiservice/members:
        - TestDeadAge
        - TestDownTimeStartsAgain
        - TestEachHasItsOwnDownTime
        - TestOnlyMembersCountAsUp
        - TestNewDiskReplacesOld
    wrong:
      - name: half of the members are enough
        replace: ["numUp > len(down)", "numUp >= len(down)"]
      - name: a member leaves although fewer than six are up
        replace: ["numUp >= rs.Shards", "numUp >= rs.DataShards"]
      - name: an earlier outage counts
        replace: ["m.downSince = downSince", "if len(down) > 0 { m.downSince = downSince }"]
      - name: those that have left count as up
        replace: ["m.Map().Members()", "m.Map().Changes"]

  - title: {en: where a shard may go, zh: 分片可以放在哪里}
    minutes: 15
    task:
      - en: Write planner.options and planner.cost, from which the plan computes its target. options lists the intact files that a shard has or can get. cost returns what one of them costs. The search then chooses the cheapest combination.
        zh: 实现 planner.options 和 planner.cost，计划靠它们算出目标。options 列出一个分片已有的或者能写出的完好文件，cost 返回其中一个选项的代价。搜索会据此选出总代价最低的组合。
      - en: The first option is the file at the shard's home, if p.Homes[shard] is not nil and p.canWrite allows that file.
        zh: 第一个选项是归属位置上的文件，前提是 p.Homes[shard] 不为 nil，而且 p.canWrite 允许写这个文件。
      - en: The shard's files in p.Files follow, in their order. An intact one is always an option. A corrupt one counts only if p.canWrite allows an intact file in its place.
        zh: 接着是这个分片在 p.Files 里的文件，保持原有顺序。完好的文件总是选项；损坏的文件，只有 p.canWrite 允许在原处重写时才算。
      - en: If p.canWrite allows the shard on any of p.spares, the last option is one file whose On is nil. It stands for all spares.
        zh: 如果 p.canWrite 允许把分片写到 p.spares 中的某个数据服务上，最后再加一个 On 为 nil 的文件，代表所有备用的数据服务。
      - en: No option appears twice, and none has Corrupt set. Do not change p.Files.
        zh: 选项不能重复，Corrupt 总是 false。不要修改 p.Files。
      - en: "The cost is a sum: retiringCost if the file is on a retiring data service, awayCost if the shard has a home and the file is not there, and writeCost unless p.Files has the file intact. It does not include sharingCost."
        zh: 代价是以下几项之和：文件在正在退役的数据服务上，加 retiringCost；分片有归属位置而文件不在那里，加 awayCost；p.Files 里没有这个完好的文件，加 writeCost。不包括 sharingCost。
      - en: cost must also accept a file whose On is nil. Such a file is new, not at home, and not on a retiring data service.
        zh: cost 也要能处理 On 为 nil 的文件：它是新文件，不在归属位置，也不在正在退役的数据服务上。
    write: {maintenance/plan: [planner.options, planner.cost]}
    read:
      - file: maintenance/plan/blob.go
        names: [Service, File, Blob, isShard, where]
        why: {en: the files and the homes, zh: 文件和归属位置}
      - file: maintenance/plan/target.go
        names: [planner, planner.canWrite, planner.allOptions, search.try, retiringCost]
        why: {en: the search that uses the options and their costs, zh: 搜索怎样使用这些选项和代价}
    hints:
      - en: where(p.Files, isShard(shard)) returns the files of a shard. Make a new File from each, with only Shard and On.
        zh: where(p.Files, isShard(shard)) 返回一个分片的所有文件。为每个文件新建一个 File，只填 Shard 和 On。
      - en: Files can be compared with ==, and a corrupt file differs from an intact one. So slices.Contains finds duplicates, and also tells whether a file must be written.
        zh: File 可以用 == 比较，损坏的和完好的不相等。所以 slices.Contains 既能查重，也能判断文件是否需要写入。
    test: {maintenance/plan: [TestOptions, TestCost]}
    wrong:
      - name: a full home gets the shard
        replace: [" && p.canWrite(atHome)", ""]
      - name: a shard does not go home
        replace: ["cost += awayCost", "cost += 0"]
      - name: a shard stays on a retiring disk if its home is down
        replace: ["cost += retiringCost", "cost += 0"]
      - name: the home is listed twice
        replace: ["slices.Contains(files, intact)", "false"]

  - title: {en: the next step, zh: 下一步做什么}
    minutes: 25
    task:
      - en: Write Next. It returns the next step in the repair or the move of a blob. Of the six actions below, the first that applies wins, so a blob gains files before it loses any.
        zh: 实现 Next：返回修复或迁移一份内容（blob）的下一步。下面六种动作按顺序判断，取第一个适用的，这样总是先写新文件，后删旧文件。
      - en: Files on data services that are down do not count. Next must not change the caller's b.Files or services.
        zh: 宕机的数据服务上的文件不算数。Next 不能修改调用方的 b.Files 和 services。
      - en: Nothing, if b.isSpread, b.isAtHome and b.usesEnoughDomains all say yes. A healthy blob must not cost an allocation.
        zh: Nothing：b.isSpread、b.isAtHome 和 b.usesEnoughDomains 都为真。处理健康的内容时不能分配内存。
      - en: A file of the planner's target is unwritten if it is not in b.Files, and its data service is not down.
        zh: planner 的目标（target）里的文件，如果不在 b.Files 里，所在的数据服务也没有宕机，就是待写的文件。
      - en: Rebuild, if there are unwritten files that b.canCopy rejects. Files lists only those, Read is b.sources(), and the reason is NeedsRebuild.
        zh: Rebuild：有待写的文件无法复制（b.canCopy）。Files 只包含这些文件，Read 是 b.sources()，原因是 NeedsRebuild。
      - en: Copy, if there are unwritten files. Files lists them, Read has their b.originals, and the reason is NeedsCopy.
        zh: Copy：有待写的文件。Files 是这些文件，Read 是它们的来源（b.originals），原因是 NeedsCopy。
      - en: Remove, if there are surplus files on data services with CanDelete. Files lists them all, and the reason is HasSurplus. Read lists the intact files that are not surplus, because the executor must verify them first.
        zh: Remove：有多余的文件，而且所在的数据服务能删除（CanDelete）。Files 是所有这样的文件，原因是 HasSurplus。Read 是不算多余的完好文件，执行器要先校验它们。
      - en: Lost, if the planner's isLost says so. The reasons are IsLost and those from explainLeftovers, each only once.
        zh: Lost：planner 的 isLost 为真。原因是 IsLost，再加上 explainLeftovers 给出的，不能重复。
      - en: Wait, in all other cases. The reasons are those from explainShortage, explainLeftovers and explainAwayFromHome, each only once.
        zh: Wait：其余所有情况。原因依次来自 explainShortage、explainLeftovers 和 explainAwayFromHome，不能重复。
      - en: The other fields of a step stay empty.
        zh: Step 里没有提到的字段都留空。
    write: {maintenance/plan: [Next]}
    read:
      - file: maintenance/plan/blob.go
        names: [Service, File, Blob, Step, Reason, Blob.Without, isIntact, where]
        why: {en: the facts and the answer, zh: 已知的事实和要给出的答案}
      - file: maintenance/plan/plan.go
        names:
          - Blob.isSpread
          - Blob.isAtHome
          - Blob.usesEnoughDomains
          - Blob.canCopy
          - Blob.originals
          - Blob.sources
          - planner.splitSurplus
          - planner.explainShortage
          - planner.explainLeftovers
          - planner.explainAwayFromHome
          - unique
        why: {en: the parts of the rules, zh: 各条规则要用的函数}
      - file: maintenance/plan/target.go
        names: [planner.target, newPlanner, planner.isLost]
        why: {en: where the shards should be, zh: 分片应该放在哪里}
    hints:
      - en: Drop files with b.Without, which leaves the caller's slice alone. Call newPlanner only after the rule for Nothing, because it allocates.
        zh: 用 b.Without 去掉文件，它不会改动调用方的切片。newPlanner 会分配内存，所以要放在 Nothing 的判断之后。
      - en: p.splitSurplus(target) returns the files that stay and the surplus ones. where filters files, and unique joins lists of reasons without duplicates.
        zh: p.splitSurplus(target) 返回要保留的文件和多余的文件。where 用来筛选文件，unique 用来合并原因并去重。
    test:
      maintenance/plan:
        - TestHealthyBlobCostsNothing
        - TestMissingShardIsRebuilt
        - TestCorruptShards
        - TestCorruptShardOnReadOnlyDisk
        - TestCorruptCopiesDoNotMakeABlobLost
        - TestTwoShardsOnOneDataService
        - TestWaitsForDataServicesThatAreDown
        - TestOnlyWhatMustMoveMoves
        - TestRetiringDiskIsEmptied
        - TestRetiringDiskSaysWhyNot
        - TestThreeShardsInOneRack
        - TestWholeSteps
        - TestSomeHistories
    wrong:
      - name: a blob with six shards stays away from home
        replace: [" && b.isAtHome()", ""]
      - name: a shard is rebuilt although it can be copied
        replace: ["!b.canCopy(f)", "true"]
      - name: a shard is written to a home that is down
        replace: ["!f.On.Down && ", ""]
      - name: the files that stay are not verified
        replace: ["where(staying, isIntact)", "staying[:0]"]
      - name: a read-only disk is asked to delete
        replace: ["f.On.CanDelete", "true"]
      - name: a blob is lost while data services are down
        replace: ["p.isLost()", "!p.canRebuild"]
      - name: a reason is given twice
        replace: ["unique(p.explainShortage", "slices.Concat(p.explainShortage"]
      - name: the caller's files are changed
        replace: ["b = b.Without(", "b.Files = slices.DeleteFunc(b.Files, "]

finish:
  en: |
    Start it, open the page, press "Put 60 objects", and then "Add a data service". Your code decides which shards move.
  zh: |
    启动它，打开网页，先点“存入 60 个对象”，再点“添加数据服务”。哪些分片要搬，是你的代码说了算。
