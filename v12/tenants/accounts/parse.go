package accounts

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"gostore/chapter12/tenants/buckets"
	"gostore/common/service"
)

var (
	// A signature separates the key from its other parts with "/", "," or a space.
	validKey    = regexp.MustCompile(`^\w[\w.@-]{0,127}$`)
	validSecret = regexp.MustCompile(`^[[:graph:]]{8,128}$`)
)

var (
	errInvalidKey    = errors.New("a key has up to 128 letters, digits and _ . @ -, and begins with none of . @ -")
	errInvalidSecret = errors.New("a secret has 8 to 128 printable ASCII characters, and no spaces")
)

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

// ReadSecret reads a secret, which may be followed by a line break.
func ReadSecret(r io.Reader) (string, error) {
	const maxInput = 1024

	input, err := io.ReadAll(io.LimitReader(r, maxInput))
	if err != nil {
		return "", fmt.Errorf("read the secret: %w", err)
	}

	secret := strings.TrimRight(string(input), "\r\n")
	if !validSecret.MatchString(secret) {
		return "", errInvalidSecret
	}
	return secret, nil
}
