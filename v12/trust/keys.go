package trust

import (
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"unicode"

	"gostore/chapter12/internal/secrets"
	"gostore/common/service"
)

// Key is a secret of the store. It seals the accounts, and a CA is derived from it.
type Key [32]byte

// Keys are the keys in ACCOUNTS_KEY. A program uses the first, and accepts each of them.
type Keys []Key

// parseKey accepts no passwords, because anyone who has seen a certificate or a copy of the accounts
// could try to guess one. Its error does not show the text.
func parseKey(text string) (Key, error) {
	const rule = `it must be 64 hexadecimal digits, as from "openssl rand -hex 32"`

	text = strings.Trim(text, `"'`) // "docker run --env-file" and jq leave them
	if i := strings.IndexFunc(text, isNotHex); i >= 0 {
		return Key{}, fmt.Errorf("%s, but character %d is something else, which may be invisible", rule, i+1)
	}

	secret, err := hex.DecodeString(text)
	if err != nil || len(secret) != len(Key{}) {
		return Key{}, fmt.Errorf("%s, but it has %d", rule, len(text))
	}
	return Key(secret), nil
}

func isNotHex(r rune) bool { return !unicode.Is(unicode.ASCII_Hex_Digit, r) }

// ReadKey reads one key that is typed or piped.
func ReadKey(r io.Reader) (Key, error) {
	text, err := secrets.Read(r)
	if err != nil {
		return Key{}, err
	}
	return parseKey(text)
}

func readKeys(env *service.Env) Keys {
	var keys Keys
	for i, text := range env.List("ACCOUNTS_KEY", "the store's key; during a change, the new and the old one") {
		key, err := parseKey(text)
		if err != nil {
			env.Invalidf("ACCOUNTS_KEY: key %d: %w", i+1, err)
			continue
		}
		keys = append(keys, key)
	}
	return keys
}
