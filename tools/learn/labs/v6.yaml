title:
  en: A version is a list of pieces, so an upload can stop and resume anywhere
  zh: 一个版本是一串片段，所以上传可以在任何地方中断和继续
labs:
  - title: {en: a part of an object, zh: 对象的一部分}
    write: {apiservice/objects: [partOf]}
    test: {.: [TestChapter/shared/Ranges, TestChapter/shared/RangeOfNothing]}
    hints:
      - en: "There are three forms: bytes=0-99 is the first 100 bytes, bytes=100- is all from byte 100 on, and bytes=-100 is the last 100."
        zh: 有三种写法：bytes=0-99 是前 100 个字节，bytes=100- 是从第 100 个字节到结尾，bytes=-100 是最后 100 个字节。
      - en: Ignore a header that makes no sense, and return the whole object. Only a range beyond the end of the object is an error (unsatisfiable, 416).
        zh: 看不懂的请求头要忽略，返回整个对象。只有范围在对象末尾之后才是错误（unsatisfiable，416）。
      - en: If-Range names the content that the client has a part of. If that is not etag, the object has changed, so send all of it.
        zh: If-Range 说明客户端手里的部分属于哪份内容。它和 etag 不同，说明对象变了，要返回全部内容。
  - title: {en: once reported, never lost, zh: 告诉过客户端的，就不会丢}
    write: {apiservice/uploads: [upload.append, upload.addPiece]}
    test: {.: [TestChapter/shared/UploadTerminated]}
    hints:
      - en: "append: fill the buffer from the body and store the result as a piece, until the object is complete or the body ends. If the connection breaks, store the shorter piece too."
        zh: append：从请求体填满缓冲区，把收到的存成一个片段，直到对象完整或者请求体结束。连接中断时，把较短的片段也存下来。
      - en: "addPiece: first store the content (u.blobs.Put), then create the record (u.add). In the other order the client might hear of an offset whose bytes are not on disk."
        zh: addPiece：先存内容（u.blobs.Put），再创建记录（u.add）。反过来的话，告诉客户端的偏移量可能还没有落盘。
      - en: es.ErrExists means that another request has created this record. The client gets u.conflict and asks again where to resume.
        zh: es.ErrExists 说明别的请求已经创建了这条记录。给客户端返回 u.conflict，它会重新询问从哪里继续。
  - title: {en: exactly one version, zh: 恰好一个版本}
    write: {apiservice/uploads: [upload.finish]}
    test: {.: [TestChapter/shared/UploadInOneRequest, TestChapter/shared/UploadOfNothing]}
    hints:
      - en: An API service may die between adding the version and telling the client. The next one must not add a second version.
        zh: 接口服务可能在添加版本以后、通知客户端之前崩溃。接手的服务不能再添加一个版本。
      - en: Record the number of the version before you create it. If that number exists already, its document says whether this upload created it (m.Upload).
        zh: 先记录版本号，再创建版本。如果这个版本号已经存在，看它的文档（m.Upload）就知道是不是这次上传创建的。
      - en: If another request has taken the number, record the next one after Latest and try again.
        zh: 版本号被别人用了，就记录 Latest 的下一个，再试一次。
  - title: {en: one object from many pieces, zh: 把片段读成一个对象}
    write: {apiservice/objects: [pieceReader.Read, pieceReader.openNext]}
    test: {.: [TestChapter/shared/UploadOfSeveralPieces]}
    hints:
      - en: Read from the open piece until its io.EOF, and then open the next one. The reader ends where the range does, at r.to.
        zh: 从打开的片段里读，遇到 io.EOF 就打开下一个。读到范围的末尾 r.to 时结束。
      - en: openNext skips pieces that end before r.next. When r.pieces is empty, readList reads more of the list.
        zh: openNext 跳过在 r.next 之前结束的片段。r.pieces 用完时，readList 继续读列表。
