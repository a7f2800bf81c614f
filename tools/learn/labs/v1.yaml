title:
  en: Object storage on one machine
  zh: 单机对象存储
common: files
labs:
  - title: {en: the durable file, zh: 落盘}
    minutes: 10
    task:
      - en: Write commitTo, which turns a temporary file into the file at path, and SyncDir, which makes the names in a directory durable.
        zh: 实现 commitTo 和 SyncDir：前者把临时文件变成 path 处的正式文件，后者让目录里的文件名落盘。
      - en: The content is on disk (fsync) before the file is renamed. After the rename, commitTo calls SyncDir, so that the new name is on disk before it returns nil.
        zh: 内容先落盘（fsync），文件才能改名。改名以后调用 SyncDir，等新名字也落盘，commitTo 才能返回 nil。
      - en: commitTo closes the file, also after an error.
        zh: 无论成败，commitTo 都要关闭文件。
      - en: If the rename or an earlier step fails, the temporary file is removed, and an old file at path stays as it was. After the rename, the new file stays even if an error follows.
        zh: 改名或者之前的步骤失败时，要删除临时文件，path 处原有的文件保持不变。改名成功以后，即使再出错也保留新文件。
      - en: SyncDir fails if path cannot be opened or synced. It leaves nothing open.
        zh: path 打不开或者同步失败时，SyncDir 返回错误。打开的目录要关闭。
      - en: Both functions return each error as it is, or wrapped with %w.
        zh: 两个函数遇到的错误都要原样返回，或者用 %w 包装后返回。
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
      files:
        - TestCommitSyncsFirst
        - TestSyncDir
        - TestCommitSyncsDirectoryLast
        - TestCommitCloses
        - TestRenameThatFails
        - TestErrorAfterRename
        - TestSyncDirCloses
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
      - name: the new file is removed after a late error
        replace:
          - "return SyncDir(filepath.Dir(path))"
          - "err := SyncDir(filepath.Dir(path))\nif err != nil { os.Remove(path) }\nreturn err"
      - name: the error of Sync is not wrapped
        replace: ["closeErr); err != nil {", "closeErr); err != nil {\nerr = fmt.Errorf(\"sync: %v\", err)"]
      - name: the directory stays open after an error
        replace: ["dir.Sync()", "dir.Sync()\nif syncErr != nil { return syncErr }"]

  - title: {en: all or nothing, zh: 要么全部，要么没有}
    minutes: 5
    task:
      - en: Write Save, which stores body durably in the file called name, and replaces an old file of that name.
        zh: 实现 Save：把 body 存成名为 name 的文件并落盘，同名的旧文件会被替换。
      - en: size is the expected number of bytes, or -1 if it is unknown. If they do not fit on the disk, the error wraps syscall.ENOSPC, as that of Create does.
        zh: size 是预计的字节数，-1 表示未知。磁盘放不下时，返回的错误要包装 syscall.ENOSPC（Create 的错误就是这样）。
      - en: Save streams the body to a file in temp/, up to io.EOF. Nothing appears in objects/ until then.
        zh: body 要流式写入 temp/ 下的一个文件，一直读到 io.EOF。在此之前，objects/ 里不能出现新文件。
      - en: Any other error of the body is a failure, even io.ErrUnexpectedEOF or a wrapped io.EOF. Save then returns or wraps that error, and the old file stays as it was.
        zh: body 的其他错误都算失败，包括 io.ErrUnexpectedEOF 和包装过的 io.EOF。这时返回该错误（可以包装），旧文件保持不变。
      - en: Save fails if the commit fails. It never leaves a file in temp/.
        zh: 提交失败时也要返回错误。无论成败，temp/ 里都不能留下文件。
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
    task:
      - en: Write put, which stores the body of a request in the file that fileOf names.
        zh: 实现 put：把请求体存进文件，文件名由 fileOf 给出。
      - en: put returns nil only when the file is durable. The status is then 200, also for a new object.
        zh: 文件落盘以后，put 才能返回 nil。这时状态码是 200，新建的对象也一样。
      - en: It streams the body to disk, with a timeout for a client that stalls.
        zh: 请求体要流式写盘，不能整个读进内存。读取要有超时，以防客户端卡住。
      - en: An invalid name, a Content-Range header and a body that breaks off each get 400. The old object stays as it was.
        zh: 名字不合法、请求带有 Content-Range 头、请求体中断，都返回 400，原有的对象保持不变。
      - en: A Content-Length that does not fit on the disk gets 507.
        zh: Content-Length 超过磁盘的可用空间时，返回 507。
    write: {objects: [put]}
    read:
      - file: objects/handler.go
        names: [package, Handler, fileOf]
        why: {en: "who calls put, and the name of the file", zh: 谁调用 put，文件叫什么}
      - file: common/httpd/body.go
        names: [Body, NewBody, NoPartialPut]
        why: {en: "the body of a request, and what to refuse", zh: 请求体怎么读，什么请求要拒绝}
    hints:
      - en: Save, from lab 2, does most of the work. Its size is r.ContentLength. The errors of the functions that you call already lead to the right status.
        zh: 主要的工作交给实验 2 的 Save，大小是 r.ContentLength。你调用的这些函数，它们的错误都会变成正确的状态码。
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
    task:
      - en: Write get, which answers GET and HEAD with the file that fileOf names.
        zh: 实现 get：处理 GET 和 HEAD 请求，文件名由 fileOf 给出。
      - en: Both responses have the Content-Type application/octet-stream, and the size of the object as Content-Length. HEAD writes no body.
        zh: 两种响应的 Content-Type 都是 application/octet-stream，Content-Length 都是对象的大小。HEAD 不写响应体。
      - en: An invalid name gets 400, and a missing object 404. Any other error from opening the file is returned as it is.
        zh: 名字不合法返回 400，对象不存在返回 404。打开文件时的其他错误原样返回。
      - en: GET streams the file, with a timeout for a client that stalls. If sending fails, get returns the error.
        zh: GET 要流式发送文件，并且有超时，以防客户端卡住。发送失败时返回错误。
      - en: The file is always closed.
        zh: 任何情况下都要关闭文件。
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
      - en: Dir.Open returns the file and its size. If its error is fs.ErrNotExist, there is no such object. httpd.Errorf makes an error with a status.
        zh: Dir.Open 返回文件和它的大小。错误是 fs.ErrNotExist 说明对象不存在。带状态码的错误用 httpd.Errorf 生成。
      - en: Set the headers first. HEAD ends there; for GET, httpd.Send streams the file with a timeout.
        zh: 先设置响应头。HEAD 到此为止；GET 再用 httpd.Send 发送文件，它自带超时。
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
