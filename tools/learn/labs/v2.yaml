title:
  en: A scalable distributed system
  zh: 可扩展的分布式系统
labs:
  - title: {en: heartbeats, zh: 心跳}
    minutes: 25
    task:
      - en: Write both sides of the heartbeat. A data service sends it with Announce and sendHeartbeat. An API service records it with hear, and lists the live data services with Live.
        zh: 实现心跳的收发两端。数据服务用 Announce 和 sendHeartbeat 发送心跳；接口服务用 hear 记录心跳，用 Live 列出存活的数据服务。
      - en: sendHeartbeat broadcasts "HOST:PORT FREE ID" on exchange, with ctx. It calls free each time, and sends nothing if that fails. It returns the pause before the next heartbeat, which is retryPause if the broadcast has failed, and otherwise interval.
        zh: sendHeartbeat 向 exchange 广播 "HOST:PORT 剩余字节数 ID"，广播时传入 ctx。每次都重新调用 free，它出错就不发。返回值是到下一次心跳要等的时间：广播失败时是 retryPause，其他情况是 interval。
      - en: Announce sends the first heartbeat immediately, and continues after errors. It returns as soon as ctx is done, even in a pause.
        zh: Announce 立即发送第一次心跳，出错以后也继续发送。ctx 一结束就返回，即使正在等待。
      - en: hear records the time and the free space of each heartbeat in m.last. It ignores a message that is longer than maxMessage or that parse refuses.
        zh: hear 把每次心跳的时间和剩余空间记在 m.last 里。长度超过 maxMessage 的消息和 parse 不接受的消息都要忽略。
      - en: While m.last has maxServices live addresses, hear ignores new ones, but still updates the known ones. Dead ones do not count.
        zh: m.last 里已有 maxServices 个存活的地址时，hear 忽略新地址，已知的地址照常更新。失效的地址不占名额。
      - en: Live returns the live addresses, sorted, even together with an error. A data service is dead after lifetime without a heartbeat, unless the broker is unreachable.
        zh: Live 返回排好序的存活地址，即使同时返回错误也是如此。数据服务超过 lifetime 没有心跳就算失效，但连不上消息代理时不算。
      - en: If m.broker.ListeningSince fails, Live returns that error. If roundTime has not passed since that time, or if the list is empty, it returns a 503 from httpd.Unavailable.
        zh: m.broker.ListeningSince 出错时，Live 返回该错误。从它给出的时刻算起还不到 roundTime，或者名单为空时，用 httpd.Unavailable 返回 503。
      - en: hear and Live are safe for concurrent use.
        zh: hear 和 Live 必须是并发安全的。
    write:
      dataservice/heartbeat: [Announce, sendHeartbeat]
      apiservice/heartbeat: [Monitor.hear, Monitor.Live]
    read:
      - file: dataservice/heartbeat/heartbeat.go
        names: [exchange, interval]
        why: {en: "where heartbeats go, and how often", zh: 心跳发到哪里，多久一次}
      - file: apiservice/heartbeat/heartbeat.go
        names: [lifetime, Monitor, beat, parse, Monitor.forgetDead]
        why: {en: the list of live data services, zh: 存活的数据服务名单}
      - file: common/rabbitmq/rabbitmq.go
        names: [Client.Broadcast, Client.ListeningSince]
        why: {en: what you need of the broker, zh: 要用到的消息代理功能}
    hints:
      - en: Announce is a loop. It calls sendHeartbeat, and then waits in a select for ctx.Done() or time.After. sendHeartbeat sends with broker.Broadcast.
        zh: Announce 是一个循环：调用 sendHeartbeat，再用 select 等待 ctx.Done() 或 time.After。sendHeartbeat 用 broker.Broadcast 发送。
      - en: forgetDead knows who is dead. Both hear and Live lock m.mu, and call it before they look at m.last.
        zh: 谁已经失效，交给 forgetDead 判断。hear 和 Live 都先锁住 m.mu，调用 forgetDead，再访问 m.last。
      - en: In Live, build the sorted list first, and choose the error last. Until roundTime has passed, the monitor may not have heard every data service.
        zh: 在 Live 里先生成排好序的名单，最后再决定返回什么错误。不到 roundTime 时，可能还有数据服务的心跳没有收到。
    test:
      dataservice/heartbeat: [TestAnnounceEveryInterval, TestFailedDiskIsSilent, TestPauseAfterFailedDisk, TestAnnounceAfterOutage]
      apiservice/heartbeat:
        - TestHeartbeats
        - TestLongestMessage
        - TestSilentServiceIsForgotten
        - TestBadHeartbeatsAreIgnored
        - TestHeartbeatRenews
        - TestFullList
        - TestLiveAfterConnecting
        - TestLiveWithoutBroker
        - TestMonitorIsConcurrent
    wrong:
      - name: no quick retry
        replace: ["return retryPause", "return interval"]
      - name: the list is complete at once
        replace: ["< roundTime", "< 0"]
      - name: the dead stay on the list
        replace: ["m.forgetDead()\n\tvar addresses", "var addresses"]
      - name: no lock
        replace: ["m.mu.Lock()\n\tdefer m.mu.Unlock()\n\tm.forgetDead()\n\tvar addresses", "m.forgetDead()\n\tvar addresses"]
      - name: heartbeats continue after the disk has failed
        replace: ["freeBytes, err := free()\n\tif err != nil {\n\t\treturn interval\n\t}", "freeBytes, _ := free()"]
      - name: the pause ignores ctx
        replace: ["case <-ctx.Done():", ""]
      - name: the list has no limit
        replace: ["len(m.last) >= maxServices", "false"]
      - name: the error of the broker is replaced
        replace: ["addresses, brokerErr", "addresses, httpd.Unavailable(\"try again\")"]
      - name: a failed disk gets a quick retry
        replace: ["return interval\n\t}", "return retryPause\n\t}"]

  - title: {en: here it is, zh: 在我这里}
    minutes: 5
    task:
      - en: Write answerFor, with which the data service at address says whether it holds the object called name.
        zh: 实现 answerFor：地址为 address 的数据服务用它来回答自己有没有名为 name 的对象。
      - en: The result is an answer as JSON, with Address and Found. A no is an answer too.
        zh: 返回编码成 JSON 的 answer，填好 Address 和 Found。没有这个对象也要回答。
      - en: holder knows files by their file names, which may differ from the names of the objects.
        zh: holder 按文件名查找，而文件名和对象名不一定相同。
      - en: A name that names.File refuses gets a no, not an error, whatever holder would say.
        zh: 对于 names.File 不接受的名字，不管 holder 怎么说都回答“没有”，不返回错误。
      - en: If holder fails, answerFor returns that error instead of a no.
        zh: holder 出错时返回该错误，不能回答“没有”。
    write: {dataservice/locate: [answerFor]}
    read:
      - file: dataservice/locate/locate.go
        names: [answer, Holder, Answer, reply]
        why: {en: "the reply, and who sends it", zh: 回答的格式，以及由谁发送}
      - file: common/names/names.go
        names: [File]
        why: {en: the file name of an object, zh: 对象的文件名}
    hints:
      - en: names.File turns the name of an object into that of its file. Pass that to holder.Has, and encode the answer with json.Marshal.
        zh: 用 names.File 把对象名转成文件名，传给 holder.Has，再用 json.Marshal 编码回答。
    test: {dataservice/locate: [TestAnswer, TestAnswerForInvalidName, TestAnswerOfBrokenDisk]}
    wrong:
      - name: the name is taken for a file name
        replace: ["file, err :=", "_, err :=", "holder.Has(file)", "holder.Has(name)"]
      - name: an error of the disk counts as no
        replace: ["return nil, err", "found = false"]

  - title: {en: who has it, zh: 谁有它}
    minutes: 15
    task:
      - en: Write firstHolder, which reads replies to find out which data service in live has an object. Each reply is an answer as JSON.
        zh: 实现 firstHolder：读取 replies，找出 live 中哪个数据服务有这个对象。每条回答都是编码成 JSON 的 answer。
      - en: As soon as one says yes, it returns that address and true.
        zh: 一旦有服务回答“有”，立即返回它的地址和 true。
      - en: As soon as all have said no, or if live is empty, it returns "" and true. A repeated no counts once, and a reply without the field found is a no.
        zh: 全部回答“没有”，或者 live 为空时，立即返回 "" 和 true。重复的回答只算一次，缺少 found 字段的回答算“没有”。
      - en: Only ctx limits the wait. When it is done, firstHolder adds the number of silent services to l.counts.Missing, and returns "" and false.
        zh: 等多久只由 ctx 决定。ctx 结束时，把还没回答的服务个数加到 l.counts.Missing 上，返回 "" 和 false。
      - en: It ignores replies from addresses that are not in live. It also ignores malformed replies, and warns of them with l.log.
        zh: 地址不在 live 里的回答要忽略。格式错误的回答也要忽略，并用 l.log 记一条警告。
      - en: The slice live stays unchanged.
        zh: 不能修改切片 live。
    write: {apiservice/locate: [Locator.firstHolder]}
    read:
      - file: apiservice/locate/locate.go
        names: [answer, Locator, Locator.Locate]
        why: {en: "the replies, and what the caller does with your result", zh: 收到的回答，以及调用者怎样使用你的结果}
      - file: common/rabbitmq/rabbitmq.go
        names: [Message]
        why: {en: a message from the broker, zh: 消息代理送来的消息}
    hints:
      - en: Keep a set of the live services that are still silent. While it is not empty, wait in a select for a reply or for ctx.Done().
        zh: 用一个集合记录还没有回答的存活服务。只要集合不空，就用 select 等待回答或 ctx.Done()。
      - en: Decode each reply into a new variable. json.Unmarshal keeps the old value of a field that the JSON does not have.
        zh: 每条回答都解码到一个新变量里，因为 JSON 里没有的字段，json.Unmarshal 会保留旧值。
    test: {apiservice/locate: [TestFirstHolder, TestOperatorIsTold]}
    wrong:
      - name: strangers are believed
        replace: ["!silent[reply.Address]", "false"]
      - name: silence counts as no
        replace: ['return "", false', 'return "", true']
      - name: the first no ends the search
        replace: ["delete(silent, reply.Address)", 'return "", true']
      - name: a malformed reply counts as no
        replace: ["err)\n\t\t\t\tcontinue", "err)"]
      - name: ctx is ignored
        replace: ["<-ctx.Done()", "<-context.Background().Done()"]
      - name: a reply without found is ignored
        replace:
          - "delete(silent, reply.Address)"
          - "if strings.Contains(string(message.Body), \"found\") { delete(silent, reply.Address) }"

  - title: {en: to the right data service, zh: 交给正确的数据服务}
    minutes: 15
    task:
      - en: Write chooseTargets, which returns the data services that may get a PUT, and findObject, which returns the name in a request and the data service that has the object.
        zh: 实现 chooseTargets 和 findObject：前者返回可以接收 PUT 的数据服务，后者返回请求里的对象名和持有该对象的数据服务。
      - en: Both search with h.locator.Find, which asks silent data services again. The search ends when the request is canceled.
        zh: 两个函数都用 h.locator.Find 查找，它会重新询问没有回答的数据服务。请求取消时，查找也要结束。
      - en: If a data service has the name already, it is the only target, however much space it has, and even if Choose would fail.
        zh: 某个数据服务已经有这个名字时，它就是唯一的目标，不管它还剩多少空间，也不管 Choose 会不会出错。
      - en: Otherwise the targets are all data services with space for size bytes (-1 if unknown), even if some have not replied.
        zh: 否则，目标是所有放得下 size 字节（-1 表示未知）的数据服务，即使有的服务没有回答也是如此。
      - en: findObject returns 404 only if all data services have said no. If it finds no holder and some are silent, it returns a 503 from httpd.Unavailable.
        zh: 只有全部数据服务都回答“没有”，findObject 才返回 404。没找到、又有服务没回答时，用 httpd.Unavailable 返回 503。
      - en: The errors of nameOf, Find and Choose are returned. They do not mean that the object is missing.
        zh: nameOf、Find 和 Choose 的错误都要返回：出错不等于对象不存在。
    write: {apiservice/objects: [handler.chooseTargets, handler.findObject]}
    read:
      - file: apiservice/locate/locate.go
        names: [Locator.Locate, Locator.Find]
        why: {en: the search for an object, zh: 查找对象}
      - file: apiservice/objects/handler.go
        names: [handler, nameOf]
        why: {en: "what a handler has, and the name in a request", zh: handler 有什么，请求里的名字怎么取}
      - file: apiservice/heartbeat/heartbeat.go
        names: [Monitor.Choose]
        why: {en: data services for a new object, zh: 给新对象挑选数据服务}
    hints:
      - en: An overwrite must go to the holder, or a later GET may find the old body there. For a new name, h.dataServices.Choose(size, 1) returns the targets.
        zh: 覆盖写必须交给原来的持有者，否则以后的 GET 可能读到旧内容。新名字的目标由 h.dataServices.Choose(size, 1) 给出。
      - en: The second result of Find says whether the search was complete. Only findObject needs it. If chooseTargets insisted on it, one dead machine would stop all PUTs of new names.
        zh: Find 的第二个返回值表示结果是否确定，只有 findObject 用得到。如果 chooseTargets 也要求结果确定，一台机器宕机，新对象就都存不进去了。
    test:
      .: [TestChapter/shared/PutThenGet, TestChapter/shared/OverwriteGoesToHolder, TestChapter/shared/UnknownObject]
      apiservice/objects: [TestFind, TestSilentHolder, TestSearchEndsWithRequest, TestTargets]
    wrong:
      - name: an overwrite goes anywhere
        replace: ["return []string{holder}, nil", "return h.dataServices.Choose(size, 1)"]
      - name: silence gives a 404
        replace: ["if !complete {", 'if !complete && holder != "" {']
      - name: an error while locating gives a 404
        replace: ["err\n\t}\n\tif holder != \"\" {\n\t\treturn name,", "httpd.Errorf(http.StatusNotFound, \"not found\")\n\t}\n\tif holder != \"\" {\n\t\treturn name,"]
      - name: after an error while locating the name counts as new
        replace: ["return nil, err", 'holder = ""']
      - name: the search outlives the request
        replace: ["Find(ctx, name)", "Find(context.Background(), name)"]
