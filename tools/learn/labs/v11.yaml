title:
  en: Every shard has a home, and only what must move moves
  zh: 每个分片都有归属位置，只搬必须搬的
labs:
  - title: {en: a score for each disk, zh: 给每块磁盘打分}
    minutes: 5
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
      - en: Think of a race. −ln x divided by the weight is the time until a random event that happens at that rate, and the first event wins. The score is the inverse of that time.
        zh: 把它想成赛跑：−ln x 除以权重，就是以这个速率发生的随机事件要等多久，最先发生的获胜。得分是这个时间的倒数。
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
    write: {apiservice/placement: [loser]}
    read:
      - file: apiservice/placement/homes.go
        names: [MaxPerDomain, slot, slots, slots.join, countInDomain]
        why: {en: "the slots, and who calls loser", zh: 槽位，以及谁调用 loser}
    hints:
      - en: The first six candidates are the slots, and the seventh is the newcomer. Return the index of the one that goes. A free slot has no member, so look for one first.
        zh: 前六个候选者是现有的槽位，第七个是新来的。返回出局者的下标。空槽位没有 member，所以先找空槽位。
      - en: If a domain has more than MaxPerDomain of the seven, one of its candidates has to go, however high its score is. So a data service of a new rack takes a slot from an old rack that has too many.
        zh: 七个里面如果有某个故障域超过了 MaxPerDomain 个，出局的就必须是它的候选者，得分再高也一样。这样，新机架的数据服务就能从占槽位过多的旧机架手里拿到槽位。
      - en: Several domains may have too many. Then take the lowest score among all their candidates. If none has, take the lowest of all seven.
        zh: 超额的故障域可能不止一个，那就在它们的全部候选者里取得分最低的。都没有超额，就取七个里最低的。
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
    write: {apiservice/placement: [slots.leave]}
    read:
      - file: apiservice/placement/map.go
        names: [event, member]
        why: {en: "who leaves, and who is there at that time", zh: 谁退出，当时还有谁}
      - file: apiservice/placement/homes.go
        names: [slot, slots, slots.give, slots.indexOf, slots.isUnderLimit]
        why: {en: "how to find, free and give a slot", zh: 怎样查找、空出、分配槽位}
    hints:
      - en: If the member has no slot, nothing changes. Otherwise free its slot in s.all first, so that its domain is under its limit again.
        zh: 退出的成员没有槽位，就什么都不用做。否则先在 s.all 里空出它的槽位，它的故障域才会重新有名额。
      - en: Go through e.others. Skip those that have a slot, and those that have left by now. One that leaves later is still a member at this point of the history. All blobs share e.others, so do not change it.
        zh: 遍历 e.others，跳过已有槽位的，以及到 now 为止已经退出的。以后才退出的，在历史的这一刻仍然是成员。所有内容共用 e.others，所以不要修改它。
      - en: Any member whose domain is under its limit beats all others. Among equals the higher m.score(s.blobKey) wins. Call s.give even if nobody is left, with an empty slot.
        zh: 故障域还有名额的成员，一律优先于没有名额的；条件相同时，m.score(s.blobKey) 高的获胜。即使没有人可选，也要用空槽位调用 s.give。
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
    write: {apiservice/members: [Members.departures]}
    read:
      - file: apiservice/members/members.go
        names: [Members, Members.Map]
        why: {en: DeadAge and downSince, zh: DeadAge 和 downSince}
      - file: apiservice/placement/map.go
        names: [Change, Map.Members]
        why: {en: how a change says that somebody has left, zh: 怎样用变更表示退出}
    hints:
      - en: Return the member's own change with weight 0 for each one that leaves. If one of joins has its address, its disk was replaced, and it leaves immediately.
        zh: 谁退出，就返回它自己的那条变更，把权重改成 0。joins 里有同样的地址，说明磁盘已经换了，它要立即退出。
      - en: Remember when you first saw a member in down. Build a new m.downSince in every call, so that one that has come back is forgotten. The caller holds m.mu.
        zh: 记下第一次在 down 里见到每个成员的时间。每次调用都新建 m.downSince，这样已经回来的成员就不会留在里面。调用方已经持有 m.mu。
      - en: Nobody leaves for being down unless DeadAge is set, at least six members are up, and more are up than down. Otherwise a broken switch would make half of the store move.
        zh: 只有设置了 DeadAge、在线的成员不少于六个、而且比宕机的多，才让宕机的退出。不然，坏一台交换机就会让半个系统搬家。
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
    write: {maintenance/plan: [planner.options, planner.cost]}
    read:
      - file: maintenance/plan/blob.go
        names: [Service, File, Blob, isShard, where]
        why: {en: the files and the homes, zh: 文件和归属位置}
      - file: maintenance/plan/target.go
        names: [planner, planner.canWrite, planner.allOptions, search.try, retiringCost]
        why: {en: the search that uses the options and their costs, zh: 搜索怎样使用这些选项和代价}
    hints:
      - en: The search takes one option for each shard, and finds the cheapest combination. A shard can go to its home, stay where it is, or go to a spare. List the options in this order, each only once.
        zh: 搜索为每个分片选一个选项，找出总代价最低的组合。分片可以搬到归属位置、留在原处，或者搬到备用的数据服务。按这个顺序列出选项，不要重复。
      - en: An option never has Corrupt set. Unless it is an intact file of p.Files, it needs p.canWrite. A home may be nil. If any of p.spares can get the shard, add one file on nil for all of them.
        zh: 选项的 Corrupt 总是 false。只要不是 p.Files 里的完好文件，就必须满足 p.canWrite。归属位置可能是 nil。如果 p.spares 里有数据服务能接收这个分片，就加一个 On 为 nil 的文件来代表它们。
      - en: Add retiringCost for a file on a retiring data service, awayCost if its shard has a home elsewhere, and writeCost if it does not exist yet. The search adds sharingCost itself.
        zh: 文件在正在退役的数据服务上，加 retiringCost；分片的归属位置在别处，加 awayCost；文件还不存在，加 writeCost。sharingCost 由搜索自己来加。
    test:
      maintenance/plan:
        - TestOptions
        - TestCost
        - TestOnlyWhatMustMoveMoves
        - TestRetiringDiskIsEmptied
        - TestRetiringDiskSaysWhyNot
        - TestCorruptShardOnReadOnlyDisk
        - TestThreeShardsInOneRack
    wrong:
      - name: a full home gets the shard
        replace: [" && p.canWrite(atHome)", ""]
      - name: a shard does not go home
        replace: ["cost += awayCost", "cost += 0"]
      - name: a shard stays on a retiring disk if its home is down
        replace: ["cost += retiringCost", "cost += 0"]
      - name: the home is listed twice
        replace: ["slices.Contains(files, intact)", "false"]

finish:
  en: |
    Start it, open the page, press "Put 60 objects", and then "Add a data service". Your code decides which shards move.
  zh: |
    启动它，打开网页，先点“存入 60 个对象”，再点“添加数据服务”。哪些分片要搬，是你的代码说了算。
