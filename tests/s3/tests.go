// Package s3 tests the S3 API of chapter 10 and later ones, with minio-go and with requests that it signs itself. A
// chapter runs these tests with the suite:
//
//	go test ./v10 -run TestChapter/shared/S3Put
//
// To add a test, write a function of (*testing.T, *suite.Store), and list it at the top of its file.
package s3

import (
	"slices"

	"gostore/tests/suite"
)

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	return append(suite.Since(10, slices.Concat(objectTests(), deletionTests(), accessTests(), requestTests(), partTests(),
		viewerTests(),
		accountTests(),
		refusalTests(), permissionTests(), lifecycleTests(), formTests(), policyTests(), bucketTests())),
		suite.Since(12, journalTests())...)
}
