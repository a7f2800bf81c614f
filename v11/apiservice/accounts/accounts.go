// Package accounts reads and writes the file that says who may use the S3 API.
package accounts

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// All stands for every bucket.
const All = "*"

// Account is a user of the S3 API.
type Account struct {
	Key    string   `json:"key"`
	Secret string   `json:"secret"`
	Read   []string `json:"read,omitempty"`  // buckets
	Write  []string `json:"write,omitempty"` // buckets that the account may also create and read
}

// String omits the secret, to keep it out of logs.
func (a Account) String() string { return a.Key }

// MayRead reports whether the account may read a bucket.
func (a Account) MayRead(bucket string) bool {
	return has(a.Read, bucket) || a.MayWrite(bucket)
}

// MayWrite reports whether the account may change a bucket.
func (a Account) MayWrite(bucket string) bool { return has(a.Write, bucket) }

func has(buckets []string, bucket string) bool {
	return slices.Contains(buckets, bucket) || slices.Contains(buckets, All)
}

// checkPause is the minimum time between two checks for a change of the file.
const checkPause = time.Second

// File is a file with accounts. It notices changes within checkPause. It is safe for concurrent use.
type File struct {
	path string

	mu       sync.Mutex
	checked  time.Time
	modified time.Time
	accounts []Account
}

// Open reads the accounts in a file. If the file does not exist, there are none.
func Open(path string) (*File, error) {
	f := &File{path: path}
	return f, f.reload()
}

// Find returns the account with this key.
func (f *File) Find(key string) (Account, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.checked) > checkPause {
		_ = f.reload() // after an error, the last known accounts stay valid
	}
	i := slices.IndexFunc(f.accounts, func(a Account) bool { return a.Key == key })
	if i < 0 {
		return Account{}, false
	}
	return f.accounts[i], true
}

// reload reads the file if it has changed.
func (f *File) reload() error {
	f.checked = time.Now()
	info, err := os.Stat(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		f.accounts, f.modified = nil, time.Time{}
		return nil
	}
	if err != nil || info.ModTime().Equal(f.modified) {
		return err
	}
	accounts, err := Read(f.path)
	if err == nil {
		f.accounts, f.modified = accounts, info.ModTime()
	}
	return err
}

// Read returns the accounts in a file, or none if it does not exist.
func Read(path string) (accounts []Account, err error) {
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(content, &accounts)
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
	return nil
}
