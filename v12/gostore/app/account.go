package app

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	admin "gostore/chapter12/admin/app"
)

// firstAccount is the access key of the account that the first start creates.
const firstAccount = "admin"

// finishCreating does the last steps of a new store, and returns lines for its user. After a crash,
// the next start repeats them. It chooses another secret, unless a user may have read the first.
func (s *store) finishCreating(ctx context.Context) (advice string, err error) {
	if !s.dir.IsNew() {
		return "", nil
	}
	if s.cfg.hasRootAccount {
		return "", s.dir.Finish()
	}

	file := shellWord(s.dir.CredentialsFile())
	inFile := "\nIts first account has all rights. For a client, run:\n\n. " + file + "\n\n"
	if s.dir.HasCredentials() {
		return inFile, s.dir.Finish()
	}

	secret := strings.ToLower(rand.Text())
	if err := s.createAccount(ctx, secret); err != nil {
		return "", err
	}

	exports := fmt.Sprintf("export AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s\n", firstAccount, secret)
	exports += fmt.Sprintf("export AWS_ENDPOINT_URL=%s AWS_DEFAULT_REGION=us-east-1\n", shellWord(s.cfg.url()))
	if err := s.dir.WriteCredentials(exports); err != nil {
		return "", err
	}
	if err := s.dir.Finish(); err != nil {
		return "", err
	}

	// Anything but a terminal may be a log.
	if !isTerminal(s.sys.Stdout) {
		return inFile, nil
	}
	return "\nIts first account has all rights. For a client, run these lines, which are also in " + file + ":\n\n" +
		exports + "\n", nil
}

func (s *store) createAccount(ctx context.Context, secret string) error {
	var output bytes.Buffer
	sys := s.adminSystem([]string{"account", "set", "--secret-stdin", firstAccount, "*:admin"})
	sys.Stdin = strings.NewReader(secret)
	sys.Stdout = io.Discard
	sys.Stderr = &output

	if admin.Run(ctx, sys) != 0 {
		return fmt.Errorf("create the first account: %s", reasonIn(output.String()))
	}
	return nil
}

func isTerminal(w io.Writer) bool {
	file, isFile := w.(*os.File)
	if !isFile {
		return false
	}

	_, err := unix.IoctlGetWinsize(int(file.Fd()), unix.TIOCGWINSZ)
	return err == nil
}
