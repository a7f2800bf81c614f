// Package clients runs third-party clients with their usual settings against the newest chapter: tus and S3 clients,
// curl, wget and aria2c. Its tests install most of them from their registries into temporary directories.
//
// If a client is not available, the test is skipped; with CI=true it fails. With the flag -server, the store is
// the one process "gostore server".
package clients
