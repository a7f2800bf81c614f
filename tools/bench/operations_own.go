package main

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// nativePath returns the path at which the native API has the object BUCKET/KEY.
func nativePath(path string) string { return "objects/" + url.PathEscape(path) }

func nativeCases() []operationCase {
	put := func(c *caller, size int64) {
		path := c.newPath()
		b := c.newBody(size)
		c.time(nativeCall("PUT", nativePath(path)).with("Digest", "SHA-256="+b.digest.String()).sending(b))
		c.requireSize(path, size)
	}
	get := func(c *caller, size int64) {
		path := c.object(size)
		c.time(nativeCall("GET", nativePath(path)).wantContent(c.contentOf(path)))
	}
	remove := func(query string) func(*caller) {
		return func(c *caller) {
			path, _ := c.newObject(smallSize)
			c.time(nativeCall("DELETE", nativePath(path)+query))
			c.requireMissing(path)
		}
	}

	return slices.Concat(bySize("native PUT", ownOnly, put), bySize("native GET", ownOnly, get), []operationCase{
		{"native HEAD", "", ownOnly, func(c *caller) {
			c.time(nativeCall("HEAD", nativePath(c.object(smallSize))).want("X-Object-Version: 1"))
		}},
		{"native DELETE", "", ownOnly, remove("")},
		{"native DELETE", "by version", ownOnly, remove("?version=1")},
		{"native versions", "of one object", ownOnly, func(c *caller) {
			c.time(nativeCall("GET", "versions/"+url.PathEscape(c.object(smallSize))).want(`"hash"`))
		}},
		{"native versions", "of the store", ownOnly, func(c *caller) {
			c.time(nativeCall("GET", "versions/").wantTimes(c.manyKeys, `"`+c.fullBucket()+"/"))
		}},
		{"native locate", "", ownOnly, func(c *caller) {
			blob := bodyOf(c.contentOf(c.object(smallSize)))
			c.time(nativeCall("GET", "locate/"+url.PathEscape(blob.digest.String())).want(`"0":`))
		}},
	})
}

func tusCases() []operationCase {
	tus := func(method, path string) call { return nativeCall(method, path).with("Tus-Resumable", "1.0.0") }
	create := func(path string, size int64) call {
		return tus("POST", nativePath(path)).with("Upload-Length", fmt.Sprint(size)).want("Location: ")
	}
	begin := func(c *caller, path string, size int64) string {
		return strings.TrimPrefix(c.do(create(path, size)).header.Get("Location"), "/")
	}
	patch := func(c *caller, size int64) {
		path := c.newPath()
		send := tus("PATCH", begin(c, path, size)).with("Content-Type", "application/offset+octet-stream")
		c.time(send.with("Upload-Offset", "0").sending(c.newBody(size)))
		c.requireSize(path, size)
	}

	return append(bySize("tus PATCH", ownOnly, patch), []operationCase{
		{"tus OPTIONS", "", ownOnly, func(c *caller) {
			c.time(tus("OPTIONS", nativePath(c.newPath())).want("Tus-Version: "))
		}},
		{"tus POST", "", ownOnly, func(c *caller) { c.time(create(c.newPath(), smallSize)) }},
		{"tus HEAD", "", ownOnly, func(c *caller) {
			c.time(tus("HEAD", begin(c, c.newPath(), smallSize)).want("Upload-Offset: 0"))
		}},
		{"tus DELETE", "", ownOnly, func(c *caller) {
			upload := begin(c, c.newPath(), smallSize)
			c.time(tus("DELETE", upload))
			c.do(tus("HEAD", upload).wantStatus(http.StatusNotFound))
		}},
	}...)
}

// adminCases has the commands that walk a bucket.
func adminCases() []operationCase {
	now := func() string { return time.Now().Format(time.RFC3339Nano) }

	// backups returns a bucket with locked keys, and the times before and after they were stored.
	backups := func(c *caller) (bucket, whenEmpty, whenFull string) {
		bucket = c.lockedBucket("admin")
		whenEmpty = c.once("when empty", now)
		whenFull = c.once("when full", func() string {
			c.do(s3Call("PUT", bucket+"?object-lock").sendingText(lockXML))
			c.fill(bucket, c.lockedKeys)
			return now()
		})
		return bucket, whenEmpty, whenFull
	}
	allKeys := func(c *caller, field string) string { return fmt.Sprintf(`"%s":{"count":%d,`, field, c.lockedKeys) }

	return []operationCase{
		{"admin usage", "of the store", ownOnly, func(c *caller) {
			c.timeCommand(fmt.Sprintf(`"%s":{"objects":%d,`, c.fullBucket(), c.manyKeys), "usage")
		}},
		{"admin quota", "many keys", ownOnly, func(c *caller) {
			used := fmt.Sprintf(`"used":%d`, c.manyKeys*smallSize)
			c.once("quota", func() string {
				c.command(used, "quota", "set", c.fullBucket(), "1GiB") // waits for caches
				return ""
			})
			c.timeCommand(used, "quota")
		}},
		{"admin lock extend", "", ownOnly, func(c *caller) {
			bucket, _, _ := backups(c)
			c.numExtensions++
			days := strconv.Itoa(1 + c.numExtensions)
			c.timeCommand(allKeys(c, "locked"), "lock", "extend", bucket, "--compliance-days", days)
		}},
		{"admin rewind", "", ownOnly, func(c *caller) {
			bucket, whenEmpty, whenFull := backups(c)
			rewind := []string{"rewind", bucket, "--accept-removals"} // it cannot ask maintenance
			c.timeCommand(allKeys(c, "hidden"), append(rewind, "--to", whenEmpty, "--allow-empty")...)
			c.timeCommand(allKeys(c, "restored"), append(rewind, "--to", whenFull)...)
		}},
	}
}
