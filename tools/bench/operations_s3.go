package main

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// The documents that the cases send.
const (
	tagsXML       = "<Tagging><TagSet><Tag><Key>color</Key><Value>blue</Value></Tag></TagSet></Tagging>"
	versioningXML = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
	holdXML       = "<LegalHold><Status>ON</Status></LegalHold>"
	retentionXML  = "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>%s</RetainUntilDate></Retention>"

	lifecycleXML = "<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter><Prefix>logs/</Prefix>" +
		"</Filter><Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>"
	lockXML = "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>" +
		"<Mode>COMPLIANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>"
	policyJSON = `{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", ` +
		`"Action": "s3:GetObject", "Resource": "arn:aws:s3:::%s/public/*"}]}`
)

func bucketCases() []operationCase {
	return []operationCase{
		{"ListBuckets", "", compared, func(c *caller) { c.time(s3Call("GET", "").want(c.s3.bucket + "</Name>")) }},
		{"HeadBucket", "", compared, func(c *caller) { c.time(s3Call("HEAD", c.s3.bucket)) }},
		{"CreateBucket", "", compared, func(c *caller) {
			bucket := c.newName()
			c.time(s3Call("PUT", bucket))
			c.do(s3Call("DELETE", bucket))
		}},
		{"CreateBucket", "object lock", waiting, func(c *caller) {
			c.time(s3Call("PUT", c.newName()).with("X-Amz-Bucket-Object-Lock-Enabled", "true"))
		}},
		{"DeleteBucket", "", compared, func(c *caller) {
			bucket := c.newBucket()
			c.time(s3Call("DELETE", bucket))
			c.requireMissing(bucket)
		}},
	}
}

func settingCases() []operationCase {
	get := func(setting, want string) func(*caller) {
		return func(c *caller) { c.time(s3Call("GET", c.s3.bucket+setting).want(want)) }
	}
	getMissing := func(setting string) func(*caller) {
		return func(c *caller) { c.time(s3Call("GET", c.s3.bucket+setting).wantStatus(http.StatusNotFound)) }
	}
	getStored := func(setting, document, want string) func(*caller) {
		return func(c *caller) { c.time(s3Call("GET", c.configured(setting, document)+setting).want(want)) }
	}
	put := func(setting, document string) func(*caller) {
		return func(c *caller) { c.time(s3Call("PUT", c.bucket("PUT"+setting)+setting).sendingText(document)) }
	}
	remove := func(setting, document string) func(*caller) {
		return func(c *caller) {
			path := c.bucket("DELETE"+setting) + setting
			c.do(s3Call("PUT", path).sendingText(document))
			c.time(s3Call("DELETE", path))
			c.requireMissing(path)
		}
	}
	putPolicy := func(bucket string) call {
		return s3Call("PUT", bucket+"?policy").sendingText(fmt.Sprintf(policyJSON, bucket))
	}
	publicBucket := func(c *caller) string {
		bucket := c.newBucket()
		c.do(putPolicy(bucket))
		return bucket
	}

	return []operationCase{
		{"GetBucketLocation", "", compared, get("?location", "</LocationConstraint>")},
		{"GetBucketAcl", "", compared, get("?acl", "FULL_CONTROL")},
		{"PutBucketAcl", "", waiting, func(c *caller) {
			c.time(s3Call("PUT", c.s3.bucket+"?acl").with("X-Amz-Acl", "private"))
		}},
		{"GetBucketVersioning", "", compared, getStored("?versioning", versioningXML, "Enabled")},
		{"PutBucketVersioning", "", waiting, put("?versioning", versioningXML)},
		{"GetBucketTagging", "", compared, getStored("?tagging", tagsXML, "blue")},
		{"PutBucketTagging", "", compared, put("?tagging", tagsXML)},
		{"DeleteBucketTagging", "", compared, remove("?tagging", tagsXML)},
		{"GetBucketLifecycleConfiguration", "", compared, getStored("?lifecycle", lifecycleXML, "logs/")},
		{"PutBucketLifecycleConfiguration", "", waiting, func(c *caller) {
			c.time(s3Call("PUT", c.configured("?lifecycle", lifecycleXML)+"?lifecycle").sendingText(lifecycleXML))
		}},
		{"DeleteBucketLifecycle", "", waiting, remove("?lifecycle", lifecycleXML)},
		{"GetBucketPolicy", "", compared, func(c *caller) {
			bucket := c.once("public", func() string { return publicBucket(c) })
			c.time(s3Call("GET", bucket+"?policy").want("/public/*"))
		}},
		{"PutBucketPolicy", "", waiting, func(c *caller) { c.time(putPolicy(c.newBucket())) }},
		{"DeleteBucketPolicy", "", waiting, func(c *caller) { c.time(s3Call("DELETE", publicBucket(c)+"?policy")) }},
		{"GetObjectLockConfiguration", "", compared, func(c *caller) {
			c.time(s3Call("GET", c.lockedBucket("versions")+"?object-lock").want(">Enabled<"))
		}},
		{"PutObjectLockConfiguration", "", waiting, func(c *caller) {
			c.time(s3Call("PUT", c.lockedBucket("admin")+"?object-lock").sendingText(lockXML))
		}},
		{"GetBucketCors", "", compared, getMissing("?cors")},
		{"GetBucketEncryption", "", compared, getMissing("?encryption")},
		{"GetBucketReplication", "", compared, getMissing("?replication")},
		{"GetBucketWebsite", "", compared, getMissing("?website")},
		{"GetPublicAccessBlock", "", ownOnly, getMissing("?publicAccessBlock")},
	}
}

