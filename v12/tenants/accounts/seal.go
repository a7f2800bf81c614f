package accounts

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
)

// To verify a signature we need the secret itself, so we cannot store a hash as for a password. The
// accounts are sealed instead: encrypted, in a way that also detects any change.

// ErrUnreadable means that the document exists, but is damaged or needs another key.
var ErrUnreadable = errors.New("the accounts cannot be opened")

// errLaterFormat means that a key has opened the document, but a later release has written it.
var errLaterFormat = fmt.Errorf("%w: their format is not known: upgrade this machine", ErrUnreadable)

// keySize is the size of a key in bytes, for AES-256.
const keySize = 32

// document is what Elasticsearch stores.
type document struct {
	Sealed []byte `json:"sealed"` // a random nonce, the encrypted JSON list, and a tag
}

// Keys are the keys in ACCOUNTS_KEY. The first one seals, and any of them opens.
type Keys []cipher.AEAD

// parseKey accepts no passwords, because anyone with a copy of the document could try to guess one.
func parseKey(text string) (cipher.AEAD, error) {
	key, err := hex.DecodeString(text)
	if err != nil || len(key) != keySize {
		return nil, errors.New(`it must be 64 hexadecimal digits, as from "openssl rand -hex 32"`)
	}

	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// seal returns the JSON of a document with these accounts. No two results are equal.
func (k Keys) seal(accounts []Account) (json.RawMessage, error) {
	plain, err := json.Marshal(accounts)
	if err != nil {
		return nil, err
	}

	sealed := k[0].Seal(nil, nil, plain, nil)
	return json.Marshal(document{Sealed: sealed})
}

// open returns the accounts in the JSON of a document, or ErrUnreadable. A source of nil stands for
// a missing document, which has no accounts.
func (k Keys) open(source json.RawMessage) ([]Account, error) {
	if source == nil {
		return nil, nil
	}
	if len(k) == 0 {
		return nil, fmt.Errorf("%w: the store has accounts, but ACCOUNTS_KEY is not set", ErrUnreadable)
	}

	var stored document
	if err := json.Unmarshal(source, &stored); err != nil || len(stored.Sealed) == 0 {
		return nil, fmt.Errorf("%w: their document is damaged", ErrUnreadable)
	}

	for _, key := range k {
		if plain, err := key.Open(nil, nil, stored.Sealed, nil); err == nil {
			return decodeAccounts(plain)
		}
	}
	return nil, fmt.Errorf("%w: ACCOUNTS_KEY is wrong, or their document is damaged", ErrUnreadable)
}

// decodeAccounts refuses unknown fields, with which a later release may restrict an account.
func decodeAccounts(plain []byte) ([]Account, error) {
	decoder := json.NewDecoder(bytes.NewReader(plain))
	decoder.DisallowUnknownFields()

	var accounts []Account
	if err := decoder.Decode(&accounts); err != nil {
		return nil, errLaterFormat // err might quote a secret
	}
	return accounts, nil
}
