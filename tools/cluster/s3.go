package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// HasS3 reports whether a chapter's API services speak S3 too.
func HasS3(chapter string) bool { return has(chapter, "apiservice/s3") }

// AccountsKey is the ACCOUNTS_KEY of all clusters, unless Config.Env has another. It is no secret: their native API
// is open anyway.
const AccountsKey = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

// rootKey is the S3_ROOT_KEY of all clusters.
const rootKey = "gostore"

// Account is an account for S3 requests.
type Account struct {
	Key    string
	Secret string
	Read   []string // buckets
	Write  []string
	Admin  []string
}

// Account returns the root account, which has all permissions. The first start in a directory writes its secret to
// the file root-secret, and later ones keep it.
func (c *Cluster) Account() (Account, error) {
	if err := os.MkdirAll(c.cfg.Dir, 0o755); err != nil {
		return Account{}, err
	}

	file := c.secretFile()
	secret, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		secret = []byte(strings.ToLower(rand.Text()))
		err = os.WriteFile(file, secret, 0o600)
	}
	if err != nil {
		return Account{}, err
	}
	return Account{Key: rootKey, Secret: strings.TrimSpace(string(secret)), Admin: []string{"*"}}, nil
}

func (c *Cluster) secretFile() string { return filepath.Join(c.cfg.Dir, "root-secret") }

// AccountCommand returns "admin account", or in earlier chapters "account", with the settings of this store. The
// caller runs it.
func (c *Cluster) AccountCommand(ctx context.Context, args ...string) *exec.Cmd {
	if HasAdmin(c.cfg.Chapter) {
		return c.Admin(ctx, append([]string{"account"}, args...)...)
	}
	return c.command(ctx, "account", args)
}

// AccountShellCommand returns the shell command that runs the program account, without arguments.
func (c *Cluster) AccountShellCommand() string { return c.tool("account").Command() }

// planS3 gives the API services their S3 addresses and accounts.
func (c *Cluster) planS3() error {
	if len(c.cfg.S3) == 0 {
		return nil
	}

	root, err := c.Account()
	if err != nil {
		return err
	}
	defaults := []string{ // Config.Env may replace them
		"NATIVE_API=open", "ACCOUNTS_KEY=" + AccountsKey, "S3_ROOT_KEY=" + root.Key, "S3_ROOT_SECRET=" + root.Secret,
	}

	for i, p := range c.API {
		p.S3 = c.cfg.S3[i]
		p.secretFile = c.secretFile()
		p.Env = slices.Concat(defaults, p.Env, []string{"S3_ADDRESS=" + p.S3})
	}
	return nil
}
