title:
  en: Names and versions in Elasticsearch, content by its hash
  zh: 名字和版本存进 Elasticsearch，内容以散列值命名
labs:
  - title: {en: the newest version, zh: 最新版本}
    minutes: 15
    write: {es: [Client.Latest]}
    read:
      - file: es/documents.go
        names: [Client.searchNewest, Client.Version]
        why: {en: two ways to read a version, zh: 读取版本的两种办法}
      - file: es/metadata.go
        names: [Metadata]
        why: {en: a version, zh: 一个版本}
    hints:
      - en: A search misses what was written in the last second. A read by ID (Version) does not, but it needs the number.
        zh: 搜索看不到最近一秒写入的文档。按 ID 读取（Version）看得到，但是要先知道版本号。
      - en: Start from the version that searchNewest returns and read later ones until the next one is ErrNotFound. One by one is correct, and slow if there are thousands.
        zh: 从 searchNewest 返回的版本开始，往后读，直到下一个版本是 ErrNotFound。一个一个读是对的，但是有几千个新版本时会很慢。
      - en: Double the step while versions exist, and halve it when one is missing. When even the very next version is missing, you have the newest. If that is version 0, return ErrNotFound.
        zh: 版本存在时步长加倍，不存在时减半。连紧接着的那个版本都不存在时，手里的就是最新版本。如果它的版本号是 0，就返回 ErrNotFound。
      - en: Return any other error of searchNewest or Version. It does not mean that a version is missing.
        zh: searchNewest 或 Version 的其他错误都要返回：出错不等于版本不存在。
    test: {es: [TestLatestOfManyNewVersions, TestLatestAfterErrors]}
    wrong:
      - name: the search is believed
        replace: ["step := int64(1)", "step := int64(0)"]
      - name: the first missing version ends it
        replace: ["step /= 2", "step = 0"]
      - name: version 0 exists
        replace: ["return Metadata{}, ErrNotFound", "return Metadata{}, nil"]
      - name: an error counts as a missing version
        replace: ["errors.Is(err, ErrNotFound)", "err != nil"]

  - title: {en: the next version number, zh: 下一个版本号}
    minutes: 10
    write: {es: [Client.Add]}
    read:
      - file: es/documents.go
        names: [Client.Create]
        why: {en: what only one writer can do, zh: 只有一个写入方能做成的事}
      - file: es/client.go
        names: [WithAddTimeout]
        why: {en: when to give up, zh: 什么时候放弃}
    hints:
      - en: Latest + 1 is only a guess. Another API service may take that number before you do.
        zh: Latest 加一只是猜测，别的接口服务可能抢先用掉这个版本号。
      - en: Create fails with ErrExists if the version exists already, so you need no lock. Try the next number. For a new object, Latest returns ErrNotFound.
        zh: 版本已经存在时，Create 返回 ErrExists，所以不需要锁，换下一个版本号再试就行。对象还不存在时，Latest 返回 ErrNotFound。
      - en: Return any other error. All attempts share one context from WithAddTimeout, and only its deadline limits their number.
        zh: 其他错误都要返回。所有尝试共用 WithAddTimeout 返回的 context，只有它的截止时间限制尝试的次数。
    test: {es: [TestAddAndRead, TestConcurrentWriters, TestAddAfterErrors, TestAddStartsAtLatest, TestAddGivesUp]}
    wrong:
      - name: the loser gives up
        replace: ["!errors.Is(err, ErrExists)", "true"]
      - name: the loser takes it for a success
        replace:
          - "metadata.Version++"
          - "return metadata.Version, nil"
      - name: a new object is an error
        replace: ["err != nil && !errors.Is(err, ErrNotFound)", "err != nil"]
      - name: there is no timeout
        replace: ["WithAddTimeout(ctx)", "context.WithCancel(ctx)"]

  - title: {en: the blob first, zh: 先存内容}
    minutes: 15
    write: {apiservice/objects: [handler.put]}
    read:
      - file: apiservice/objects/put.go
        names: [parsePut, handler.locateBlob, handler.storeBlob]
        why: {en: the steps that store a blob, zh: 保存内容的几个步骤}
      - file: apiservice/objects/condition.go
        names: [condition, conditionOf, handler.addVersion, handler.checkPrecondition]
        why: {en: "how a version is added, with or without a condition", zh: 怎样添加版本，带条件或者不带}
    hints:
      - en: Add the version after its blob is stored, not before. Then no reader finds a name without bytes.
        zh: 内容存好以后再添加版本，不能反过来。这样就不会有只有名字、没有内容的对象。
      - en: parsePut says what the client wants, locateBlob finds a data service that has the blob, storeBlob sends it there, addVersion gives it a name. Return the number in the header X-Object-Version.
        zh: parsePut 读出客户端的要求，locateBlob 找到已有这份内容的数据服务，storeBlob 把内容发过去，addVersion 给它名字。版本号放在响应头 X-Object-Version 里。
      - en: A request may have a condition (conditionOf). Call checkPrecondition before you store anything, so that a refused client need not send its body. addVersion needs the condition too, because the object may change meanwhile.
        zh: 请求可能带有条件（conditionOf）。保存之前先调用 checkPrecondition，免得客户端白传一遍。addVersion 也需要这个条件，因为对象在此期间可能变了。
    test:
      .:
        - TestChapter/shared/PutThenGet
        - TestChapter/shared/Overwrite
        - TestChapter/shared/BodyCutShort
        - TestChapter/shared/ConditionBeforeBody
        - TestChapter/shared/ConditionAfterBody
        - TestChapter/shared/ConcurrentVersions
        - TestChapter/shared/EqualBodyGoesToHolder
      apiservice/objects: [TestPutStopsAtAnError]
    wrong:
      - name: the version comes first
        replace:
          - "h.storeBlob(w, r, blobHash, holder)"
          - "error(nil)"
          - "10))\n\treturn nil"
          - "10))\n\treturn h.storeBlob(w, r, blobHash, holder)"
      - name: the condition is checked only before the body
        replace: ["version, precondition)", "version, nil)"]
      - name: the error of locateBlob is ignored
        replace: ["holder, err := h.locateBlob(", "holder, _ := h.locateBlob("]

  - title: {en: a deletion is a version, zh: 删除也是一个版本}
    minutes: 10
    write: {apiservice/objects: [handler.delete]}
    read:
      - file: apiservice/objects/condition.go
        names: [condition, handler.addVersion, checkConditions]
        why: {en: how a version is added under a condition, zh: 怎样按条件添加版本}
      - file: apiservice/objects/version.go
        names: [refuseVersion]
        why: {en: a request that must be refused, zh: 必须拒绝的请求}
      - file: common/names/names.go
        names: [FromPath]
        why: {en: the name in a request, zh: 请求里的名字}
    hints:
      - en: Nothing is removed. Add a version that has only the name.
        zh: 什么也不删除，只添加一个只有名字的版本。
      - en: "Pass h.addVersion a condition. It calls checkConditions first, and then returns es.ErrNotFound if the newest version has no hash: the object does not exist, or is deleted already. After a success respond with 204."
        zh: 给 h.addVersion 传一个条件：先调用 checkConditions；最新版本没有散列值，说明对象不存在或者已经删除，就返回 es.ErrNotFound。成功时返回 204。
      - en: DELETE ?version=1 looks as if it removed one version, but would delete the object. refuseVersion refuses it.
        zh: DELETE ?version=1 看起来只删一个版本，实际上会删掉整个对象。用 refuseVersion 拒绝它。
    test:
      .:
        - TestChapter/shared/DeleteObject
        - TestChapter/shared/OldVersions
        - TestChapter/shared/BadQueries
        - TestChapter/shared/ConditionalWrites
      apiservice/objects: [TestDeleteWithoutMetadata]
    wrong:
      - name: a deleted object can be deleted again
        replace: ['newest.Hash == ""', "newest.Version == 0"]
      - name: a version in the query is ignored
        replace: ["refuseVersion(r)", "error(nil)"]
      - name: the status is 200
        replace: ["w.WriteHeader(http.StatusNoContent)", ""]
      - name: If-Match is ignored
        replace: ["checkConditions(r.Header, newest)", "error(nil)"]
