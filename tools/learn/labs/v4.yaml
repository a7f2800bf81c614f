title:
  en: Verification and deduplication
  zh: 数据校验与去重
common: hash
labs:
  - title: {en: hold back the last bytes, zh: 扣住最后几个字节}
    minutes: 15
    task:
      - en: Write Read, which passes on the bytes of r.from and verifies their hash.
        zh: 实现 Read：把 r.from 的字节交给调用者，同时校验散列值。
      - en: It streams, and never takes more than the announced size from the source. The source may return few bytes at a time, or its last bytes together with io.EOF. An empty p is not the end.
        zh: 要边读边返回，从数据源读取的字节总数不能超过声明的大小。数据源可能每次只给几个字节，也可能把最后的字节和 io.EOF 一起返回。p 为空不代表结束。
      - en: If the hash is right, the caller gets all bytes and an io.EOF that is not wrapped.
        zh: 散列值正确时，调用者得到全部字节，以及未经包装的 io.EOF。
      - en: If it is wrong, the error wraps ErrMismatch, and the caller never gets the last byte. Empty content is checked too, by the first Read.
        zh: 散列值不对时，错误要包装 ErrMismatch，而且调用者不能拿到最后一个字节。空内容也要校验，第一次 Read 就给出结果。
      - en: If the source ends early, the error wraps io.ErrUnexpectedEOF. Other errors of the source are passed on.
        zh: 数据源提前结束时，错误要包装 io.ErrUnexpectedEOF。数据源的其他错误照常返回。
      - en: The error is kept in r.err. After an error or io.EOF, each further Read returns it again, with 0 bytes.
        zh: 错误要记在 r.err 里。出错或者读到 io.EOF 以后，每次 Read 都返回 0 个字节和同一个错误。
    write: {hash: [Reader.Read]}
    read:
      - file: hash/reader.go
        names: [Reader, NewReader, Reader.checkHash, Check, Reader.Err]
        why: {en: "the state of a reader, and the check at the end", zh: 读取器的状态，以及最后的核对}
    hints:
      - en: Pass on what r.from returns and add it to r.sum. Only the Read that returns the last byte is special.
        zh: 把 r.from 读到的字节传下去，同时加进 r.sum。只有返回最后一个字节的那次 Read 不一样。
      - en: When r.left reaches 0, call checkHash before you return anything. If the hash is wrong, return 0 bytes and the error. A caller that expects all bytes then notices that some are missing.
        zh: r.left 变成 0 时，先调用 checkHash 再返回。散列值不对就返回 0 个字节和错误，等着收全部字节的一方就会发现少了。
      - en: Shorten p to at most r.left bytes before you read. Afterwards look at r.left first, and only then at the error of the source.
        zh: 读之前先把 p 截到最多 r.left 个字节。读完先看 r.left，再看数据源返回的错误。
    test:
      hash:
        - TestReader
        - TestReaderHoldsBackTheLastBytesOfWrongContent
        - TestReaderOfWrongLength
        - TestReaderErr
        - TestReaderOfAnySource
        - TestReaderOfNothing
        - TestReaderStaysFailed
        - TestReaderStreams
    wrong:
      - name: the last bytes come with the error
        replace: ["return 0, r.err\n\t}\n\treturn n", "return n, r.err\n\t}\n\treturn n"]
      - name: an early end counts as the end
        replace: ['fmt.Errorf("%d bytes are missing: %w", r.left, io.ErrUnexpectedEOF)', "err"]
      - name: empty content is not checked
        replace: ["r.err = r.checkHash()\n\t\treturn", "r.err = io.EOF\n\t\treturn"]
      - name: it reads beyond the size
        replace: ["min(int64(len(p)), r.left)", "len(p)"]
      - name: it goes on after an error
        replace: ["if r.err != nil {\n\t\treturn 0, r.err\n\t}\n\tif r.left", "if r.left"]

  - title: {en: where equal content meets, zh: 相同内容在哪里相遇}
    minutes: 5
    task:
      - en: Write Order, which ranks the data services for a blob by rendezvous hashing.
        zh: 实现 Order：用会合散列（rendezvous hashing）为一份内容排出数据服务的先后顺序。
      - en: The result has each address once, the one with the highest weight(hexHash, address) first. All bytes of the weight count.
        zh: 每个地址在结果里出现一次，按 weight(hexHash, address) 从高到低排列。比较时要用权重的全部字节。
      - en: The order of the input does not matter, blobs spread evenly, and the others keep their order when a data service leaves.
        zh: 结果与输入的顺序无关，内容分布均匀；去掉一个数据服务，其余服务的相对顺序不变。
      - en: The slice addresses stays unchanged.
        zh: 不能修改切片 addresses。
    write: {apiservice/placement: [Order]}
    read:
      - file: apiservice/placement/placement.go
        names: [weight]
        why: {en: a number for each pair of blob and data service, zh: 每一对内容和数据服务都有一个权重}
      - file: apiservice/objects/put.go
        names: [handler.beginUpload]
        why: {en: what the order is for, zh: 这个顺序用来做什么}
    hints:
      - en: hash(blob) mod n does not work. When a data service comes or goes, almost every blob would belong elsewhere.
        zh: hash(blob) mod n 不行：多一个或少一个数据服务，几乎所有内容都会换位置。
      - en: Sort a copy of the addresses with slices.SortFunc. bytes.Compare compares two weights.
        zh: 把地址复制一份，用 slices.SortFunc 排序，用 bytes.Compare 比较权重。
    test:
      apiservice/placement: [TestOrderDoesNotDependOnTheListsOrder, TestOrderOfTheOthersStays, TestContentSpreads, TestHighestWeightFirst]
    wrong:
      - name: hash mod n
        replace:
          - "return order"
          - "sorted := slices.Sorted(slices.Values(addresses))\nfirst := int(weight(hexHash, \"\")[0]) % len(sorted)\nreturn slices.Concat(sorted[first:], sorted[:first])"
      - name: the weight does not depend on the blob
        replace: ["weight(hexHash, b), weight(hexHash, a)", 'weight("", b), weight("", a)']
      - name: the caller's slice is sorted
        replace: ["slices.Clone(addresses)", "addresses"]

  - title: {en: store it once, zh: 只存一份}
    minutes: 20
    task:
      - en: Write Commit, which stores temp as name unless an intact file is there already, and verify, which checks that a stored file has the hash that it is named after.
        zh: 实现 Commit 和 verify。Commit 把 temp 存为 name，已有完好的文件就不再存；verify 检查已存文件的散列值是否与文件名一致。
      - en: verify streams the file, changes nothing, and always closes it. It returns hash.ErrMismatch for a corrupt file, and passes on the errors of hash.ParseHex and s.dir.Open.
        zh: verify 流式读取文件，不做任何修改，最后一定关闭文件。文件损坏时返回 hash.ErrMismatch；hash.ParseHex 和 s.dir.Open 的错误照常返回。
      - en: If the old file is intact, Commit keeps it, drops temp, and returns s.dir.Failure(), which is nil while the disk works.
        zh: 旧文件完好时，Commit 保留它，丢弃 temp，并返回 s.dir.Failure()（磁盘正常时是 nil）。
      - en: If verify fails and httpd.IsUnavailable(err), the old file may be intact. Commit keeps it, drops temp, and returns that error.
        zh: verify 出错且 httpd.IsUnavailable(err) 为真时，旧文件可能没坏：保留它，丢弃 temp，并返回该错误。
      - en: After any other error of verify, the old file goes to quarantine/, and temp replaces it.
        zh: verify 返回其他错误时，把旧文件移到 quarantine/，用 temp 替换它。
      - en: Only a file that Commit has stored is added to the index and counted in s.counts.Written. If a new blob cannot be stored, Commit returns the error and leaves no file.
        zh: 真正存入了文件，才把它加进索引，并计入 s.counts.Written。新内容保存失败时返回错误，不能留下文件。
      - en: Commits of one name may run concurrently. Each holds s.lock(name) from before it looks for the old file until it returns.
        zh: 同名的 Commit 可能并发执行。从查找旧文件之前到返回为止，都要持有 s.lock(name)。
    write: {dataservice/store: [Store.Commit, Store.verify]}
    read:
      - file: dataservice/store/store.go
        names: [Store, Store.isIndexed, Store.addToIndex, Store.lock]
        why: {en: the index and the locks, zh: 索引和锁}
      - file: common/files/files.go
        names: [Temp.Commit, Temp.Drop, Dir.Open]
        why: {en: what chapter 1 can do with a file, zh: 第 1 章对文件的操作}
      - file: common/files/quarantine.go
        names: [Temp.Replace]
        why: {en: a commit that quarantines the old file, zh: 提交新文件，同时隔离旧文件}
    hints:
      - en: A file's name is the hash of its content, and hash.ParseHex(name) returns that hash or an error. So verify opens the file (s.dir.Open) and reads it to the end through the Reader of lab 1.
        zh: 文件名就是内容的散列值，hash.ParseHex(name) 返回这个散列值或者错误。所以 verify 只要打开文件（s.dir.Open），通过实验 1 的 Reader 读到结尾。
      - en: s.isIndexed says whether there is an old file. temp ends with Drop if the old file stays, with Replace if it is damaged, and with CommitOrUndo if there is none. That is a Commit that leaves no file if it fails.
        zh: 有没有旧文件，看 s.isIndexed。保留旧文件时调用 temp 的 Drop；旧文件坏了用 Replace；没有旧文件用 CommitOrUndo，它和 Commit 一样，只是失败时不留下文件。
    test:
      dataservice/store:
        - TestIntactContentStays
        - TestDamagedContentIsReplaced
        - TestDoubtReplacesNothing
        - TestCommitCounts
        - TestFailedCommitIsReported
        - TestFailedDiskConfirmsNothing
        - TestCommitWaitsForLock
        - TestConcurrentCommits
        - TestVerify
    wrong:
      - name: any error counts as damage
        replace: [" || httpd.IsUnavailable(err)", ""]
      - name: a file that exists counts as intact
        replace: ["s.verify(name)", "error(nil)"]
      - name: verify does not compare the hash
        replace: ["wantHash, err :=", "_, err :=", "hash.NewReader(file, wantHash, size)", "io.LimitReader(file, size)"]
      - name: the corrupt file is not quarantined
        replace: ["commit = temp.Replace", ""]
      - name: the index is not updated
        replace: ["s.addToIndex(name)", ""]
      - name: a failed commit is counted
        replace: ["if err := commit(name); err != nil {", "if err := commit(name); err != nil { s.counts.Written.Inc();"]
      - name: no lock
        replace: ["unlock := s.lock(name)\n\tdefer unlock()", ""]
      - name: verify leaves the file open
        replace: ["defer file.Close()", ""]

  - title: {en: two phases, zh: 两个阶段}
    minutes: 15
    task:
      - en: Write the data service's side of an upload. patch appends a body to the temporary file, and commit hands that file to the store under upload.name.
        zh: 实现上传在数据服务一侧的两个阶段：patch 把请求体追加到临时文件，commit 把这个文件以 upload.name 为名交给 store。
      - en: An upload may have several PATCHes, and may be empty. Its blob is visible only after the commit. A PATCH or commit that succeeds gets 200.
        zh: 一次上传可以有多个 PATCH，内容也可以为空。提交以后，内容才可见。PATCH 和提交成功时都返回 200。
      - en: patch streams the body. It has a timeout, but allows pauses of more than a minute.
        zh: patch 流式写入请求体。读取要有超时，但必须允许超过一分钟的停顿。
      - en: A PATCH gets 400 if its body breaks off, or if the total exceeds upload.size, also without a Content-Length. A commit gets 400 if bytes are missing.
        zh: 请求体中断，或者累计字节数超过 upload.size 时，PATCH 返回 400，没有 Content-Length 的请求也一样。字节数不够时，commit 返回 400。
      - en: A failed PATCH and any commit end the upload. It is no longer in the list, and no file is left in temp/.
        zh: PATCH 失败或者执行过 commit，上传就结束了：它不再留在列表里，temp/ 里也不留文件。
      - en: The errors of takeRequested (404 for an unknown upload) and of us.store.Commit are returned.
        zh: takeRequested 的错误（上传不存在时是 404）和 us.store.Commit 的错误都要返回。
    write: {dataservice/temp: [Uploads.patch, Uploads.commit]}
    read:
      - file: dataservice/temp/temp.go
        names: [package, lifetime, Uploads, upload, Uploads.release]
        why: {en: "the protocol, and the state of an upload", zh: 协议，以及一次上传的状态}
      - file: dataservice/temp/handler.go
        names: [Uploads.takeRequested, Uploads.delete]
        why: {en: a handler to learn from, zh: 一个可以参考的处理函数}
      - file: common/httpd/body.go
        names: [NewBody, NewBodyWithin]
        why: {en: two timeouts for a body, zh: 请求体的两种超时}
    hints:
      - en: takeRequested removes the upload from the list, so no other request can use it. patch appends the body (upload.file.Append) and puts the upload back with us.release. commit hands the file to us.store.Commit.
        zh: takeRequested 把上传从列表里取出来，别的请求就用不了它。patch 追加内容（upload.file.Append），再用 us.release 放回去。commit 把文件交给 us.store.Commit。
      - en: Add up the bytes received in upload.written. httpd.Errorf makes the 400, and upload.file.Drop removes the file.
        zh: 把收到的字节数累加到 upload.written。用 httpd.Errorf 生成 400，用 upload.file.Drop 删除文件。
      - en: The API service passes bytes on as its own client sends them, so it may pause for a long time. Wait as long as an unused upload lives.
        zh: 接口服务收到客户端的数据才转发，中间可能停很久。闲置的上传能保留多久，就等多久。
    test:
      .: [TestChapter/shared/UploadInTwoPhases]
      dataservice/temp: [TestPatchWaitsLong, TestBadPatchDrops, TestCommitEndsUpload, TestPatchStreams]
    wrong:
      - name: a timeout of 15 seconds
        replace: ["httpd.NewBodyWithin(w, r, lifetime)", "httpd.NewBody(w, r)"]
      - name: an incomplete upload is committed
        replace: ["upload.written != upload.size", "upload.written > upload.size"]
      - name: only the last PATCH counts
        replace: ["upload.written += n", "upload.written = n"]
      - name: the file stays after a bad PATCH
        replace:
          - "errors.Join(err, upload.file.Drop())\n\t}\n\tupload.written"
          - "err\n\t}\n\tupload.written"
          - "errors.Join(err, upload.file.Drop())\n\t}\n\tus.release"
          - "err\n\t}\n\tus.release"

  - title: {en: "verify, then commit", zh: 先校验，再提交}
    minutes: 20
    task:
      - en: Write storeBlob, which verifies the body of a PUT and stores it once, and sendAndCommit, which completes an upload that has begun. holder is a data service that has the blob, or "".
        zh: 实现 storeBlob 和 sendAndCommit：前者校验 PUT 的请求体，相同内容只存一份；后者完成一次已经开始的上传。holder 是已有这份内容的数据服务，没有就是 ""。
      - en: The body is streamed, with a timeout. If it does not have blobHash, the request gets 400 and nothing is stored. That holds for an empty body too.
        zh: 请求体要流式处理，读取要有超时。散列值不等于 blobHash 时返回 400，什么也不保存，空的请求体也不例外。
      - en: If holder confirms that its copy is intact, storeBlob uploads nothing. It still reads and verifies the whole body, because knowing a hash must not be enough to get an object.
        zh: holder 确认自己的文件完好时，storeBlob 不再上传，但仍要读完并校验请求体，否则只知道散列值就能拿到别人的对象。
      - en: Without a holder, or after any error of that check, it uploads the body. It returns the error of beginUpload.
        zh: 没有 holder，或者确认时出了任何错误，都要上传请求体。beginUpload 出错时返回该错误。
      - en: sendAndCommit commits only after the whole body is sent, and returns the error of the commit.
        zh: 请求体全部发送成功，sendAndCommit 才提交；提交失败时返回错误。
      - en: If sending fails or ctx is done, it drops the upload and fails. An error of the body takes precedence over that of the data service.
        zh: 发送失败或者 ctx 已经结束时，丢弃上传并返回错误。请求体本身有错时优先返回它，而不是数据服务的错误。
    write: {apiservice/objects: [handler.storeBlob, sendAndCommit]}
    read:
      - file: apiservice/objects/put.go
        names: [handler.put, handler.beginUpload]
        why: {en: "who calls storeBlob, and how an upload begins", zh: 谁调用 storeBlob，上传怎样开始}
      - file: apiservice/objectstream/upload.go
        names: [Upload.Send, Upload.Commit, Upload.Drop]
        why: {en: "the two phases, seen from the API service", zh: 从接口服务看这两个阶段}
      - file: apiservice/objectstream/objectstream.go
        names: [Client.Check]
        why: {en: a data service verifies its file, zh: 让数据服务核对它的文件}
    hints:
      - en: "The Reader of lab 1 does the checking: wrap httpd.NewBody in it, with the size r.ContentLength. Its error for a wrong hash becomes a 400 by itself. sendAndCommit calls Send, and Commit only if Send had no error; otherwise Drop."
        zh: 校验交给实验 1 的 Reader：用它包住 httpd.NewBody，大小是 r.ContentLength。散列值不对时，它的错误会自动变成 400。sendAndCommit 先调用 Send，没有错误才 Commit，否则 Drop。
      - en: Ask the holder with h.dataClient.Check, with blobHash.Hex() as the name. To verify the body without storing it, copy it to io.Discard.
        zh: 用 h.dataClient.Check 询问 holder，名字是 blobHash.Hex()。只校验、不保存时，把请求体复制到 io.Discard 即可。
      - en: body.Err tells whether it was the client's fault. If so, return that error alone. Joined with the error of Send, it would no longer be a 400.
        zh: body.Err 能看出是不是客户端的错。如果是，就只返回这个错误；和 Send 的错误合并后，状态码就不是 400 了。
    test:
      .:
        - TestChapter/shared/WrongBody
        - TestChapter/shared/WrongBodyOfStoredContent
        - TestChapter/shared/StoredContentMustBeSentAgain
        - TestChapter/shared/EqualContentIsStoredOnce
        - TestChapter/shared/PutRepairsCorruptFile
      apiservice/objects: [TestSend, TestStoreOfKnownBlob]
    wrong:
      - name: a copy that exists is never checked
        replace: ["h.dataClient.Check(r.Context(), holder, blobHash.Hex(), r.ContentLength)", "error(nil)"]
      - name: the body of a stored blob is not verified
        replace: ["io.Copy(io.Discard, body)", "io.Copy(io.Discard, r.Body)"]
      - name: the client's fault is reported as the data service's
        replace: ["return body.Err()", "return err"]
      - name: a failed upload is not dropped
        replace: ["upload.Drop(ctx)", ""]
