title:
  en: A version is a list of pieces, so an upload can stop and resume anywhere
  zh: 一个版本是一串段，所以上传可以在任何地方中断和继续
labs:
  - title: {en: a part of an object, zh: 对象的一部分}
    minutes: 20
    write: {apiservice/objects: [partOf, parseRange, parseSuffix]}
    read:
      - file: apiservice/objects/range.go
        names: [part, parsePosition, wholeObject, unsatisfiable, part.writeHeader]
        why: {en: "the result, and its helpers", zh: 返回值和几个辅助函数}
    hints:
      - en: "There are three forms: bytes=0-99 is the first 100 bytes, bytes=100- is all from byte 100 on, and bytes=-100 is the last 100. partOf splits the header, and passes the first two forms to parseRange and the third to parseSuffix. The unit may be in any case."
        zh: 有三种写法：bytes=0-99 是前 100 个字节，bytes=100- 是从第 100 个字节到结尾，bytes=-100 是最后 100 个字节。partOf 拆开请求头，前两种交给 parseRange，第三种交给 parseSuffix。单位不区分大小写。
      - en: Ignore a header that makes no sense, and return the whole object. Only a valid range that begins at or after the end of the object, as bytes=-0 does, is an error (unsatisfiable, 416). The last bytes of an empty object are the whole object.
        zh: 看不懂的请求头要忽略，返回整个对象。只有写法正确、但起点不在对象之内的范围（bytes=-0 也算）才是错误（unsatisfiable，416）。空对象的最后几个字节就是整个对象。
      - en: If-Range names the content that the client has a part of. If that is not etag, the object has changed, so send all of it.
        zh: If-Range 说明客户端手里的部分属于哪份内容。它和 etag 不同，说明对象变了，要返回全部内容。
    test:
      apiservice/objects: [TestPartOf]
      .: [TestChapter/shared/Ranges, TestChapter/shared/RangeOfNothing, TestChapter/shared/Conditions]
    wrong:
      - name: the last byte is left out
        replace: ["min(last, size-1) + 1", "min(last, size)"]
      - name: If-Range is ignored
        replace: ['header.Get("If-Range")', '""']
      - name: a suffix may be longer than the object
        replace: ["min(length, size)", "length"]
      - name: an end that is not a number means no end
        replace: ['if lastText != "" {', "if _, ok := parsePosition(lastText); ok {"]

  - title: {en: one object from many pieces, zh: 把各段读成一个对象}
    minutes: 20
    write: {apiservice/objects: [pieceReader.Read, pieceReader.openNext]}
    read:
      - file: apiservice/objects/pieces.go
        names: [pieceReader, handler.openPieces, pieceReader.readList, pieceReader.Close]
        why: {en: "the list of pieces, and the state of a reader", zh: 段列表，以及读取器的状态}
      - file: apiservice/objects/blobs.go
        names: [Blobs.Open]
        why: {en: a range of one piece, zh: 读取一个段的一部分}
    hints:
      - en: "Read from the open piece until its io.EOF, and then open the next one. An error that only wraps io.EOF is a failure, so compare with ==. The reader ends where the range does: when r.next is r.to."
        zh: 从打开的段里读，遇到 io.EOF 就打开下一个。只是包装了 io.EOF 的错误表示读取失败，所以要用 == 比较。r.next 等于 r.to 时，范围就读完了。
      - en: openNext opens r.pieces[0], and then moves r.next, r.pieces and r.offset past it. When r.pieces is empty, readList fills it first. Close the previous piece, exactly once. The caller calls r.Close after an error too.
        zh: openNext 打开 r.pieces[0]，再把 r.next、r.pieces 和 r.offset 移到它后面。r.pieces 为空时，先调用 readList。前一个段要关闭，而且只关一次：出错之后，调用者也会调用 r.Close。
      - en: A piece is the object rs.NewBlob(piece.Size, piece.Hash). Open counts from the start of the piece; r.next and r.to count from the start of the whole object.
        zh: 一个段就是对象 rs.NewBlob(piece.Size, piece.Hash)。Open 的位置从段的开头算起，r.next 和 r.to 从整个对象的开头算起。
    test: {apiservice/objects: [TestPieces]}
    wrong:
      - name: it ends after the first piece
        replace: ["r.next == r.to", "true"]
      - name: a piece is read from its start
        replace: ["r.next - r.offset", "int64(0)"]
      - name: a lost piece looks like the end
        replace: ["return 0, err", "return 0, io.EOF"]
      - name: pieces are not closed
        replace: ["_ = r.Close()", ""]
      - name: a piece that breaks off is skipped
        replace: ["err != io.EOF", "err == nil"]
      - name: the list is read for every piece
        replace: ["len(r.pieces) == 0", "true"]

  - title: {en: "once reported, never lost", zh: 告诉过客户端的，就不会丢}
    minutes: 35
    write: {apiservice/uploads: [upload.append, upload.addPiece]}
    read:
      - file: apiservice/uploads/upload.go
        names: [upload, Service.find, upload.size, upload.offset, upload.addRecord, upload.conflictError]
        why: {en: "the state of an upload, and its next record", zh: 上传的状态，以及它的下一条记录}
      - file: es/uploads.go
        names: [Record, Piece]
        why: {en: what a record says about a piece, zh: 记录里怎样描述一个段}
      - file: apiservice/uploads/cut.go
        names: [cutter.cut]
        why: {en: from a body to pieces, zh: 把请求体切成段}
    hints:
      - en: append lets u.cutter.cut read as many bytes as are missing, and stores each piece with addPiece. A complete object needs u.finish. A body that is too long gets a 400. If length says so, read none of it. Otherwise try to read one more byte after finish.
        zh: append 让 u.cutter.cut 读取还缺的那么多字节，每一段交给 addPiece。对象完整后调用 u.finish。请求体太长要返回 400：从 length 就能看出来的，一个字节也不读；否则在 finish 之后试着再读一个字节。
      - en: addPiece first stores the bytes (u.blobs.Put), and then creates the record (u.addRecord). In the other order the client might hear of an offset whose bytes are not on disk.
        zh: addPiece 先存内容（u.blobs.Put），再创建记录（u.addRecord）。反过来的话，告诉客户端的偏移量可能还没有落盘。
      - en: "The record needs the state of the SHA-256, so that another API service can continue: write the bytes to u.sum and marshal it. find does the reverse. You may leave out mergeShortPieces and checkPieceLimit."
        zh: 记录里要有 SHA-256 的中间状态，别的接口服务才能接着算：把字节写进 u.sum，再序列化；find 做的正好相反。mergeShortPieces 用来合并较短的段，它和 checkPieceLimit 都可以不调用。
      - en: es.ErrExists means that another request has created this record. The client gets u.conflictError and asks again where to resume. Return any other error as it is.
        zh: es.ErrExists 说明别的请求已经创建了这条记录。给客户端返回 u.conflictError，它会重新询问从哪里继续。其他错误原样返回。
    test:
      apiservice/uploads: [TestAppendStreams, TestAppendChecksTheBody]
      .:
        - TestChapter/shared/UploadInPieces
        - TestChapter/shared/UploadBreaksOff
        - TestChapter/shared/UploadWithMore
        - TestChapter/shared/TwoPatchesAtOnce
        - TestChapter/shared/UploadOfSeveralPieces
        - TestChapter/shared/UploadOfWrongContent
        - TestChapter/OffsetNeedsShards
        - TestChapter/OffsetNeedsItsRecord
    wrong:
      - name: the record comes first
        replace:
          - "blobHash, err := u.blobs.Put(ctx, piece)"
          - "blobHash, err := sha256.Sum256(piece), error(nil)"
          - "if errors.Is(err, es.ErrExists) {"
          - "if err == nil { _, err = u.blobs.Put(ctx, piece) }; if errors.Is(err, es.ErrExists) {"
      - name: the body may be longer than the object
        replace: ["io.LimitReader(body, missing)", "body"]
      - name: the loser is told that it has won
        replace: ["return u.conflictError(ctx)", "return nil"]
      - name: the whole body is read into memory
        replace:
          - "err := u.cutter.cut(io.LimitReader(body, missing),"
          - "all, _ := io.ReadAll(io.LimitReader(body, missing)); from, to := io.Pipe(); go func() { to.Write(all); to.Close() }(); err := u.cutter.cut(from,"
      - name: every error is a conflict
        replace: ["errors.Is(err, es.ErrExists)", "err != nil"]
