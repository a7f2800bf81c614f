"""Calls every operation in botocore's model of S3. Those that the store lacks must get a 501 and change nothing.

Argument: a new bucket.
"""

import datetime
import sys

import boto3
import botocore
from botocore.config import Config

SUPPORTED = """
    ListBuckets CreateBucket HeadBucket DeleteBucket GetBucketLocation GetBucketVersioning PutBucketVersioning
    GetBucketTagging PutBucketTagging DeleteBucketTagging GetBucketAcl PutBucketAcl GetObjectAcl PutObjectAcl
    GetBucketLifecycle PutBucketLifecycle GetBucketLifecycleConfiguration PutBucketLifecycleConfiguration
    DeleteBucketLifecycle ListObjects ListObjectsV2 ListObjectVersions PutObject CopyObject GetObject HeadObject
    GetObjectAttributes DeleteObject DeleteObjects GetObjectTagging PutObjectTagging DeleteObjectTagging
    ListMultipartUploads CreateMultipartUpload UploadPart UploadPartCopy ListParts CompleteMultipartUpload
    AbortMultipartUpload GetBucketPolicy PutBucketPolicy DeleteBucketPolicy GetObjectLockConfiguration
    PutObjectLockConfiguration GetObjectRetention PutObjectRetention GetObjectLegalHold PutObjectLegalHold
""".split()
ABSENT = """
    GetBucketCors GetBucketEncryption GetPublicAccessBlock GetBucketReplication GetBucketWebsite
""".split()

s3 = boto3.client("s3", config=Config(inject_host_prefix=False, retries={"total_max_attempts": 1}))
model = s3.meta.service_model


def example(shape):
    """Returns a value with the required members of a shape."""
    if shape.type_name == "structure":
        names = list(shape.members)[:1] if shape.is_tagged_union else shape.required_members
        return {name: example(shape.members[name]) for name in names}
    if shape.type_name == "list":
        return [example(shape.member)]
    if shape.type_name == "string":
        return (shape.enum or ["x" * shape.metadata.get("min", 1)])[0]
    return {"integer": 1, "long": 1, "boolean": True, "blob": b"x", "timestamp": datetime.datetime.now()}[shape.type_name]


def call(operation, bucket):
    """Returns the status of an operation."""
    shape = model.operation_model(operation).input_shape
    ours = {"Bucket": bucket, "Key": "key", "CopySource": bucket + "/other", "RenameSource": bucket + "/other"}
    if operation in ("PutBucketAcl", "PutObjectAcl"):
        ours["ACL"] = "private"
    arguments = example(shape) | {name: value for name, value in ours.items() if name in shape.members}
    try:
        response = getattr(s3, botocore.xform_name(operation))(**arguments)
    except s3.exceptions.ClientError as e:
        response = e.response
    return response["ResponseMetadata"]["HTTPStatusCode"]


def fill(bucket):
    s3.create_bucket(Bucket=bucket)
    for key in "key", "other":
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode(), Tagging="a=b")


def state(bucket):
    return [
        s3.list_object_versions(Bucket=bucket)["Versions"],
        s3.list_multipart_uploads(Bucket=bucket).get("Uploads"),
        s3.get_object_tagging(Bucket=bucket, Key="key")["TagSet"],
        s3.get_bucket_acl(Bucket=bucket)["Grants"],
        s3.get_bucket_versioning(Bucket=bucket).get("Status"),
    ]


bucket, empty = sys.argv[1], sys.argv[1] + "-empty"
fill(bucket)
s3.create_bucket(Bucket=empty)  # a DELETE that is taken for DeleteBucket would succeed here
before, wrong = state(bucket), {}
for operation in model.operation_names:
    if operation not in SUPPORTED:
        statuses = {call(operation, bucket), call(operation, empty)}
        if statuses != {404 if operation in ABSENT else 501}:
            wrong[operation] = statuses
assert not wrong, wrong
assert state(bucket) == before, state(bucket)
s3.head_bucket(Bucket=empty)

refused = [operation for operation in SUPPORTED if call(operation, bucket) >= 500]
assert not refused, refused
