"""Locks versions with boto3, as backup programs do. Argument: a new bucket."""

import datetime
import io
import os
import sys

import boto3

bucket = sys.argv[1]
s3 = boto3.client("s3")
now = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)  # boto3 sends whole seconds in headers


def refused(operation, **arguments):
    try:
        operation(**arguments)
    except s3.exceptions.ClientError as e:
        return e.response["Error"]["Code"] == "AccessDenied"
    return False


s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
config = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}}
s3.put_object_lock_configuration(Bucket=bucket, ObjectLockConfiguration=config)
assert s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"] == config

# An upload in parts gets the default.
s3.upload_fileobj(io.BytesIO(os.urandom(9_000_000)), bucket, "large")
head = s3.head_object(Bucket=bucket, Key="large")
assert head["ObjectLockMode"] == "GOVERNANCE", head
assert head["ObjectLockRetainUntilDate"] > now + datetime.timedelta(days=1), head

large = {"Bucket": bucket, "Key": "large", "VersionId": head["VersionId"]}
assert refused(s3.delete_object, **large)
s3.put_object_legal_hold(**large, LegalHold={"Status": "ON"})
assert refused(s3.delete_object, **large, BypassGovernanceRetention=True)
s3.put_object_legal_hold(**large, LegalHold={"Status": "OFF"})
s3.delete_object(**large, BypassGovernanceRetention=True)

# A PUT names its own retention, which can only get longer.
first = {"Mode": "COMPLIANCE", "RetainUntilDate": now + datetime.timedelta(days=2)}
longer = {"Mode": "COMPLIANCE", "RetainUntilDate": now + datetime.timedelta(days=3)}
put = s3.put_object(
    Bucket=bucket, Key="small", Body=b"body", ObjectLockMode=first["Mode"], ObjectLockRetainUntilDate=first["RetainUntilDate"]
)

small = {"Bucket": bucket, "Key": "small", "VersionId": put["VersionId"]}
assert s3.get_object_retention(**small)["Retention"] == first
s3.put_object_retention(**small, Retention=longer)
assert refused(s3.put_object_retention, **small, Retention=first, BypassGovernanceRetention=True)
assert refused(s3.delete_object, **small, BypassGovernanceRetention=True)
assert s3.get_object_retention(**small)["Retention"] == longer