// bySize returns a case for a small object, and one for a large object.
func bySize(name string, kind caseKind, run func(c *caller, size int64)) []operationCase {
	return []operationCase{
		{name, "small", kind, func(c *caller) { run(c, smallSize) }},
		{name, "large", kind, func(c *caller) { run(c, c.largeSize) }},
	}
}

func contentCases() []operationCase {
	put := func(c *caller, size int64) {
		path := c.newPath()
		c.time(s3Call("PUT", path).sending(c.newBody(size)))
		c.requireSize(path, size)
	}
	post := func(c *caller, size int64) {
		path := c.newPath()
		c.time(c.newForm(path, c.newBody(size).bytes))
		c.requireSize(path, size)
	}
	copyObject := func(c *caller, size int64) {
		path := c.newPath()
		c.time(s3Call("PUT", path).with("X-Amz-Copy-Source", c.object(size)).want("</CopyObjectResult>"))
		c.requireSize(path, size)
	}
	get := func(c *caller, size int64) {
		path := c.object(size)
		c.time(s3Call("GET", path).wantContent(c.contentOf(path)))
	}

	return slices.Concat(bySize("PutObject", compared, put), []operationCase{
		{"PutObject", "empty", compared, func(c *caller) { put(c, 0) }},
		{"PutObject", "large without a hash", compared, func(c *caller) {
			path := c.newPath()
			c.time(s3Call("PUT", path).with(payloadHeader, "UNSIGNED-PAYLOAD").sending(c.newBody(c.largeSize)))
			c.requireSize(path, c.largeSize)
		}},
		{"PutObject", "overwriting", compared, func(c *caller) {
			c.time(s3Call("PUT", c.s3.bucket+"/overwritten").sending(c.newBody(smallSize)))
		}},
		{"PutObject", "If-None-Match", compared, func(c *caller) {
			c.time(s3Call("PUT", c.newPath()).with("If-None-Match", "*").sending(c.newBody(smallSize)))
		}},
	}, bySize("PostObject", compared, post), bySize("CopyObject", compared, copyObject),
		bySize("GetObject", compared, get), []operationCase{
			{"GetObject", "empty", compared, func(c *caller) { get(c, 0) }},
			{"GetObject", "missing", compared, func(c *caller) {
				c.time(s3Call("GET", c.newPath()).wantStatus(http.StatusNotFound))
			}},
			{"GetObject", "end of a large one", compared, func(c *caller) {
				path := c.object(c.largeSize)
				end := c.fixtures[path][c.largeSize-smallSize:]
				c.time(s3Call("GET", path).with("Range", fmt.Sprint("bytes=-", smallSize)).wantContent([]byte(end)))
			}},
		})
}

