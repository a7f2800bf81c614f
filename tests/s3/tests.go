// Package s3 tests the S3 API of chapter 10 and later ones, with minio-go and with requests that it signs itself. A
// chapter runs these tests with the suite:
//
//	go test ./v10 -run TestChapter/shared/S3Put
//
// To add a test, write a function of (*testing.T, *suite.Store), and list it at the top of its file.
// [Tests] says which chapters run each list. The exported helpers are for package journal.
package s3

import (
	"slices"

	"gostore/tests/suite"
)

// Tests lists the tests. The linter reports an unlisted test as unused.
func Tests() []suite.Test {
	withRootKey := slices.Concat(objectTests(), deletionTests(), accessTests(), requestTests(), partTests(),
		viewerTests(), refusalTests(), faultTests(), bucketTests(), keyTests(), timeTests(), splitTests(),
		versioningChangeTests(), clientTests())
	rest := slices.Concat(accountTests(), permissionTests(), policyTests(), formTests(), tagTests(),
		attributeTests(), lifecycleTests(), operatorTests(), pieceTests(), restTests(), hopelessTests(), quotaTests(),
		lockTests(), defaultTests(), trailerTests(), givenUpTests(), changeTests(), logTests(),
		clientTestsOfChapter12(),
		againTests())

	return slices.Concat(suite.Since(10, withRootKey), suite.Between(10, 11, leftOutTests()), suite.Since(12, rest))
}
