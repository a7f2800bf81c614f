title:
  en: API services in front of data services
  zh: 接口服务在前，数据服务在后
labs:
  - title: {en: heartbeats, zh: 心跳}
    write:
      dataservice/heartbeat: [Announce]
      apiservice/heartbeat: [Monitor.hear, Monitor.Live]
    test:
      dataservice/heartbeat: [TestAnnounceBeforeConnected, TestAnnounceWhenAsked]
      apiservice/heartbeat: [TestHeartbeats, TestLongestMessage]
    hints:
      - en: A data service calls broker.Broadcast once a second with "HOST:PORT FREE ID". An API service notes in m.last when it heard that, and how much is free.
        zh: 数据服务每秒调用一次 broker.Broadcast，内容是 "HOST:PORT 剩余字节数 ID"。接口服务在 m.last 里记下听到的时间和剩余空间。
      - en: If a heartbeat cannot be sent, try again after retry, not after interval. A value from asked ends the pause. Ignore a message that parse refuses, and a new address when m.last is full.
        zh: 发送失败时隔 retry 再试，而不是等 interval。从 asked 收到值就不再等。parse 不接受的消息要忽略；m.last 已满时，新地址也要忽略。
      - en: Right after connecting, Live has not heard everybody yet. Return what it knows and an error (httpd.Unavailable) until m.settling() has passed since broker.Since.
        zh: 刚连上时还没有听到所有的数据服务。从 broker.Since 起不到 m.settling() 时，Live 返回已知的地址，同时返回错误（httpd.Unavailable）。
  - title: {en: here it is, zh: 在我这里}
    write: {dataservice/locate: [answerFor]}
    test: {dataservice/locate: [TestAnswer]}
    hints:
      - en: Always reply, even if the answer is no. Then the API service knows after a millisecond that an object does not exist.
        zh: 没有也要回答。这样接口服务一毫秒后就知道对象不存在，不用等到超时。
      - en: names.File turns the name of an object into that of its file. If it cannot, no such file exists.
        zh: names.File 把对象名变成文件名。如果变不了，就不会有这个文件。
  - title: {en: who has it, zh: 谁有它}
    write: {apiservice/locate: [Locator.firstHolder]}
    test: {apiservice/locate: [TestAnswersOfStrangersAreIgnored, FuzzAnswer]}
    hints:
      - en: The search ends when one live data service says yes, when all have said no, or when ctx is done. Only the first two results are certain.
        zh: 有三种结局：一个存活的数据服务说有；全部说没有；ctx 结束。只有前两种是确定的。
      - en: Keep a set of the live services that are still silent. An answer from an address that is not in it comes from a stranger.
        zh: 用一个集合记录还没有回答的存活服务。地址不在集合里的回答来自陌生人，要忽略。
  - title: {en: to the right data service, zh: 交给正确的数据服务}
    write: {apiservice/objects: [handler.targets, handler.find]}
    test: {.: [TestChapter/shared/PutThenGet, TestChapter/shared/OverwriteGoesToHolder, TestChapter/shared/UnknownObject]}
    hints:
      - en: A PUT goes to the data service that has the name already. Otherwise the old body stays there, and a later GET may find it.
        zh: 名字已经存在时，PUT 要交给持有它的数据服务。否则旧内容还留在那里，以后的 GET 可能读到它。
      - en: If h.holder returns no address there are two cases. If it is sure, the object does not exist (404); if not, a silent data service may have it (503, httpd.Unavailable).
        zh: h.holder 没有返回地址时有两种情况：确定的话，对象不存在（404）；不确定的话，没有回答的数据服务可能有它（503，httpd.Unavailable）。
