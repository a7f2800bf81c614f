package accounts

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"gostore/chapter12/internal/secrets"
	"gostore/chapter12/tenants/buckets"
	"gostore/common/service"
)

var (
	// A signature separates the key from its other parts with "/", "," or a space.
	validKey = regexp.MustCompile(`^\w[\w.@-]{0,127}$`)

	notPrintable = regexp.MustCompile(`[^[:graph:]]`)
	quoted       = regexp.MustCompile(`^(".*"|'.*')[,;]?$`) // also as a line of JSON
)

var errInvalidKey = errors.New("a key has up to 128 letters, digits and _ . @ -, and begins with none of . @ -")

// Parse returns an account without a secret. Each of args is a right, BUCKET[:read|:admin], or a
// list of rights with commas.
func Parse(key string, args []string) (Account, error) {
	if !validKey.MatchString(key) {
		return Account{}, errInvalidKey
	}

	account := Account{Key: key}
	for _, arg := range args {
		if err := account.addRights(arg); err != nil {
			return Account{}, fmt.Errorf("right %q: %w", arg, err)
		}
	}
	return account, nil
}

// addRights adds a list of rights.
func (a *Account) addRights(list string) error {
	rights, err := service.SplitList(list)
	if err != nil {
		return err
	}
	if len(rights) == 0 {
		return errors.New("it is empty")
	}

	hasWrite := false
	for _, right := range rights {
		pattern, suffix, hasSuffix := strings.Cut(right, ":")
		if !canMatch(pattern) {
			return errors.New("name a whole bucket, the beginning of bucket names such as app*, or *")
		}

		switch {
		case !hasSuffix:
			a.Write = append(a.Write, pattern)
			hasWrite = true
		case hasWrite: // "photos,backup:read" does not look as if it allowed writing
			return errors.New("it is not clear which buckets the suffix is for: use separate arguments")
		case suffix == "read":
			a.Read = append(a.Read, pattern)
		case suffix == "admin":
			a.Admin = append(a.Admin, pattern)
		default:
			return errors.New("the suffix must be :read or :admin, or none for writing")
		}
	}
	return nil
}

// canMatch reports whether a pattern includes any valid bucket name.
func canMatch(pattern string) bool {
	prefix, isPrefix := strings.CutSuffix(pattern, "*")
	if isPrefix && buckets.CheckName(prefix+"abc") == nil {
		return true
	}
	return buckets.CheckName(prefix) == nil
}

// ReadSecret reads a new secret that is typed or piped. Its errors don't show it.
func ReadSecret(r io.Reader) (string, error) {
	secret, err := secrets.Read(r)
	if err != nil {
		return "", fmt.Errorf("read the secret: %w", err)
	}

	// We cannot know whether its clients have the quotes too.
	if quoted.MatchString(secret) {
		return "", errors.New(`the secret is in quotes: remove them, as "jq -r" and "terraform output -raw" do`)
	}
	if err := checkSecret(secret); err != nil {
		return "", err
	}
	return secret, nil
}

// checkSecret returns an error that says why clients cannot use a secret, but does not show it.
func checkSecret(secret string) error {
	const rule = "a secret has 8 to 128 printable ASCII characters, and no spaces"

	switch {
	case strings.ContainsAny(secret, "\r\n"):
		return fmt.Errorf("%s, but this one has several lines", rule)
	case strings.ContainsAny(secret, " \t"):
		return fmt.Errorf("%s, but this one has a space or a tab", rule)
	case notPrintable.MatchString(secret):
		return fmt.Errorf("%s, but this one has another character, such as a curly quote or a byte order mark", rule)
	case len(secret) < 8 || len(secret) > 128:
		return fmt.Errorf("%s, but this one has %d", rule, len(secret))
	}
	return nil
}
