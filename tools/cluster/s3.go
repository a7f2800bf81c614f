package cluster

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// HasS3 reports whether a chapter's API services speak S3 too.
func HasS3(chapter string) bool { return has(chapter, "apiservice/s3") }

// Account is an account for S3 requests.
type Account struct {
	Key       string   `json:"key"`
	Secret    string   `json:"secret"`
	OldSecret string   `json:"oldSecret,omitempty"`
	Read      []string `json:"read,omitempty"` // buckets
	Write     []string `json:"write,omitempty"`
	Admin     []string `json:"admin,omitempty"`
}

// Account returns an account with all permissions. The first start in a directory creates it, and later ones keep
// it.
func (c *Cluster) Account() (Account, error) {
	file := c.accountsFile()
	content, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		all := []Account{{Key: "gostore", Secret: strings.ToLower(rand.Text()), Admin: []string{"*"}}}
		if content, err = json.Marshal(all); err == nil {
			err = os.WriteFile(file, content, 0o600)
		}
	}
	var all []Account
	if err == nil {
		err = json.Unmarshal(content, &all)
	}
	if err != nil || len(all) == 0 {
		return Account{}, errors.Join(err, errors.New("no account in "+file))
	}
	return all[0], nil
}

func (c *Cluster) accountsFile() string { return filepath.Join(c.cfg.Dir, "accounts.json") }
