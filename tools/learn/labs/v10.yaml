title:
  en: The API that existing clients speak
  zh: 现成的客户端都会说的接口
labs:
  - title: {en: the same text on both sides, zh: 两边得到同一段文字}
    write: {apiservice/signature: [canonical]}
    test: {apiservice/signature: [TestCanonicalRequest]}
    hints:
      - en: Client and server can only compare signatures if both sign the same bytes. So the format of this text is fixed, line by line.
        zh: 两边签的字节完全相同，签名才能比较。所以一个请求只有一种写法，一行一行都有规定。
      - en: "The lines are: the method; the path, escaped, with its slashes; the query; one line name:value for each signed header; an empty line; the names of these headers, with semicolons between them; the hash of the body."
        zh: 依次是：方法；路径（转义，保留斜杠）；查询参数；每个签名的请求头一行 name:value；一个空行；这些请求头的名字，用分号隔开；请求体的散列值。
      - en: canonicalQuery, headerValue and escape do the details. There is no line feed at the end.
        zh: 细节都在 canonicalQuery、headerValue 和 escape 里。末尾没有换行。
  - title: {en: a key for one day, zh: 只能用一天的密钥}
    write: {apiservice/signature: [signingKey]}
    test: {apiservice/signature: [TestSigningKey]}
    hints:
      - en: Whoever learns today's key for S3 in one region should not be able to do anything tomorrow, or elsewhere. And nobody can compute the secret from it.
        zh: 即使今天这个区域的 S3 密钥泄露，明天或者在别处也没有用，更算不出原来的密钥。
      - en: 'Begin with "AWS4" and the secret. Each part of the scope (date, region, service, aws4_request) produces the next key: the HMAC of that part under the previous key.'
        zh: 从 "AWS4" 加上密钥开始。范围（scope）的每一部分（日期、区域、服务、aws4_request）都产生下一个密钥：用前一个密钥对这一部分计算 HMAC。
  - title: {en: sign a body that is still coming, zh: 给还没传完的内容签名}
    write: {apiservice/signature: [chunks.verify]}
    test: {apiservice/signature: [TestPayload, TestChangedByte]}
    hints:
      - en: A client that streams does not know the hash of its body when it signs the headers. So it sends the body in chunks and signs each one.
        zh: 边读边传的客户端，在给请求头签名时还不知道内容的散列值。所以它把内容分成块，逐块签名。
      - en: Each signature includes the one before it (c.previous). Otherwise somebody could leave out a chunk, or swap two.
        zh: 每个签名都包含前一个签名（c.previous），否则别人可以去掉一块，或者调换两块。
      - en: "Sign these lines: kind, time, scope, previous signature, those in between, and c.hash in hexadecimal. Then reset the hash for the next chunk. Compare with hmac.Equal, whose running time reveals nothing. Unsigned chunks need no comparison."
        zh: 依次给这些行签名：kind、时间、范围、前一个签名、between 里的各行、c.hash 的十六进制。然后重置散列，准备下一块。用 hmac.Equal 比较，它花的时间不会泄露任何信息。没有签名的块不用比较。
  - title: {en: jump over a folder, zh: 跳过一个文件夹}
    write: {apiservice/s3: [listing.folder, listing.after]}
    test: {apiservice/s3: [TestFolders]}
    hints:
      - en: There are no directories, only sorted names. A folder is what the names up to the next delimiter have in common.
        zh: 没有目录，只有排好序的名字。所谓文件夹，就是这些名字到下一个分隔符为止的公共部分。
      - en: A folder may have a million keys, and the listing shows one line for it. Which is the first name that comes after all of them?
        zh: 一个文件夹里可能有一百万个键，而列表里只占一行。排在它们全部之后的第一个名字是什么？
      - en: Increment the last character of the folder. "2026/" ends before "20260", since "0" comes after "/". That name itself has not been listed, so begin before its newest version, math.MaxInt64.
        zh: 把文件夹的最后一个字符加一："/" 的下一个字符是 "0"，所以 "2026/" 里的名字都排在 "20260" 之前。这个名字本身还没有列出，所以要从它最新的版本之前（math.MaxInt64）开始。
