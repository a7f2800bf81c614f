// Package accounts says who may use the store, and how much of it.
package accounts

import (
	"bytes"
	"cmp"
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
	Key       string   `json:"key"`
	Secret    string   `json:"secret"`
	OldSecret string   `json:"oldSecret,omitempty"` // also valid, until clients have the new one
	Read      []string `json:"read,omitempty"`      // buckets
	Write     []string `json:"write,omitempty"`     // buckets that the account may also create and read
	Admin     []string `json:"admin,omitempty"`     // buckets that it may also write: see MayAdminister
}

// String omits the secret, to keep it out of logs.
func (a Account) String() string { return a.Key }

// MayRead reports whether the account may read a bucket.
func (a Account) MayRead(bucket string) bool {
	return has(a.Read, bucket) || a.MayWrite(bucket)
}

// MayWrite reports whether the account may change a bucket.
func (a Account) MayWrite(bucket string) bool { return has(a.Write, bucket) || a.MayAdminister(bucket) }

// MayAdminister reports whether the account may publish a bucket or destroy its old versions.
func (a Account) MayAdminister(bucket string) bool { return has(a.Admin, bucket) }

func has(buckets []string, bucket string) bool {
	return slices.Contains(buckets, bucket) || slices.Contains(buckets, All)
}

// checkPause is the time between two reads of the file.
const checkPause = 250 * time.Millisecond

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
	return &File{path: path, accounts: accounts}, err
}

func (f *File) find(key string) (Account, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	i := slices.IndexFunc(f.accounts, func(a Account) bool { return a.Key == key })
	if i < 0 {
		return Account{}, false
	}
	return f.accounts[i], true
}

// Authenticate returns the account that has signed a request, if any. It calls verify for each secret of that account.
// The result has the matching one as its Secret.
func (f *File) Authenticate(verify func(signature.Secrets) (signature.Signature, error)) (
	a Account, signed signature.Signature, err error) {
	signed, err = verify(func(key string) (_ string, known bool) {
		a, known = f.find(key)
		return a.Secret, known
	})
	if err != nil && a.OldSecret != "" {
		a.Secret = a.OldSecret
		signed, err = verify(func(string) (string, bool) { return a.Secret, true })
	}
	if err != nil {
		return Account{}, signed, err
	}
	return a, signed, nil
}

// Current returns an account with the permissions that it has now. It has none if its secret is no longer valid.
func (f *File) Current(a Account) Account {
	if now, _ := f.find(a.Key); a.Secret != "" && (a.Secret == now.Secret || a.Secret == now.OldSecret) {
		now.Secret = a.Secret
		return now
	}
	return Account{Key: a.Key}
}

// Watch follows changes of the file until ctx is done. While the file has an error, the old accounts stay valid: a typo
// should not lock everybody out.
func (f *File) Watch(ctx context.Context, log *slog.Logger) {
	for ctx.Err() == nil {
		accounts, err := Read(f.path)
		if err != nil && err.Error() != fmt.Sprint(f.Err()) {
			log.Error("cannot read the accounts: the old ones stay valid, even if you have removed them", "error", err)
		}
		f.mu.Lock()
		if f.err = err; err == nil {
			f.accounts = accounts
		}
		f.mu.Unlock()
		select {
		case <-ctx.Done():
		case <-time.After(checkPause):
		}
	}
}

// Err returns the error that keeps Watch from using the file, or nil.
func (f *File) Err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

// Read returns the accounts in a file, or none if it does not exist.
func Read(path string) (accounts []Account, err error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		strict := json.NewDecoder(bytes.NewReader(content))
		strict.DisallowUnknownFields()                                            // such as "disabled"
		err = cmp.Or(json.Unmarshal(content, new(any)), strict.Decode(&accounts)) // Decode ignores text after the list
	}
	for i, a := range accounts {
		isRepeated := slices.ContainsFunc(accounts[:i], func(earlier Account) bool { return earlier.Key == a.Key })
		if a.Key == "" || a.Secret == "" || isRepeated {
			err = cmp.Or(err, fmt.Errorf("account %d has no key, no secret, or the key of another account", i+1))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("accounts in %s: %w", path, err)
	}
	return accounts, nil
}

// Write replaces a file atomically. Only the owner can read the new file.
func Write(path string, accounts []Account) error {
	content, err := json.MarshalIndent(accounts, "", "\t")
	if err != nil {
		return err
	}
	temp, err := os.CreateTemp(filepath.Dir(path), ".accounts-*")
	if err != nil {
		return err
	}
	_, err = temp.Write(append(content, '\n'))
	if err = errors.Join(err, temp.Sync(), temp.Close()); err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(temp.Name()))
	}
	return files.SyncDir(filepath.Dir(path)) // or a power cut could bring back a removed key
}
