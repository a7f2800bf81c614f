title:
  en: An object is a name and bytes
  zh: 对象就是名字加字节
common: files
labs:
  - title: {en: the durable file, zh: 落盘}
    minutes: 10
    write: {files: [Temp.commitTo, SyncDir]}
    read:
      - file: files/files.go
        names: [package, Dir, Temp, Dir.Create, Dir.createWithoutSpaceCheck, Temp.Commit, Temp.abortCommit]
        why: {en: "where a temporary file comes from, and who commits it", zh: 临时文件从哪里来，由谁提交}
    hints:
      - en: os.Rename is atomic, so a reader sees the old file or the new one. But after a power cut the rename may be on disk and the bytes not.
        zh: os.Rename 是原子的，读到的不是旧文件就是新文件。但是断电以后，可能改名已经落盘，内容却没有。
      - en: "In this order: sync the file, close it, rename it to path, and call SyncDir for the directory of path. Its old name is t.file.Name(). Close it in any case. If one of the first three steps fails, call abortCommit: it removes the temporary file and wraps the error, because callers look at the cause."
        zh: 依次是：同步文件，关闭文件，改名为 path，再对 path 所在的目录调用 SyncDir。临时文件的名字是 t.file.Name()。无论成败都要关闭文件。前三步有一步失败，就调用 abortCommit：它会删除临时文件并包装错误，让调用者能看到原因。
      - en: A directory is synced like a file. os.Open it, call Sync, close it.
        zh: 目录和文件一样同步：用 os.Open 打开，调用 Sync，然后关闭。
    test:
      files: [TestCommitSyncsFirst, TestSyncDir, TestCommitSyncsDirectoryLast, TestCommitCloses, TestRenameThatFails, TestSyncDirCloses]
    wrong:
      - name: no fsync of the directory
        replace: ["return SyncDir(filepath.Dir(path))", "return nil"]
      - name: fsync of the directory before the rename
        replace:
          - "if err := os.Rename("
          - "if err := SyncDir(filepath.Dir(path)); err != nil { return t.abortCommit(path, err) }\nif err := os.Rename("
          - "return SyncDir(filepath.Dir(path))"
          - "return nil"
      - name: no fsync of the file
        replace: ["t.file.Sync()", "error(nil)"]
      - name: the directory is only opened
        replace: ["dir.Sync()", "error(nil)"]
      - name: the temporary file stays after an error
        replace: ["path); err != nil {\n\t\treturn t.abortCommit(path, err)", "path); err != nil {\n\t\treturn err"]
      - name: the directory stays open
        replace: ["dir.Close()", "error(nil)"]

  - title: {en: all or nothing, zh: 要么全部，要么没有}
    minutes: 5
    write: {files: [Dir.Save]}
    read:
      - file: files/files.go
        names: [Temp, Dir.Create, Temp.Append, Temp.Commit, Temp.Drop]
        why: {en: the life of a temporary file, zh: 临时文件的一生}
    hints:
      - en: Do not write to the object's own file. Create returns a temporary one, which nobody can see.
        zh: 不要直接写对象自己的文件。Create 返回一个临时文件，别人看不到它。
      - en: Append copies the body. If that fails, Drop the temporary file and return the error. Otherwise Commit it.
        zh: 用 Append 写入内容。失败了就用 Drop 丢弃临时文件，并返回错误；否则用 Commit 提交。
    test:
      files:
        - TestSaveThenOpen
        - TestBodyThatFails
        - TestBodyThatEndsTooEarly
        - TestCommitThatFails
        - TestNothingIsVisibleBeforeTheEnd
        - TestNoSpace
        - TestSaveStreams
    wrong:
      - name: half a body is committed
        replace: ["temp.Drop()", "temp.Commit(name)"]
      - name: half a body stays in temp
        replace: ["temp.Drop()", "error(nil)"]
      - name: the size is ignored
        replace: ["d.Create(size)", "d.Create(-1)"]
      - name: the body is read into memory
        replace: ["if _, err := temp.Append(body)", "all, err := io.ReadAll(body)\nif err == nil { _, err = temp.Append(bytes.NewReader(all)) }\nif err := err"]

  - title: {en: PUT, zh: PUT}
    minutes: 10
    write: {objects: [put]}
    read:
      - file: objects/handler.go
        names: [package, Handler, fileOf]
        why: {en: "who calls put, and the name of the file", zh: 谁调用 put，文件叫什么}
      - file: common/httpd/body.go
        names: [Body, NewBody, NoPartialPut]
        why: {en: "the body of a request, and what to refuse", zh: 请求体怎么读，什么请求要拒绝}
    hints:
      - en: fileOf returns the name of the file for a request. Save, from lab 2, does the rest. Its size is r.ContentLength.
        zh: fileOf 返回请求对应的文件名，剩下的交给实验 2 的 Save，大小是 r.ContentLength。
      - en: "Read from httpd.NewBody, not from r.Body: it gives up on a client that stalls. An error that you return becomes the response; without one the client gets 200."
        zh: 要从 httpd.NewBody 读，不要直接读 r.Body：客户端长时间不发数据时它会放弃。返回的错误会变成响应；没有错误时客户端得到 200。
      - en: httpd.NoPartialPut refuses a request that sends a part of an object. Call it before you take the body.
        zh: httpd.NoPartialPut 拒绝只上传一部分的请求，要在读取请求体之前调用。
    test:
      .: [TestChapter/shared/FileOnDisk, TestChapter/shared/RefusedPutKeepsFile, TestChapter/FsyncBeforeAnswer]
      objects: [TestPutErrors, TestPutStreams]
    wrong:
      - name: a partial request is accepted
        replace: ["httpd.NoPartialPut(r)", "error(nil)"]
      - name: the body is read without a timeout
        replace: ["httpd.NewBody(w, r)", "r.Body"]
      - name: the error of Save is ignored
        replace:
          - "return dir.Save(fileName, body, r.ContentLength)"
          - "_ = dir.Save(fileName, body, r.ContentLength); return nil"

  - title: {en: GET, zh: GET}
    minutes: 10
    write: {objects: [get]}
    read:
      - file: files/files.go
        names: [Dir.Open]
        why: {en: "the file of an object, and its size", zh: 对象的文件和大小}
      - file: common/httpd/error.go
        names: [Errorf]
        why: {en: an error that becomes a response, zh: 会变成响应的错误}
      - file: common/httpd/body.go
        names: [Send]
        why: {en: how to send a body, zh: 怎样发送响应体}
    hints:
      - en: "fileOf names the file, as in lab 3. Dir.Open returns it and its size. If its error is fs.ErrNotExist, there is no such object: return a 404, with httpd.Errorf. Return any other error as it is."
        zh: 和实验 3 一样，用 fileOf 得到文件名。Dir.Open 返回文件和它的大小。错误是 fs.ErrNotExist 说明对象不存在，用 httpd.Errorf 返回 404。其他错误原样返回。
      - en: Send Content-Type (application/octet-stream) and Content-Length first, so that a client notices if bytes are missing. HEAD ends there; for GET, httpd.Send streams the file.
        zh: 先设置 Content-Type（application/octet-stream）和 Content-Length，这样客户端能发现数据不完整。HEAD 到此为止；GET 再用 httpd.Send 发送文件。
    test:
      .: [TestChapter/shared/PutThenGet, TestChapter/shared/Head, TestChapter/shared/UnknownObject]
      objects: [TestGetErrors, TestGetStreams, TestGetCloses]
    wrong:
      - name: no Content-Length
        replace: ['w.Header().Set("Content-Length", strconv.FormatInt(size, 10))', ""]
      - name: a missing object is an internal error
        replace: ['httpd.Errorf(http.StatusNotFound, "there is no such object")', "err"]
      - name: HEAD does not look at the disk
        replace:
          - "file, size, err := dir.Open(fileName)"
          - "if r.Method == http.MethodHead { return nil }; file, size, err := dir.Open(fileName)"
      - name: every error is a 404
        replace: ["errors.Is(err, fs.ErrNotExist)", "err != nil"]
      - name: the file stays open
        replace: ["defer file.Close()", ""]
