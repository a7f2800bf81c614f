title:
  en: The API that existing clients speak
  zh: 现成客户端都支持的接口
labs:
  - title: {en: the same text on both sides, zh: 两边得到同一段文字}
    minutes: 10
    write: {apiservice/signature: [canonical]}
    read:
      - file: apiservice/signature/signature.go
        names: [canonicalQuery, headerValue, escape]
        why: {en: the details of the format, zh: 格式的细节}
    hints:
      - en: Client and server can only compare signatures if both sign the same bytes. So the format of this text is fixed, line by line.
        zh: 两边签的字节完全相同，签名才能比较。所以一个请求只有一种写法，一行一行都有规定。
      - en: "The lines are: the method; the path, escaped, with its slashes; the query; one line name:value for each signed header; an empty line; the names of these headers, with semicolons between them; the hash of the body."
        zh: 依次是：方法；路径（转义，保留斜杠）；查询参数；每个签名的请求头一行 name:value；一个空行；这些请求头的名字，用分号隔开；请求体的散列值。
      - en: canonicalQuery, headerValue and escape do the details. There is no line feed at the end. Use r.URL.Path and the argument query, not the text that the client has sent.
        zh: 细节都在 canonicalQuery、headerValue 和 escape 里。末尾没有换行。要用 r.URL.Path 和参数 query，而不是客户端发来的原文。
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
    write: {apiservice/signature: [signingKey]}
    read:
      - file: apiservice/signature/signature.go
        names: [authorization.verify, sign, mac]
        why: {en: "what the key is for, and the HMAC", zh: 密钥的用途，以及 HMAC}
    hints:
      - en: Whoever learns today's key for S3 in one region should not be able to do anything tomorrow, or elsewhere. And nobody can compute the secret from it.
        zh: 即使今天这个区域的 S3 密钥泄露，明天或者在别处也没有用，更算不出原来的密钥。
      - en: 'Begin with "AWS4" and the secret. Each part of the scope (date, region, service, aws4_request) produces the next key: the HMAC of that part under the previous key.'
        zh: 从 "AWS4" 加上密钥开始。范围（scope）的每一部分（日期、区域、服务、aws4_request）都产生下一个密钥：用前一个密钥对这一部分计算 HMAC。
    test: {apiservice/signature: [TestSigningKey]}
    wrong:
      - name: the prefix is missing
        replace: ['"AWS4" + secret', "secret"]
      - name: key and text are swapped
        replace: ["mac(key, part)", "mac([]byte(part), string(key))"]

  - title: {en: sign a body that is still coming, zh: 给还没传完的内容签名}
    minutes: 15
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
      - en: "Sign these lines: kind, time, scope, previous signature, extraLines, and c.hash in hexadecimal. Then reset the hash for the next chunk. Compare with hmac.Equal, whose running time reveals nothing, and refuse with SignatureDoesNotMatch. Unsigned chunks need no comparison. If want does not have 64 digits, the signature is missing: refuse with IncompleteBody."
        zh: 依次给这些行签名：kind、时间、范围、前一个签名、extraLines 里的各行、c.hash 的十六进制。然后重置散列，准备下一块。用 hmac.Equal 比较，它花的时间不会泄露任何信息；不一致就用 SignatureDoesNotMatch 拒绝。没有签名的块不用比较。如果 want 不是 64 位十六进制数，说明缺少签名，用 IncompleteBody 拒绝。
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
      - en: A folder may have a million keys, and the listing shows one line for it. Which is the first name that comes after all of them?
        zh: 一个文件夹里可能有一百万个键，而列表里只占一行。排在它们全部之后的第一个名字是什么？
      - en: 'A name is the bucket, a slash and the key. es.Following increments its last character: "2026/" ends before "20260", since "0" comes after "/". That name itself has not been listed, so begin before its newest version, math.MaxInt64. After a key that is no folder, the position is its own name with version 0.'
        zh: 名字是桶名、斜杠加上键。es.Following 把它的最后一个字符加一："/" 的下一个字符是 "0"，所以 "2026/" 里的名字都排在 "20260" 之前。这个名字本身还没有列出，所以要从它最新的版本之前（math.MaxInt64）开始。如果不是文件夹，键之后的位置就是它自己的名字加上版本 0。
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
    write: {apiservice/s3: [Service.putObject]}
    read:
      - file: apiservice/s3/objects.go
        names: [request.parseMetadata, request.writeCondition, Service.storeRequestBody, request.setPutHeaders]
        why: {en: the steps of a PUT, zh: PUT 的各个步骤}
      - file: apiservice/s3/buckets.go
        names: [Service.confirmBucket]
        why: {en: a bucket that is deleted meanwhile, zh: 桶在此期间被删除怎么办}
    hints:
      - en: "The signature has been verified. What is left is the PUT of chapter 3: describe the version, store the body, and answer."
        zh: 签名已经核对过了，剩下的就是第 3 章的 PUT：描述版本，保存内容，返回响应。
      - en: Check the condition first (s.Leases.CheckCondition), so that a refused client need not send its body, and pass it to storeRequestBody too. Then call confirmBucket. setPutHeaders sets the ETag, which clients compare with their own MD5. Return the error of every step.
        zh: 先检查条件（s.Leases.CheckCondition），免得客户端白传一遍，再把它传给 storeRequestBody。存好之后调用 confirmBucket。setPutHeaders 设置 ETag，客户端会拿它和自己算的 MD5 比较。每一步的错误都要返回。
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
    write: {apiservice/signature: [verifyURL]}
    read:
      - file: apiservice/signature/signature.go
        names: [algorithm, refuse, verifyHeader, invalidLifetimeError, authorization, newAuthorization, authorization.verify]
        why: {en: the same check for a signature in headers, zh: 签名放在请求头里时的同一种检查}
    hints:
      - en: "A browser cannot sign. So the owner signs a link, and everything that is usually in headers goes into its query: X-Amz-Algorithm, X-Amz-Credential, X-Amz-SignedHeaders, X-Amz-Date and X-Amz-Signature."
        zh: 浏览器不会签名。所以由主人给一个链接签名，平时放在请求头里的东西都放进查询参数：X-Amz-Algorithm、X-Amz-Credential、X-Amz-SignedHeaders、X-Amz-Date 和 X-Amz-Signature。
      - en: The link is valid from maxSkew before its date until X-Amz-Expires seconds after it, both included. That number is between 0 and maxExpiry. At any other time refuse it with AccessDenied. If the algorithm, the date or that number is missing or not allowed, refuse it with AuthorizationQueryParametersError.
        zh: 链接从签名时间之前 maxSkew 起生效，到签名时间之后 X-Amz-Expires 秒为止，两端都包含在内。这个秒数在 0 到 maxExpiry 之间。其他时间一律用 AccessDenied 拒绝。算法、日期或者这个秒数缺失或不合法时，用 AuthorizationQueryParametersError 拒绝。
      - en: A signature cannot cover itself, so remove it from the query before authorization.verify. The payload is the constant unsigned.
        zh: 签名不可能把自己也签进去，所以调用 authorization.verify 之前，要把它从查询参数里去掉。payload 用常量 unsigned。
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
