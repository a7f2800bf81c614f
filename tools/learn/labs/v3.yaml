title:
  en: The metadata service
  zh: 元数据服务
labs:
  - title: {en: the newest version, zh: 最新版本}
    minutes: 15
    task:
      - en: Write Latest, which returns the metadata of the newest version of an object. Versions are numbered from 1, without gaps.
        zh: 实现 Latest：返回对象最新版本的元数据。版本号从 1 开始，连续递增。
      - en: It starts with a search, so that old versions cost no requests. It also finds versions that no search has seen yet, however many there are.
        zh: 先搜索一次，这样就不必再读旧版本。刚写入、还搜索不到的版本也要找到，不管有多少个。
      - en: A version that deletes the object counts like any other. Only an object without versions gets ErrNotFound.
        zh: 删除标记也是一个版本，照常返回。对象一个版本都没有时，才返回 ErrNotFound。
      - en: All requests use ctx. If a search or a read fails, Latest returns that error, and does not take it for a missing version.
        zh: 所有请求都要传入 ctx。搜索或读取失败时返回该错误，不能当成版本不存在。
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
    test: {es: [TestLatestOfManyNewVersions, TestLatestAfterErrors, TestLatestIsCanceled]}
    wrong:
      - name: the search is believed
        replace: ["step := int64(1)", "step := int64(0)"]
      - name: the first missing version ends it
        replace: ["step /= 2", "step = 0"]
      - name: version 0 exists
        replace: ["return Metadata{}, ErrNotFound", "return Metadata{}, nil"]
      - name: an error counts as a missing version
        replace: ["errors.Is(err, ErrNotFound)", "err != nil"]
      - name: the reads ignore ctx
        replace: ["c.Version(ctx,", "c.Version(context.Background(),"]
      - name: the search ignores ctx
        replace: ["searchNewest(ctx,", "searchNewest(context.Background(),"]

  - title: {en: the next version number, zh: 下一个版本号}
    minutes: 10
    task:
      - en: Write Add, which stores metadata as the next version of its object, and returns the number.
        zh: 实现 Add：把 metadata 存为对象的下一个版本，并返回版本号。
      - en: Add ignores metadata.Version, and keeps all other fields. The first number that it tries is the one after the newest version, or 1 for a new object.
        zh: 忽略传入的 metadata.Version，其他字段原样保存。从最新版本号加一开始尝试，新对象从 1 开始。
      - en: Concurrent writers all succeed, also through different clients. No number is used twice or skipped.
        zh: 并发写入都要成功，即使来自不同的客户端。版本号不能重复，也不能跳号。
      - en: Add tries again only if another writer has taken the number. It returns any other failure of Latest or Create.
        zh: 只有版本号被别人抢先用掉时才重试。Latest 或 Create 因其他原因失败时，返回该错误。
      - en: All attempts share one context from WithAddTimeout(ctx), and nothing else limits their number. At the deadline, Add returns the 503 that Create returns then.
        zh: 所有尝试共用 WithAddTimeout(ctx) 返回的 context，不另外限制次数。超时后，返回 Create 此时给出的 503。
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
      - name: fields are lost
        replace:
          - "metadata.Version = newest.Version + 1"
          - "metadata = Metadata{Name: metadata.Name, Version: newest.Version + 1, Size: metadata.Size, Hash: metadata.Hash}"

  - title: {en: the blob first, zh: 先存内容}
    minutes: 15
    task:
      - en: Write put, which stores the body as a blob on a data service, and adds a version that refers to it.
        zh: 实现 put：把请求体的内容存到数据服务，并添加一个指向这份内容的版本。
      - en: A version appears only after its blob is stored.
        zh: 内容存好以后，版本才能出现。
      - en: If a data service has the blob already, put still reads the body, and sends it to that one. Nothing has checked that the stored bytes are right.
        zh: 即使某个数据服务已经有这份内容，也要读取请求体并发给它，因为已有的内容没有校验过，不一定正确。
      - en: Each successful PUT gets 200, with the number of its own version in the header X-Object-Version. A failed PUT does not set that header.
        zh: PUT 成功时返回 200，并在响应头 X-Object-Version 里给出本次写入的版本号；失败时不设置这个头。
      - en: If If-Match or If-None-Match does not hold, the request gets 412 before its body is read. It also gets 412 if the condition stops holding at any time before the version is added.
        zh: If-Match 或 If-None-Match 不成立时，不读请求体就返回 412。只要版本还没添加成功，条件一旦不再成立，同样返回 412。
      - en: put stops at the first step that fails, and returns its error. An invalid request gets the error of parsePut before any server is asked.
        zh: 任何一步失败都立即返回该步的错误。请求不合法时，直接返回 parsePut 的错误，不访问其他服务。
    write: {apiservice/objects: [handler.put]}
    read:
      - file: apiservice/objects/put.go
        names: [parsePut, handler.locateBlob, handler.storeBlob]
        why: {en: the steps that store a blob, zh: 保存内容的几个步骤}
      - file: apiservice/objects/condition.go
        names: [condition, conditionOf, handler.addVersion, handler.checkPrecondition]
        why: {en: "how a version is added, with or without a condition", zh: 怎样添加版本，带条件或者不带}
    hints:
      - en: parsePut says what the client wants, locateBlob finds a data service that has the blob, storeBlob sends it there, and addVersion gives it a name.
        zh: parsePut 读出客户端的要求，locateBlob 找到已有这份内容的数据服务，storeBlob 把内容发过去，addVersion 给它名字。
      - en: A request may have a condition (conditionOf). Call checkPrecondition before you store anything, so that a refused client need not send its body. addVersion needs the condition too, because the object may change meanwhile.
        zh: 请求可能带有条件（conditionOf）。保存之前先调用 checkPrecondition，免得客户端白传一遍。addVersion 也需要这个条件，因为对象在此期间可能变了。
    test:
      .:
        - TestChapter/shared/PutThenGet
        - TestChapter/shared/Overwrite
        - TestChapter/shared/BodyCutShort
        - TestChapter/shared/ConditionBeforeBody
        - TestChapter/shared/ConditionAfterBody
        - TestChapter/PutLosesRace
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
      - name: the body is not read if a data service has the hash
        replace: ["if err := h.storeBlob(", "if holder != \"\" {\n} else if err := h.storeBlob("]
      - name: the condition is checked only before addVersion
        replace:
          - "number, err :="
          - "if _, err := h.checkPrecondition(r.Context(), version.Name, precondition); err != nil { return err }\nnumber, err :="
          - "version, precondition)"
          - "version, nil)"

  - title: {en: a deletion is a version, zh: 删除也是一个版本}
    minutes: 10
    task:
      - en: Write delete, which marks an object as deleted by adding a version without a hash.
        zh: 实现 delete：添加一个没有散列值的版本，作为对象的删除标记。
      - en: It responds with 204 after the version is added. Older versions can still be read by their numbers.
        zh: 版本添加成功后才返回 204。旧版本仍然可以按版本号读取。
      - en: An invalid name, a malformed query and a query with version each get 400.
        zh: 名字不合法、查询串格式错误或者带有 version 参数，都返回 400。
      - en: If If-Match or If-None-Match does not hold, the status is 412, even for a missing object. Otherwise an object that never existed or is already deleted gets 404.
        zh: If-Match 或 If-None-Match 不成立时返回 412，即使对象不存在。除此之外，对象从未存在或者已经删除时返回 404。
      - en: If another writer adds a version between these checks and the deletion, the checks apply to that version. So of two concurrent DELETEs, only one gets 204.
        zh: 如果检查之后、删除之前，别的写入方抢先添加了版本，就要按那个版本重新检查。所以两个并发的 DELETE 只有一个返回 204。
      - en: A refused request adds no version. If Elasticsearch fails, delete returns that error.
        zh: 被拒绝的请求不能添加版本。Elasticsearch 出错时返回该错误。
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
      - en: names.FromPath(r.URL.EscapedPath()) returns the name. The new version needs no other field.
        zh: 用 names.FromPath(r.URL.EscapedPath()) 取得名字，新版本只需要填这一个字段。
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
        - TestChapter/DeleteLosesRace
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
      - name: the condition is checked only before addVersion
        replace:
          - "marker :="
          - "if _, err := h.checkPrecondition(r.Context(), name, canDelete); err != nil { return err }\nmarker :="
          - "marker, canDelete)"
          - "marker, nil)"
      - name: only the headers are checked again
        replace:
          - "marker :="
          - "if _, err := h.checkPrecondition(r.Context(), name, canDelete); err != nil { return err }\nmarker :="
          - "marker, canDelete)"
          - "marker, conditionOf(r.Header))"
      - name: the name is decoded twice
        replace: ["r.URL.EscapedPath()", "r.URL.Path"]