func objectCases() []operationCase {
	putRetention := func(path string) call {
		until := time.Now().UTC().Add(time.Hour).Format(time.RFC3339)
		return s3Call("PUT", path+"?retention").sendingText(fmt.Sprintf(retentionXML, until))
	}
	putHold := func(path string) call { return s3Call("PUT", path+"?legal-hold").sendingText(holdXML) }
	putTags := func(path string) call { return s3Call("PUT", path+"?tagging").sendingText(tagsXML) }

	// change times a call that sets a property of a new version, and read one that returns it.
	change := func(put func(path string) call, want string) func(*caller) {
		return func(c *caller) {
			path, _ := c.newVersion()
			c.time(put(path))
			c.do(s3Call("GET", put(path).path).want(want))
		}
	}
	read := func(put func(path string) call, want string) func(*caller) {
		return func(c *caller) {
			path := c.once("version with "+want, func() string {
				path, _ := c.newVersion()
				c.do(put(path))
				return path
			})
			c.time(s3Call("GET", put(path).path).want(want))
		}
	}

	return []operationCase{
		{"HeadObject", "", compared, func(c *caller) {
			c.time(s3Call("HEAD", c.object(smallSize)).want(fmt.Sprint("Content-Length: ", smallSize)))
		}},
		{"GetObjectAttributes", "", compared, func(c *caller) {
			attributes := s3Call("GET", c.object(smallSize)+"?attributes").with("X-Amz-Object-Attributes", "ObjectSize")
			c.time(attributes.want(fmt.Sprint("<ObjectSize>", smallSize)))
		}},
		{"GetObjectAcl", "", compared, func(c *caller) {
			c.time(s3Call("GET", c.object(smallSize)+"?acl").want("FULL_CONTROL"))
		}},
		{"PutObjectAcl", "", compared, func(c *caller) {
			c.time(s3Call("PUT", c.object(smallSize)+"?acl").with("X-Amz-Acl", "private"))
		}},
		{"GetObjectTagging", "", compared, read(putTags, "blue")},
		{"PutObjectTagging", "", compared, change(putTags, "blue")},
		{"DeleteObjectTagging", "", compared, func(c *caller) {
			path, _ := c.newVersion()
			c.do(putTags(path))
			c.time(s3Call("DELETE", path+"?tagging"))
			c.do(s3Call("GET", path+"?tagging").wantTimes(0, "blue"))
		}},
		{"GetObjectRetention", "", compared, read(putRetention, "GOVERNANCE")},
		{"PutObjectRetention", "", compared, change(putRetention, "GOVERNANCE")},
		{"GetObjectLegalHold", "", compared, read(putHold, ">ON<")},
		{"PutObjectLegalHold", "", compared, change(putHold, ">ON<")},
	}
}

func deletionCases() []operationCase {
	deleteOne := func(c *caller, size int64) {
		path, _ := c.newObject(size)
		c.time(s3Call("DELETE", path))
		c.requireMissing(path)
	}
	deleteMany := func(c *caller, n int) {
		bucket := c.bucket("deletions")
		c.fill(bucket, n)

		var objects strings.Builder
		for i := range n {
			fmt.Fprintf(&objects, "<Object><Key>%s</Key></Object>", keyInFolder(i))
		}
		c.time(s3Call("POST", bucket+"?delete").sendingText("<Delete>"+objects.String()+"</Delete>").
			wantTimes(n, "<Deleted>"))
		c.requireMissing(bucket + "/" + keyInFolder(n-1))
	}

	return append(bySize("DeleteObject", compared, deleteOne), []operationCase{
		{"DeleteObject", "with versioning", compared, func(c *caller) {
			path, _ := c.newVersion()
			c.time(s3Call("DELETE", path))
			c.requireMissing(path)
		}},
		{"DeleteObject", "by version ID", compared, func(c *caller) {
			path, id := c.newVersion()
			c.time(s3Call("DELETE", path+"?versionId="+id))
			c.requireMissing(path)
		}},
		{"DeleteObjects", "one", compared, func(c *caller) { deleteMany(c, 1) }},
		{"DeleteObjects", "a batch", compared, func(c *caller) { deleteMany(c, c.batch) }},
	}...)
}

