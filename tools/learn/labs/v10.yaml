title:
  en: The S3 API
  zh: S3 接口
labs:
  - title: {en: the same text on both sides, zh: 两边得到同一段文字}
    minutes: 10
    task:
      - en: Write canonical. It returns the canonical request of AWS Signature Version 4, the text that both client and server sign.
        zh: 实现 canonical：返回 AWS 签名 V4 的规范请求（canonical request），也就是客户端和服务端都要签名的那段文本。
      - en: "The lines are: the method; the path; the query; one line name:value for each name in headers; an empty line; these names, joined by semicolons; and payload. There is no line feed at the end."
        zh: 各行依次是：方法；路径；查询参数；headers 里每个名字一行 name:value；一个空行；用分号连接的这些名字；payload。末尾没有换行。
      - en: The path is r.URL.Path, escaped as escape does it, except for its slashes. Do not clean it, and do not use the client's escaping.
        zh: 路径取 r.URL.Path，按 escape 的规则转义，斜杠除外。不要化简路径，也不要沿用客户端的转义。
      - en: The query comes from the argument query, not from r.URL. It is sorted and escaped.
        zh: 查询参数取自参数 query，而不是 r.URL，要排序并转义。
      - en: Each signed header, including host, has exactly one line, even if it has several values or none. Values are joined by commas, and lose their extra spaces.
        zh: 每个参与签名的请求头（包括 host）恰好占一行，有多个值或者没有值时也一样。多个值用逗号连接，多余的空格要去掉。
    write: {apiservice/signature: [canonical]}
    read:
      - file: apiservice/signature/signature.go
        names: [canonicalQuery, headerValue, escape]
        why: {en: the details of the format, zh: 格式的细节}
    hints:
      - en: canonicalQuery, headerValue and escape do the details. The second argument of escape lists the characters to leave as they are.
        zh: 细节都由 canonicalQuery、headerValue 和 escape 处理。escape 的第二个参数是不需要转义的字符。
      - en: Go keeps the host in r.Host, not in r.Header. headerValue knows that.
        zh: Go 把主机名放在 r.Host 里，而不是 r.Header 里。headerValue 已经处理了这一点。
    test: {apiservice/signature: [TestCanonicalRequest]}
    wrong:
      - name: the path is not escaped
        replace: ['escape(r.URL.Path, "/")', "r.URL.Path"]
      - name: the query is taken as it came
        replace: ["canonicalQuery(query)", "r.URL.RawQuery"]
      - name: Host is looked up like any header
        replace: ["headerValue(r, name)", "r.Header.Get(name)"]
      - name: the path is escaped as the client did it
        replace: ['escape(r.URL.Path, "/")', "r.URL.EscapedPath()"]

  - title: {en: a key for one day, zh: 只能用一天的密钥}
    minutes: 5
    task:
      - en: Write signingKey. It derives a key from the secret that is valid for one day, region and service only, so a leaked key does little harm.
        zh: 实现 signingKey：从 secret 派生出签名密钥。它只对某一天、某个区域和某项服务有效，即使泄露，影响也有限。
      - en: The first key is "AWS4" followed by the secret.
        zh: 初始密钥是 "AWS4" 后面接上 secret。
      - en: scope has the form date/region/service/aws4_request. Each part in turn produces the next key, which is the HMAC-SHA256 of that part under the previous key. Return the last key.
        zh: scope 的格式是“日期/区域/服务/aws4_request”。依次用上一个密钥对每一部分计算 HMAC-SHA256，结果就是下一个密钥。返回最后一个。
    write: {apiservice/signature: [signingKey]}
    read:
      - file: apiservice/signature/signature.go
        names: [authorization.verify, sign, mac]
        why: {en: "what the key is for, and the HMAC", zh: 密钥的用途，以及 HMAC}
    hints:
      - en: Split scope at its slashes, and call mac(key, part) in a loop. The keys are raw bytes, not hexadecimal text.
        zh: 按斜杠拆开 scope，循环调用 mac(key, part)。密钥是原始字节，不要转成十六进制。
    test: {apiservice/signature: [TestSigningKey]}
    wrong:
      - name: the prefix is missing
        replace: ['"AWS4" + secret', "secret"]
      - name: key and text are swapped
        replace: ["mac(key, part)", "mac([]byte(part), string(key))"]

  - title: {en: sign a body that is still coming, zh: 给还没传完的内容签名}
    minutes: 15
    task:
      - en: Write chunkReader.verify. It checks that want is the signature of the chunk that was just read into c.hash.
        zh: 实现 chunkReader.verify：刚读完的一块数据已经写入 c.hash，检查 want 是不是它的签名。
      - en: If c.isSigned is false, return nil.
        zh: c.isSigned 为 false 时，直接返回 nil。
      - en: If want is not 64 characters long, the signature is missing. Refuse with IncompleteBody.
        zh: want 的长度不是 64 个字符，说明缺少签名，用 IncompleteBody 拒绝。
      - en: "The signature covers these lines: kind, the time, the scope, c.previous, each of extraLines, and the sum of c.hash in hexadecimal. The key, the time and the scope are in c.signature."
        zh: 参与签名的各行依次是：kind、时间、scope、c.previous、extraLines 的每一行、c.hash 的十六进制散列值。密钥、时间和 scope 都在 c.signature 里。
      - en: If the signature differs from want, refuse with SignatureDoesNotMatch.
        zh: 算出的签名和 want 不一致时，用 SignatureDoesNotMatch 拒绝。
      - en: For the next chunk, c.previous must be this signature, and c.hash must be reset.
        zh: 为了校验下一块，c.previous 要更新为这次的签名，c.hash 要重置。
    write: {apiservice/signature: [chunkReader.verify]}
    read:
      - file: apiservice/signature/payload.go
        names: [chunkReader, chunkReader.Read, chunkReader.nextChunk, chunkReader.verifyChunk]
        why: {en: "the format of a body in chunks, and who calls verify", zh: 分块请求体的格式，以及谁调用 verify}
      - file: apiservice/signature/signature.go
        names: [refuse, Signature, sign]
        why: {en: "the signature of the request, and how to sign lines", zh: 请求的签名，以及怎样给几行文字签名}
    hints:
      - en: A client that streams does not know the hash of its body when it signs the headers. So it sends the body in chunks and signs each one.
        zh: 边读边传的客户端，在给请求头签名时还不知道内容的散列值。所以它把内容分成块，逐块签名。
      - en: Each signature includes the one before it (c.previous). Otherwise somebody could leave out a chunk, or swap two.
        zh: 每个签名都包含前一个签名（c.previous），否则别人可以去掉一块，或者调换两块。
      - en: sign signs the lines, and refuse makes the errors. Compare with hmac.Equal, whose running time reveals nothing.
        zh: 用 sign 给这些行签名，用 refuse 生成错误。比较时用 hmac.Equal，它的耗时不会泄露信息。
    test: {apiservice/signature: [TestPayload, TestChunkSignature, TestChangedByte]}
    wrong:
      - name: the hash is not reset
        replace: ["c.hash.Reset()", ""]
      - name: the signature is not compared
        replace: ["!hmac.Equal([]byte(computed), []byte(want))", "false"]
      - name: a chunk without a signature passes
        replace: ["if !c.isSigned", 'if !c.isSigned || want == ""']

  - title: {en: jump over a folder, zh: 跳过一个文件夹}
    minutes: 15
    task:
      - en: Write listing.folderOf, listing.afterKey and listing.afterFolder. With them, a listing shows a folder as one entry, and skips the keys in it.
        zh: 实现 listing.folderOf、listing.afterKey 和 listing.afterFolder。有了它们，列举对象时一个文件夹只占一项，里面的键可以整体跳过。
      - en: folderOf gets a key that begins with l.prefix. It returns the key up to and including the first l.delimiter that lies entirely after the prefix. A delimiter may be any text.
        zh: 传给 folderOf 的键一定以 l.prefix 开头。找到完全位于前缀之后的第一个 l.delimiter，返回从键的开头到它为止（含）的部分。分隔符可以是任意字符串。
      - en: If the key has no such delimiter, or l.delimiter is empty, folderOf returns "".
        zh: 键里没有这样的分隔符，或者 l.delimiter 为空时，folderOf 返回 ""。
      - en: The Name of a position is l.bucket, a slash and the key. Do not clean it like a path.
        zh: 位置（es.Position）的 Name 由 l.bucket、斜杠和键拼成，不要把它当作路径去化简。
      - en: afterKey returns the position after all versions of a key. That is its own name with Version 0, because versions are sorted from the highest down.
        zh: afterKey 返回一个键的所有版本之后的位置。版本从大到小排列，所以这个位置就是它自己的名字，Version 为 0。
      - en: afterFolder returns the first name after all possible keys in the folder, which must be valid UTF-8. An object may have exactly that name, so Version is math.MaxInt64.
        zh: afterFolder 返回排在文件夹里所有可能的键之后的第一个名字，它必须是合法的 UTF-8。可能正好有对象叫这个名字，所以 Version 是 math.MaxInt64。
    write: {apiservice/s3: [listing.folderOf, listing.afterKey, listing.afterFolder]}
    read:
      - file: apiservice/s3/list.go
        names: [listing, Service.listPage, listing.start]
        why: {en: "a listing, and how it uses your functions", zh: 列表的参数，以及它怎样使用你的函数}
      - file: es/list.go
        names: [Position, Following]
        why: {en: a place in the sorted names, zh: 排好序的名字里的一个位置}
    hints:
      - en: There are no directories, only sorted names. A folder is what the names up to the next delimiter have in common.
        zh: 没有目录，只有排好序的名字。所谓文件夹，就是这些名字到下一个分隔符为止的公共部分。
      - en: es.Following increments the last character of a name. All names in "2026/" come before "20260", since "0" comes after "/".
        zh: es.Following 把名字的最后一个字符加一。"/" 的下一个字符是 "0"，所以 "2026/" 里的名字都排在 "20260" 之前。
    test: {apiservice/s3: [TestFolders, TestOtherDelimiters, TestPositions, TestDelimiterOfSeveralBytes]}
    wrong:
      - name: the last byte plus one
        replace: ["es.Following(name)", "name[:len(name)-1] + string([]byte{name[len(name)-1] + 1})"]
      - name: the next name is skipped
        replace: [", Version: math.MaxInt64", ""]
      - name: a delimiter in the prefix counts
        replace: ["key[len(l.prefix):]", "key", "l.prefix + before", "before"]
      - name: a key is skipped like a folder
        replace: ['es.Position{Name: l.bucket + "/" + key, Version: 0}', "l.afterFolder(key)"]

  - title: {en: aws s3 cp, zh: aws s3 cp}
    minutes: 15
    task:
      - en: Write Service.putObject. It handles S3's PutObject, and stores the body as a new version, with the metadata from the request's headers.
        zh: 实现 Service.putObject：处理 S3 的 PutObject 请求，把请求体存为一个新版本，元数据取自请求头。
      - en: If the request's condition (If-Match or If-None-Match) already fails, refuse without reading the body.
        zh: 如果请求的条件（If-Match 或 If-None-Match）一开始就不成立，不读请求体，直接拒绝。
      - en: The condition must still hold when the version is added, because another client may write in the meantime.
        zh: 添加版本时条件必须仍然成立，因为别的客户端可能在此期间写入。
      - en: If the bucket was deleted before the version was added, the PUT must fail.
        zh: 如果桶在版本添加之前被删除了，PUT 必须失败。
      - en: The response headers describe the version as it was stored, with its ETag, version ID and size.
        zh: 响应头要描述实际存下的版本，包括 ETag、版本 ID 和大小。
      - en: If a step fails, for example because a header is invalid or the body is corrupt, stop and return its error.
        zh: 任何一步失败（例如请求头不合法、请求体损坏），都要停止并返回这一步的错误。
    write: {apiservice/s3: [Service.putObject]}
    read:
      - file: apiservice/s3/objects.go
        names: [request.parseMetadata, request.writeCondition, Service.storeRequestBody, request.setPutHeaders]
        why: {en: the steps of a PUT, zh: PUT 的各个步骤}
      - file: apiservice/leases/condition.go
        names: [Client.CheckCondition]
        why: {en: how s.Leases checks a condition, zh: s.Leases 怎样检查条件}
      - file: apiservice/s3/buckets.go
        names: [Service.confirmBucket]
        why: {en: a bucket that is deleted meanwhile, zh: 桶在此期间被删除怎么办}
    hints:
      - en: "The signature has been verified. What is left is the PUT of chapter 3: describe the version, store the body, and answer."
        zh: 签名已经核对过了，剩下的就是第 3 章的 PUT：描述版本，保存内容，返回响应。
      - en: Begin with parseMetadata and writeCondition. Check the condition with s.Leases.CheckCondition, and pass it to storeRequestBody too. That returns the version for confirmBucket and setPutHeaders.
        zh: 先调用 parseMetadata 和 writeCondition。用 s.Leases.CheckCondition 检查条件，再把条件传给 storeRequestBody。它返回的版本交给 confirmBucket 和 setPutHeaders。
    test:
      .:
        - TestChapter/shared/S3Put
        - TestChapter/shared/S3PutSteps
        - TestChapter/S3PutIsConfirmed
        - TestChapter/shared/S3ConditionalWrites
    wrong:
      - name: conditions are ignored
        replace: ["condition := r.writeCondition()", "var condition leases.Condition"]
      - name: there is no ETag
        replace: ["r.setPutHeaders(w, version)", ""]
      - name: the condition is checked only after the body
        replace: ["version.Name, condition)", "version.Name, nil)"]

  - title: {en: a photo in the browser, zh: 在浏览器里看照片}
    minutes: 20
    task:
      - en: Write verifyURL. It checks the signature and the lifetime of a presigned URL. It may change query.
        zh: 实现 verifyURL：校验预签名 URL 的签名和有效期。它可以修改 query。
      - en: X-Amz-Algorithm must equal algorithm, X-Amz-Date must be in timeFormat, and X-Amz-Expires must be a number of seconds from 0 up to and including maxExpiry. If one is missing or invalid, refuse with AuthorizationQueryParametersError. That includes numbers so large that they overflow.
        zh: X-Amz-Algorithm 必须等于 algorithm，X-Amz-Date 必须符合 timeFormat，X-Amz-Expires 必须是 0 到 maxExpiry（含）之间的秒数。任何一项缺失或不合法，都用 AuthorizationQueryParametersError 拒绝，大到会溢出的数字也不例外。
      - en: X-Amz-Credential, X-Amz-SignedHeaders and X-Amz-Signature must pass newAuthorization. Return its error as it is.
        zh: X-Amz-Credential、X-Amz-SignedHeaders 和 X-Amz-Signature 要通过 newAuthorization 的检查，它的错误原样返回。
      - en: The link is valid from maxSkew before its date until X-Amz-Expires seconds after it, both included. If now is any other time, refuse with AccessDenied.
        zh: 链接的有效期从签名时间之前 maxSkew 开始，到签名时间之后 X-Amz-Expires 秒为止，包含两端。now 不在其中时，用 AccessDenied 拒绝。
      - en: The signature covers all query parameters except X-Amz-Signature. The payload is always the constant unsigned, whatever the headers say.
        zh: 签名覆盖除 X-Amz-Signature 以外的所有查询参数。不管请求头怎么写，payload 都是常量 unsigned。
      - en: Return the Signature or the error from authorization.verify.
        zh: 返回 authorization.verify 给出的 Signature 或错误。
    write: {apiservice/signature: [verifyURL]}
    read:
      - file: apiservice/signature/signature.go
        names: [algorithm, refuse, verifyHeader, invalidLifetimeError, authorization, newAuthorization, authorization.verify]
        why: {en: the same check for a signature in headers, zh: 签名放在请求头里时的同一种检查}
    hints:
      - en: A browser cannot sign. So the owner signs a link, and everything that is usually in headers goes into its query. verifyHeader shows the steps.
        zh: 浏览器不会签名，所以由对象的所有者给链接签名，平时放在请求头里的信息都放进查询参数。步骤可以参照 verifyHeader。
      - en: Limit the number of seconds before you multiply it by time.Second.
        zh: 先限制秒数的范围，再乘以 time.Second。
      - en: Before you call verify, set the authorization's field time to X-Amz-Date, and delete the signature from query.
        zh: 调用 verify 之前，把 authorization 的 time 字段设为 X-Amz-Date，并从 query 里删掉签名。
    test: {apiservice/signature: [TestPresignedURL, TestLimitsOfLink]}
    wrong:
      - name: a link never expires
        replace: ["now.After(expiresAt)", "false"]
      - name: a link can be dated in the future
        replace: ["now.Before(signedAt.Add(-maxSkew))", "false"]
      - name: the signature covers itself
        replace: ['query.Del("X-Amz-Signature")', ""]
      - name: a link may be valid for years
        replace: ["expiry > maxExpiry", "false"]

finish:
  en: |
    Start it, and copy the line with "export" that it prints into another terminal. Then:
        aws s3 mb s3://photos
        aws s3 cp cat.jpg s3://photos/
        aws s3 presign s3://photos/cat.jpg
    Open that link in a browser. Your code has stored the photo, and your code lets the browser in.
    (With version 1 of aws, first run: aws configure set default.s3.signature_version s3v4)
  zh: |
    启动它，把它打印的那行 export 复制到另一个终端，然后运行：
        aws s3 mb s3://photos
        aws s3 cp cat.jpg s3://photos/
        aws s3 presign s3://photos/cat.jpg
    用浏览器打开这个链接。照片是你的代码存下的，让浏览器通过验证的也是你的代码。
    （如果用的是 aws 的第 1 版，先运行：aws configure set default.s3.signature_version s3v4）
