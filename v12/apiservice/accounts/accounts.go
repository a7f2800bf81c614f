// Package accounts says who may use the store, and how much of it.
package accounts

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"gostore/chapter12/apiservice/signature"
	"gostore/common/files"
)

// All stands for every bucket.
const All = "*"

// Account is a user of the store.
type Account struct {
	Key       string `json:"key"`
	Secret    string `json:"secret"`
	OldSecret string `json:"oldSecret,omitempty"` // also valid, until clients have the new one

	// The buckets for which the account has each right. Write includes Read, and Admin includes
	// both.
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

func includesBucket(buckets []string, bucket string) bool {
	return slices.Contains(buckets, bucket) || slices.Contains(buckets, All)
}

// reloadInterval is the time between two reads of the file.
const reloadInterval = 250 * time.Millisecond

// File is a file with accounts. It is safe for concurrent use.
type File struct {
	path string

	mu       sync.Mutex
	accounts []Account
	err      error // of the last read
}

// Open reads the accounts in a file. If the file does not exist, there are none.
func Open(path string) (*File, error) {
	accounts, err := Read(path)
	if err != nil {
		return nil, err
	}
	return &File{path: path, accounts: accounts}, nil
}

// find returns the account with an access key, and whether there is one.
func (f *File) find(key string) (account Account, known bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	for _, account := range f.accounts {
		if account.Key == key {
			return account, true
		}
	}
	return Account{}, false
}

// Authenticate returns the account that has signed a request, or the zero value for an anonymous
// request. It calls verify with the account's secret, and if that fails with its old one. In the
// returned account, Secret is the secret that matched.
func (f *File) Authenticate(verify func(signature.Secrets) (signature.Signature, error)) (
	Account, signature.Signature, error) {
	// Only verify can read the access key from the request. We learn it when verify asks for the
	// secret.
	var account Account
	findSecret := func(key string) (string, bool) {
		found, known := f.find(key)
		account = found
		return found.Secret, known
	}

	signed, err := verify(findSecret)
	if err != nil && account.OldSecret != "" {
		account.Secret = account.OldSecret
		oldSecret := func(string) (string, bool) { return account.OldSecret, true }
		signed, err = verify(oldSecret)
	}
	if err != nil {
		return Account{}, signature.Signature{}, err
	}
	return account, signed, nil
}

// Current returns an account with the permissions that it has now. The result has no permissions if
// the account was removed, or if account.Secret is no longer valid.
func (f *File) Current(account Account) Account {
	current, known := f.find(account.Key)
	if !known || !current.hasSecret(account.Secret) {
		return Account{Key: account.Key}
	}

	current.Secret = account.Secret
	return current
}

// hasSecret reports whether secret is one of the account's valid secrets.
func (a Account) hasSecret(secret string) bool {
	if secret == "" {
		return false
	}
	return secret == a.Secret || secret == a.OldSecret
}

// Watch follows changes of the file until ctx is done. While the file has an error, the old
// accounts stay valid: a typo should not lock everybody out.
func (f *File) Watch(ctx context.Context, log *slog.Logger) {
	for ctx.Err() == nil {
		f.reload(log)

		select {
		case <-ctx.Done():
		case <-time.After(reloadInterval):
		}
	}
}

// reload reads the file again. If that fails, it keeps the old accounts, and logs the error unless
// the previous read had the same error.
func (f *File) reload(log *slog.Logger) {
	accounts, err := Read(f.path)
	if err != nil {
		previousErr := f.Err()
		if previousErr == nil || previousErr.Error() != err.Error() {
			log.Error("cannot read the accounts: the old ones stay valid, even if you have removed them", "error", err)
		}
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	f.err = err
	if err == nil {
		f.accounts = accounts
	}
}

// Err returns the error that keeps Watch from using the file, or nil.
func (f *File) Err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

// Read returns the accounts in a file, or none if it does not exist.
func Read(path string) ([]Account, error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("accounts in %s: %w", path, err)
	}

	accounts, err := parseAccounts(content)
	if err != nil {
		return nil, fmt.Errorf("accounts in %s: %w", path, err)
	}
	return accounts, nil
}

// parseAccounts decodes a JSON list of accounts. It is strict, because an ignored mistake could
// leave a key working.
func parseAccounts(content []byte) ([]Account, error) {
	// Unmarshal notices text after the list, which a Decoder ignores.
	var anyValue any
	if err := json.Unmarshal(content, &anyValue); err != nil {
		return nil, err
	}

	var accounts []Account
	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.DisallowUnknownFields() // such as "disabled"
	if err := decoder.Decode(&accounts); err != nil {
		return nil, err
	}

	seenKeys := map[string]bool{}
	for i, account := range accounts {
		if account.Key == "" || account.Secret == "" || seenKeys[account.Key] {
			return nil, fmt.Errorf("account %d has no key, no secret, or the key of another account", i+1)
		}
		seenKeys[account.Key] = true
	}
	return accounts, nil
}

// Write replaces a file atomically. Only the owner can read the new file.
func Write(path string, accounts []Account) error {
	content, err := json.MarshalIndent(accounts, "", "\t")
	if err != nil {
		return err
	}
	content = append(content, '\n')

	dir := filepath.Dir(path)
	temp, err := os.CreateTemp(dir, ".accounts-*")
	if err != nil {
		return err
	}
	if err := writeAndRename(temp, content, path); err != nil {
		removeErr := os.Remove(temp.Name())
		return errors.Join(err, removeErr)
	}

	return files.SyncDir(dir) // or a power cut could bring back a removed key
}

// writeAndRename writes content to temp, syncs it, and renames it to path. It always closes temp.
func writeAndRename(temp *os.File, content []byte, path string) error {
	defer func() { _ = temp.Close() }() // for the early returns, which have an error already

	if _, err := temp.Write(content); err != nil {
		return err
	}
	if err := temp.Sync(); err != nil {
		return err
	}
	if err := temp.Close(); err != nil {
		return err
	}
	return os.Rename(temp.Name(), path)
}
