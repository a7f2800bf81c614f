// Package accounts says who may use the store.
//
// All accounts are one encrypted document in Elasticsearch. Commands change it through a [Vault].
// Each API service keeps a copy in a [Directory], and requests use only that copy.
package accounts

import "strings"

// All stands for every bucket.
const All = "*"

// Account is a user of the store.
type Account struct {
	Key       string `json:"key"`
	Secret    string `json:"secret"`
	OldSecret string `json:"oldSecret,omitempty"` // also valid, until clients have the new one

	// The buckets for which the account has each right. Write includes Read, and Admin includes
	// both. "app*" stands for all buckets whose names begin with "app".
	Read  []string `json:"read,omitempty"`
	Write []string `json:"write,omitempty"` // create the bucket, and change it
	Admin []string `json:"admin,omitempty"` // publish it, and destroy its old versions
}

// String omits the secret, to keep it out of logs.
func (a Account) String() string { return a.Key }

// MayRead reports whether the account may read a bucket.
func (a Account) MayRead(bucket string) bool {
	return includesBucket(a.Read, bucket) || a.MayWrite(bucket)
}

// MayWrite reports whether the account may change a bucket.
func (a Account) MayWrite(bucket string) bool {
	return includesBucket(a.Write, bucket) || a.MayAdminister(bucket)
}

// MayAdminister reports whether the account may publish a bucket or destroy its old versions.
func (a Account) MayAdminister(bucket string) bool {
	return includesBucket(a.Admin, bucket)
}

func includesBucket(patterns []string, bucket string) bool {
	for _, pattern := range patterns {
		if pattern == bucket {
			return true
		}
		if prefix, ok := strings.CutSuffix(pattern, "*"); ok && strings.HasPrefix(bucket, prefix) {
			return true
		}
	}
	return false
}

// hasSecret reports whether secret is one of the account's valid secrets.
func (a Account) hasSecret(secret string) bool {
	if secret == "" {
		return false
	}
	return secret == a.Secret || secret == a.OldSecret
}
