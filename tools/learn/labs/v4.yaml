title:
  en: Verify before storing, and store equal content once
  zh: 先校验再保存，相同内容只存一份
common: hash
labs:
  - title: {en: hold back the last bytes, zh: 扣住最后几个字节}
    minutes: 15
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
      - en: Never read beyond r.left bytes. A body that ends earlier is io.ErrUnexpectedEOF. Keep the error in r.err and return it from then on.
        zh: 最多读 r.left 个字节。提前结束是 io.ErrUnexpectedEOF。把错误记在 r.err 里，以后每次都返回它。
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
      - en: The weight of an address depends only on the blob and on that address. Sort a copy of the addresses by it, the highest first (bytes.Compare).
        zh: 一个地址的权重只取决于内容和这个地址。把地址复制一份，按权重从高到低排序（bytes.Compare）。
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
      - en: If the store has the blob and it is intact, Drop the new file and return s.dir.Failure(), which is nil while the disk works. If it is damaged, use Replace. If there is none, use CommitOrUndo, a Commit that leaves no file if it fails. Then count the new file in s.counts.Written, and add the name to the index.
        zh: 已经有完好的内容，就用 Drop 丢弃新文件，并返回 s.dir.Failure()，磁盘正常时它是 nil。已有的坏了就用 Replace；没有就用 CommitOrUndo，它和 Commit 一样，只是失败时不留下文件。最后在 s.counts.Written 里给新文件计数，再把名字加进索引。
      - en: Two uploads of the same blob may end at the same moment. Hold s.lock(name) to the end, so that one waits for the other.
        zh: 同一内容的两个上传可能同时结束。全程持有 s.lock(name)，让其中一个等另一个。
      - en: An error of verify does not always mean damage. If httpd.IsUnavailable(err), the process may just be out of file descriptors. Then keep the old file, Drop the new one, and return the error.
        zh: verify 出错不一定是文件坏了。如果 httpd.IsUnavailable(err)，可能只是进程的文件描述符用完了。这时保留旧文件，用 Drop 丢弃新文件，并返回错误。
    test:
      dataservice/store:
        - TestIntactContentStays
        - TestDamagedContentIsReplaced
        - TestDoubtReplacesNothing
        - TestCommitCounts
        - TestCommitThatFails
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
      - name: no lock
        replace: ["unlock := s.lock(name)\n\tdefer unlock()", ""]
      - name: verify leaves the file open
        replace: ["defer file.Close()", ""]

  - title: {en: two phases, zh: 两个阶段}
    minutes: 15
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
      - en: Compare the bytes received (upload.written) with those announced (upload.size). patch checks for too many, commit for any difference. That is a 400 (httpd.Errorf). After such an error, or if the body breaks off, Drop the file.
        zh: 比较收到的字节数（upload.written）和声明的字节数（upload.size）：patch 检查是否太多，commit 检查是否相等，不对就返回 400（httpd.Errorf）。出了这种错，或者请求体中断，都要用 Drop 丢弃文件。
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
      - en: 'holder is a data service that has the blob, or "". Its file may be corrupt, so ask it: h.dataClient.Check, with blobHash.Hex() as the name. If the file is intact, send nothing, but read the body to its end anyway. A client that knows only the hash must not get the object. After any error of Check, upload the body.'
        zh: holder 是已有这份内容的数据服务，没有就是 ""。它的文件可能坏了，所以要先问一下：h.dataClient.Check，名字是 blobHash.Hex()。文件完好就什么也不用发，但是仍然要把请求体读完，否则只知道散列值的人也能得到别人的内容。Check 不管出什么错，都要重新上传。
      - en: body.Err tells whether it was the client's fault. Return that error first.
        zh: body.Err 说明是不是客户端的错。是的话，先返回它。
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
