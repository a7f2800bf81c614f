title:
  en: API services in front of data services
  zh: 接口服务在前，数据服务在后
labs:
  - title: {en: heartbeats, zh: 心跳}
    minutes: 25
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
        why: {en: what you need of the broker, zh: 要用到的消息队列功能}
    hints:
      - en: A data service calls broker.Broadcast once a second with "HOST:PORT FREE ID". An API service notes in m.last when it heard that, and how much is free.
        zh: 数据服务每秒调用一次 broker.Broadcast，内容是 "HOST:PORT 剩余字节数 ID"。接口服务在 m.last 里记下听到的时间和剩余空间。
      - en: Announce sends the first heartbeat immediately, and returns as soon as ctx is done, even in a pause. sendHeartbeat calls free every time, and sends nothing if that fails. It returns the pause, which is retryPause if Broadcast fails, and otherwise interval.
        zh: Announce 立即发送第一次心跳；ctx 一结束就返回，即使正在等待。sendHeartbeat 每次都先调用 free，出错就不发。它返回要等多久：Broadcast 失败时是 retryPause，其他情况是 interval。
      - en: hear ignores a message that is longer than maxMessage or that parse refuses. It calls forgetDead, and then ignores a new address if m.last still has maxServices. hear and Live run at the same time, so both need m.mu.
        zh: hear 要忽略超过 maxMessage 的消息和 parse 不接受的消息。它先调用 forgetDead；如果 m.last 里仍然有 maxServices 个地址，新地址也要忽略。hear 和 Live 会同时运行，所以都要用 m.mu 加锁。
      - en: "Live calls forgetDead first, and returns the addresses even with an error. That is the error of broker.ListeningSince if it has one. It is a 503 (httpd.Unavailable) if the list is empty, or if roundTime has not passed since then: Live may not have heard everybody yet."
        zh: Live 先调用 forgetDead；即使有错误，也要同时返回已知的地址。broker.ListeningSince 出错就返回那个错误；名单是空的，或者从那时起还不到 roundTime，就返回 503（httpd.Unavailable），因为可能还没有听到所有的数据服务。
    test:
      dataservice/heartbeat: [TestAnnounceEveryInterval, TestFailedDiskIsSilent, TestAnnounceAfterOutage]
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

  - title: {en: here it is, zh: 在我这里}
    minutes: 5
    write: {dataservice/locate: [answerFor]}
    read:
      - file: dataservice/locate/locate.go
        names: [answer, Holder, Answer, reply]
        why: {en: "the reply, and who sends it", zh: 回答的格式，以及由谁发送}
      - file: common/names/names.go
        names: [File]
        why: {en: the file name of an object, zh: 对象的文件名}
    hints:
      - en: Return an answer as JSON, even if it is no. Then the API service knows after a millisecond that an object does not exist.
        zh: 把 answer 编码成 JSON 返回，没有也要回答。这样接口服务一毫秒后就知道对象不存在，不用等到超时。
      - en: names.File turns the name of an object into that of its file. If it cannot, no such file exists, and the answer is no.
        zh: names.File 把对象名变成文件名。如果变不了，就不会有这个文件，回答“没有”。
      - en: If the disk returns an error, you do not know. Return the error instead of a no.
        zh: 磁盘出错时，你并不知道有没有。要返回错误，不能回答“没有”。
    test: {dataservice/locate: [TestAnswer, TestAnswerForInvalidName, TestAnswerOfBrokenDisk]}
    wrong:
      - name: the name is taken for a file name
        replace: ["file, err :=", "_, err :=", "holder.Has(file)", "holder.Has(name)"]
      - name: an error of the disk counts as no
        replace: ["return nil, err", "found = false"]

  - title: {en: who has it, zh: 谁有它}
    minutes: 15
    write: {apiservice/locate: [Locator.firstHolder]}
    read:
      - file: apiservice/locate/locate.go
        names: [answer, Locator, Locator.Locate]
        why: {en: "the replies, and what the caller does with your result", zh: 收到的回答，以及调用者怎样使用你的结果}
      - file: common/rabbitmq/rabbitmq.go
        names: [Message]
        why: {en: a message from the broker, zh: 消息队列送来的消息}
    hints:
      - en: The search ends when one live data service says yes, when all have said no, or when ctx is done. Only the first two results are certain.
        zh: 有三种结局：一个存活的数据服务说有；全部说没有；ctx 结束。只有前两种是确定的。
      - en: Keep a set of the live services that are still silent. An answer from an address that is not in it comes from a stranger. Leave the slice live unchanged.
        zh: 用一个集合记录还没有回答的存活服务。地址不在集合里的回答来自陌生人，要忽略。不要修改切片 live。
      - en: Tell the operator. Warn of a malformed reply with l.log. If ctx ends the search, add the number of silent services to l.counts.Missing.
        zh: 要让运维人员知道。回答的格式不对，就用 l.log 记一条警告；查找因 ctx 结束而停止时，把没有回答的服务个数加到 l.counts.Missing 上。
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

  - title: {en: to the right data service, zh: 交给正确的数据服务}
    minutes: 15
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
      - en: chooseTargets returns the data services that may get a PUT. If one has the name already, it is the only target. Otherwise the old body stays there, and a later GET may find it. For a new name, return all that Choose(size, 1) returns.
        zh: chooseTargets 返回可以接收 PUT 的数据服务。名字已经存在时，只能交给持有它的那一个，否则旧内容还留在那里，以后的 GET 可能读到它。对于新名字，返回 Choose(size, 1) 给出的全部地址。
      - en: "Both functions search with h.locator.Find and the context of the request. If it returns an error, return that error: it does not mean that the object is missing."
        zh: 两个函数都用 h.locator.Find 查找，并传入请求的 context。它出错就返回那个错误：出错不等于对象不存在。
      - en: If Find returns no address, findObject has two cases. If the result is complete, the object does not exist (404); if not, a silent data service may have it (503, httpd.Unavailable). For chooseTargets the name is new in both cases, or one dead machine would stop all PUTs.
        zh: Find 没有返回地址时，findObject 要区分两种情况：确定的话，对象不存在（404）；不确定的话，没有回答的数据服务可能有它（503，httpd.Unavailable）。chooseTargets 在两种情况下都把名字当作新的，否则一台机器宕机，所有 PUT 都会失败。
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
