title:
  en: Resumable transfers
  zh: 断点续传
labs:
  - title: {en: a part of an object, zh: 对象的一部分}
    minutes: 20
    task:
      - en: Write partOf, parseRange and parseSuffix. They turn the Range header of a GET into the part of the object to send.
        zh: 实现 partOf、parseRange 和 parseSuffix：根据 GET 请求的 Range 头，算出要返回对象的哪一部分。
      - en: "There are three forms: bytes=0-99 is the first 100 bytes, bytes=100- is everything from offset 100 on, and bytes=-100 is the last 100 bytes. The unit may be in upper or lower case."
        zh: 范围有三种写法：bytes=0-99 是前 100 个字节，bytes=100- 是从偏移量 100 到结尾，bytes=-100 是最后 100 个字节。单位不区分大小写。
      - en: A part begins at from and ends before to. For a valid range, partial is true even if the range covers the whole object.
        zh: part 表示左闭右开的区间 [from, to)。范围有效时 partial 为 true，即使它覆盖了整个对象。
      - en: An end or a length that exceeds the object is cut to fit. A number is valid even if it is too large for an int64.
        zh: 终点或长度超出对象时，截到对象的边界。大到 int64 放不下的数字也是合法的。
      - en: Unless the header has exactly one well-formed byte range, return wholeObject(size) and no error. That covers no header, another unit, several ranges, a missing dash, a position that is not all digits, and an end before the start.
        zh: 只要请求头不是恰好一个格式正确的字节范围，就返回 wholeObject(size)，不报错。这包括：没有 Range 头、单位不对、有多个范围、缺少连字符、位置不是纯数字、终点小于起点。
      - en: For a well-formed range that begins at or after the end of the object, and for bytes=-0, return the error unsatisfiable(size), a 416.
        zh: 格式正确但起点不小于对象大小的范围，以及 bytes=-0，返回错误 unsatisfiable(size)，即 416。
      - en: If the object is empty, a request for its last bytes, such as bytes=-5, gets wholeObject(size). But bytes=-0 is still a 416.
        zh: 对空对象请求最后若干字节（如 bytes=-5）时，返回 wholeObject(size)。但 bytes=-0 仍然返回 416。
      - en: If there is an If-Range header and it is not exactly etag, the object may have changed. Return wholeObject(size), whatever the range is.
        zh: 如果有 If-Range 头，而它和 etag 不完全相同，对象就可能已经变了。这时不管范围是什么，都返回 wholeObject(size)。
    write: {apiservice/objects: [partOf, parseRange, parseSuffix]}
    read:
      - file: apiservice/objects/range.go
        names: [part, parsePosition, wholeObject, unsatisfiable, part.writeHeader]
        why: {en: "the result, and its helpers", zh: 返回值和几个辅助函数}
    hints:
      - en: partOf checks If-Range, and splits the Range header with strings.Cut at the equals sign and at the dash. If there is nothing before the dash, it calls parseSuffix, and otherwise parseRange.
        zh: partOf 先检查 If-Range，再用 strings.Cut 在等号和连字符处拆开 Range 头。连字符前面为空就调用 parseSuffix，否则调用 parseRange。
      - en: parsePosition accepts only digits, so several ranges need no code of their own. Check the form of both numbers before you compare them with size.
        zh: parsePosition 只接受数字，所以多个范围的情况不用单独处理。先检查两个数字的格式，再和 size 比较。
      - en: Limit the last position to size-1 before you add 1, or it may overflow.
        zh: 先把终点限制在 size-1 以内再加 1，否则可能溢出。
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
    task:
      - en: Write pieceReader.Read and pieceReader.openNext. They read a range of an object that is stored as several pieces. openNext opens the piece that contains byte r.next, as r.current.
        zh: 实现 pieceReader.Read 和 pieceReader.openNext：从分成多段存储的对象中读取一个范围。openNext 负责打开偏移量 r.next 所在的段，并把它设为 r.current。
      - en: Read returns the bytes of the range in order, and then io.EOF. The range ends before r.to, and may begin and end inside a piece.
        zh: Read 按顺序返回范围内的字节，读完后返回 io.EOF。范围到 r.to 为止（不含），起点和终点都可能在段的中间。
      - en: Open a piece only when the one before it has ended, and never open one after the end of the range.
        zh: 前一段读完才打开下一段，范围之后的段不能打开。
      - en: r.pieces holds only pieces that have not been opened yet. r.offset is where the first of them begins, and r.next is the first byte to read from it. Call readList only if r.pieces is empty.
        zh: r.pieces 只保存还没打开的段。r.offset 是其中第一段的起点，r.next 是要从这一段读取的第一个字节的位置。只有 r.pieces 为空时才调用 readList。
      - en: "Return the errors of readList, of opening a piece and of reading it. Only io.EOF itself ends a piece: an error that wraps io.EOF is a failure."
        zh: readList、打开段和读取段的错误都要返回。只有 io.EOF 本身表示一段结束，包装了 io.EOF 的错误算读取失败。
      - en: Once r.ctx is canceled, opening a piece must fail.
        zh: r.ctx 取消后，再打开段必须失败。
      - en: Every opened piece is closed exactly once. The caller calls r.Close at the end, also after an error.
        zh: 打开过的段都要关闭，而且只关一次。调用方最后会调用 r.Close，出错后也会。
    write: {apiservice/objects: [pieceReader.Read, pieceReader.openNext]}
    read:
      - file: apiservice/objects/pieces.go
        names: [pieceReader, handler.openPieces, pieceReader.readList, pieceReader.Close]
        why: {en: "the list of pieces, and the state of a reader", zh: 段列表，以及读取器的状态}
      - file: apiservice/objects/blobs.go
        names: [Blobs.Open]
        why: {en: a range of one piece, zh: 读取一个段的一部分}
    hints:
      - en: Read is a loop. It reads from r.current until err == io.EOF. Then the range has ended if r.next is r.to. Otherwise it calls openNext.
        zh: Read 是一个循环：从 r.current 读到 err == io.EOF 为止。这时如果 r.next 等于 r.to，范围就读完了，否则调用 openNext。
      - en: openNext opens r.pieces[0], and then moves r.next, r.pieces and r.offset past it. r.next stops at r.to. Close the previous piece only after the new one is open, so that it is not closed twice after an error.
        zh: openNext 打开 r.pieces[0]，再把 r.next、r.pieces 和 r.offset 移到它后面，但 r.next 不超过 r.to。新的段打开成功后再关闭前一段，出错时就不会重复关闭。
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
    task:
      - en: Write upload.append and upload.addPiece. append adds the body of a PATCH to an upload; length is the size of the body, or -1 if it is unknown. addPiece stores one piece and creates its record.
        zh: 实现 upload.append 和 upload.addPiece。append 把 PATCH 的请求体追加到上传中，length 是请求体的大小，未知时为 -1。addPiece 保存一个段，并为它创建记录。
      - en: Store each piece before you read the next one, and stop at the first error.
        zh: 存好一段再读下一段，一出错就停止。
      - en: The offset may move only after the bytes before it are stored.
        zh: 字节保存成功之后，偏移量才能前进。
      - en: Another API service must be able to continue from the record. So set Blob, and in Piece set Offset (of the piece's first byte), Before (the number of the previous piece's record, or 0), Count (the pieces including this one) and Sum (the SHA-256 state of the object up to the end of the piece).
        zh: 别的接口服务要能根据记录续传。所以要填写 Blob，以及 Piece 的 Offset（本段起点）、Before（上一段的记录编号，没有则为 0）、Count（包括本段在内的段数）和 Sum（对象算到本段末尾的 SHA-256 中间状态）。
      - en: If the body breaks off, store the bytes that have arrived, and return the body's error.
        zh: 请求体中断时，保存已经收到的字节，并返回读取请求体的错误。
      - en: Call u.finish if the object is complete, even if this body was empty. A body that leaves the object incomplete is not an error.
        zh: 对象完整时调用 u.finish，即使这次的请求体为空。请求体读完后对象还不完整，不算错误。
      - en: If length is more than the number of missing bytes, read nothing and return a 400. If a body of unknown length is too long, finish the object without the extra bytes, and then return a 400.
        zh: length 大于还缺的字节数时，不读请求体，直接返回 400。长度未知的请求体如果太长，先丢下多余的字节完成上传，再返回 400。
      - en: If another request has already created the record (es.ErrExists), return u.conflictError, a 409. Return all other errors as they are, also that of u.finish.
        zh: 如果别的请求已经创建了这条记录（es.ErrExists），返回 u.conflictError，即 409。其他错误原样返回，包括 u.finish 的错误。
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
      - en: append limits the body to the missing bytes with io.LimitReader, and lets u.cutter.cut pass each piece to addPiece. To notice extra bytes, try to read one more after u.finish.
        zh: append 用 io.LimitReader 把请求体限制为还缺的字节数，再让 u.cutter.cut 把每一段交给 addPiece。u.finish 之后试着再读一个字节，就知道有没有多余的数据。
      - en: addPiece first stores the bytes (u.blobs.Put), and then creates the record (u.addRecord). In the other order the client might hear of an offset whose bytes are not on disk.
        zh: addPiece 先存内容（u.blobs.Put），再创建记录（u.addRecord）。反过来的话，告诉客户端的偏移量可能还没有落盘。
      - en: For Sum, write the bytes to u.sum and marshal it; find does the reverse. u.last is the previous record, and its Piece may be nil. You may leave out mergeShortPieces and checkPieceLimit. The tests of this lab do not need them.
        zh: 把字节写进 u.sum 再序列化，就得到 Sum；find 做的正好相反。u.last 是上一条记录，它的 Piece 可能是 nil。mergeShortPieces 和 checkPieceLimit 可以不调用，本实验的测试用不到它们。
    test:
      apiservice/uploads: [TestAppendStreams, TestAppendChecksTheBody]
      .:
        - TestChapter/shared/PiecesAreRecorded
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
      - name: the pieces are not counted
        replace: ["u.last.Count + 1", "1"]
      - name: an empty body finishes nothing
        replace: ["u.offset() < u.size()", "length == 0 || u.offset() < u.size()"]
      - name: every error is a conflict
        replace: ["errors.Is(err, es.ErrExists)", "err != nil"]
