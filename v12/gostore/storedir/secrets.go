package storedir

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"

	"gostore/chapter12/trust"
	"gostore/common/files"
)

// KeyFile returns the path of the store's key.
func (d *Dir) KeyFile() string { return d.join("key") }

// CredentialsFile returns the path of the first account's secret. The store never reads it.
func (d *Dir) CredentialsFile() string { return d.join("credentials") }

// CreateKey writes a random key, unless there is one.
func (d *Dir) CreateKey() error {
	if exists(d.KeyFile()) {
		return nil
	}

	var key trust.Key
	rand.Read(key[:]) // never fails
	return writePrivate(d.KeyFile(), hex.EncodeToString(key[:])+"\n")
}

// ReadKey returns the key as a value for ACCOUNTS_KEY. The error does not show it.
func (d *Dir) ReadKey() (string, error) {
	file, err := os.Open(d.KeyFile())
	if err != nil {
		return "", err
	}
	defer file.Close() // opened for reading

	key, err := trust.ReadKey(file)
	if err != nil {
		return "", &os.PathError{Op: "read", Path: d.KeyFile(), Err: err}
	}
	return hex.EncodeToString(key[:]), nil
}

// HasCredentials reports whether that file exists.
func (d *Dir) HasCredentials() bool { return exists(d.CredentialsFile()) }

// WriteCredentials replaces that file.
func (d *Dir) WriteCredentials(text string) error {
	return writePrivate(d.CredentialsFile(), text)
}

// writePrivate writes a file that only the owner can read. After a crash it is complete or missing.
func writePrivate(path, text string) error {
	temp, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}

	_, writeErr := temp.WriteString(text)
	syncErr := temp.Sync()
	if err := errors.Join(writeErr, syncErr, temp.Close()); err != nil {
		return err
	}

	if err := os.Rename(temp.Name(), path); err != nil {
		return err
	}
	return files.SyncDir(filepath.Dir(path))
}