func listingCases() []operationCase {
	var cases []operationCase
	for _, list := range []struct{ name, query, entry string }{
		{"ListObjects", "?list-type=2", "<Contents>"},
		{"ListObjectVersions", "?versions", "</Version>"},
	} {
		cases = append(cases, []operationCase{
			{list.name, "one folder", compared, func(c *caller) {
				c.time(s3Call("GET", c.fullBucket()+list.query+"&prefix=001/").wantTimes(folderKeys, list.entry))
			}},
			{list.name, "many keys", compared, func(c *caller) {
				c.time(s3Call("GET", c.fullBucket()+list.query).wantTimes(c.manyKeys, list.entry))
			}},
			{list.name, "all folders", compared, func(c *caller) {
				folders := c.manyKeys / folderKeys
				c.time(s3Call("GET", c.fullBucket()+list.query+"&delimiter=/").wantTimes(folders, "<CommonPrefixes>"))
			}},
			{list.name, "after a write", compared, func(c *caller) {
				folder := c.newName() + "/"
				c.do(s3Call("PUT", c.s3.bucket+"/"+folder+"new").sending(c.newBody(smallSize)))
				c.time(s3Call("GET", c.s3.bucket+list.query+"&prefix="+folder).want(list.entry))
			}},
		}...)
	}
	return cases
}

func multipartCases() []operationCase {
	uploadPart := func(c *caller, size int64) {
		upload := c.newUpload(c.newPath())
		c.time(s3Call("PUT", upload+"&partNumber=1").sending(c.newBody(size)).want("Etag: "))
	}
	copyPart := func(c *caller, size int64) {
		upload := c.newUpload(c.newPath())
		part := s3Call("PUT", upload+"&partNumber=1").with("X-Amz-Copy-Source", c.object(size))
		c.time(part.want("</CopyPartResult>"))
	}
	listParts := func(c *caller, n int) {
		upload := c.once(fmt.Sprint("parts ", n), func() string {
			upload := c.newUpload(c.newPath())
			c.uploadParts(upload, n)
			return upload
		})
		c.time(s3Call("GET", upload).wantTimes(n, "<Part>"))
	}
	complete := func(c *caller, n int) {
		path := c.newPath()
		upload := c.newUpload(path)
		c.time(s3Call("POST", upload).sendingText(c.uploadParts(upload, n)).want("</CompleteMultipartUploadResult>"))
		c.requireSize(path, int64(n-1)*partSize+smallSize)
	}

	// MinIO takes a prefix for a whole key. Without one, it lists what its process remembers.
	listUploads := func(c *caller, open, aborted int) {
		bucket := c.once(fmt.Sprint("uploads ", open, aborted), func() string {
			bucket := c.newBucket()
			for range open {
				c.newUpload(bucket + "/key")
			}
			for range aborted {
				c.do(s3Call("DELETE", c.newUpload(bucket+"/key")))
			}
			return bucket
		})
		c.time(s3Call("GET", bucket+"?uploads&prefix=key").wantTimes(open, "<Upload>"))
	}

	return slices.Concat(bySize("UploadPart", compared, uploadPart), bySize("UploadPartCopy", compared, copyPart),
		[]operationCase{
			{"CreateMultipartUpload", "", compared, func(c *caller) {
				c.time(s3Call("POST", c.newPath()+"?uploads").want("<UploadId>"))
			}},
			{"ListParts", "one part", compared, func(c *caller) { listParts(c, 1) }},
			{"ListParts", "many parts", compared, func(c *caller) { listParts(c, c.manyParts) }},
			{"CompleteMultipartUpload", "one part", compared, func(c *caller) { complete(c, 1) }},
			{"CompleteMultipartUpload", "many parts", compared, func(c *caller) { complete(c, c.manyParts) }},
			{"AbortMultipartUpload", "", compared, func(c *caller) {
				upload := c.newUpload(c.newPath())
				c.uploadParts(upload, 1)
				c.time(s3Call("DELETE", upload))
				c.requireMissing(upload)
			}},
			{"ListMultipartUploads", "one", compared, func(c *caller) { listUploads(c, 1, 0) }},
			{"ListMultipartUploads", "a batch", compared, func(c *caller) { listUploads(c, c.batch, 0) }},
			{"ListMultipartUploads", "a batch has ended", compared, func(c *caller) { listUploads(c, 1, c.batch) }},
			{"ListMultipartUploads", "without a prefix", compared, func(c *caller) {
				bucket := c.bucket("one upload")
				c.once("the upload", func() string { return c.newUpload(bucket + "/key") })
				c.time(s3Call("GET", bucket+"?uploads").want("<Upload>"))
			}},
		})
}
