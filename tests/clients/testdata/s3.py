"""Stores and reads objects with boto3 in its usual configuration. Argument: a new bucket."""

import io
import os
import sys
import urllib.error
import urllib.request

import boto3
import urllib3
from botocore.config import Config

bucket = sys.argv[1]
s3 = boto3.client("s3")
s3.create_bucket(Bucket=bucket)

for size in 0, 1, 100_000:
    body = os.urandom(size)
    s3.put_object(Bucket=bucket, Key="folder/small", Body=body, Metadata={"color": "blue"}, ContentType="text/x")
    got = s3.get_object(Bucket=bucket, Key="folder/small")
    assert got["Body"].read() == body and got["Metadata"] == {"color": "blue"} and got["ContentType"] == "text/x", got
assert s3.get_object(Bucket=bucket, Key="folder/small", Range="bytes=10-19")["Body"].read() == body[10:20]

large = os.urandom(20_000_000)  # in parts, concurrently
s3.upload_fileobj(io.BytesIO(large), bucket, "large")
back = io.BytesIO()
s3.download_fileobj(bucket, "large", back)
assert back.getvalue() == large
s3.copy({"Bucket": bucket, "Key": "large"}, bucket, "copy")
assert s3.head_object(Bucket=bucket, Key="copy")["ContentLength"] == len(large)

pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, PaginationConfig={"PageSize": 1})
keys = [o["Key"] for page in pages for o in page.get("Contents", [])]
assert keys == ["copy", "folder/small", "large"], keys
folders = s3.list_objects_v2(Bucket=bucket, Delimiter="/")["CommonPrefixes"]
assert folders == [{"Prefix": "folder/"}], folders

try:
    s3.put_object(Bucket=bucket, Key="large", Body=b"", IfNoneMatch="*")
    raise AssertionError("the object was replaced")
except s3.exceptions.ClientError as e:
    assert e.response["Error"]["Code"] == "PreconditionFailed", e

url = s3.generate_presigned_url("get_object", Params={"Bucket": bucket, "Key": "large"})
assert urllib.request.urlopen(url).read() == large


def status_of_download(name, **more):
    """Signs a link with a file name. Then it cuts the name at each &, as the holder of the link could."""
    params = {"Bucket": bucket, "Key": "large", "ResponseContentDisposition": "attachment; filename=" + name, **more}
    link = s3.generate_presigned_url("get_object", Params=params)
    return urllib3.request("GET", link.replace("%26", "&").replace("%3D", "=")).status


assert status_of_download("a.bin") == 200
assert status_of_download("a.bin", ResponseContentType=s3.head_object(Bucket=bucket, Key="large")["ContentType"]) == 200
assert status_of_download("a&versionId=null") == 403
assert status_of_download("a&response-content-type=text/html") == 403

url = s3.generate_presigned_url("list_objects_v2", Params={"Bucket": bucket, "Prefix": "folder/"})
try:
    urllib.request.urlopen(url)
    raise AssertionError("Version 2 does not sign the prefix, so this URL can list the whole bucket")
except urllib.error.HTTPError as e:
    assert e.code == 403, e
v4 = boto3.client("s3", config=Config(signature_version="s3v4"))
url = v4.generate_presigned_url("list_objects_v2", Params={"Bucket": bucket})
assert b"<Key>large</Key>" in urllib.request.urlopen(url).read()
metadata = {"user": "a", "user-id": "b"}
url = s3.generate_presigned_url("put_object", Params={"Bucket": bucket, "Key": "copy", "Metadata": metadata, "ContentType": "text/x"})
urllib.request.urlopen(urllib.request.Request(url, b"body", {"Content-Type": "text/x"}, method="PUT"))
assert s3.head_object(Bucket=bucket, Key="copy")["Metadata"] == metadata
s3.put_object(Bucket=bucket, Key="copy", Body=b"body", Metadata={"a": "b\tc"}, ContentDisposition="d\u00a0e")

for client in s3, v4:  # the first one signs with Version 2
    form = client.generate_presigned_post(bucket, "folder/${filename}", Conditions=[["content-length-range", 1, 20]])
    body = os.urandom(20)
    for file, status in (body, 204), (body + b"x", 400):
        response = urllib3.request("POST", form["url"], fields=form["fields"] | {"file": ("small", file)})
        assert response.status == status, response.data
    assert s3.get_object(Bucket=bucket, Key="folder/small")["Body"].read() == body

deleted = s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key} for key in keys]})
assert len(deleted["Deleted"]) == 3, deleted
s3.delete_bucket(Bucket=bucket)
