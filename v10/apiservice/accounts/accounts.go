// Package accounts says who may use the store.
//
// There is one account, the root key. It comes from the settings, and may do everything.
package accounts

// Account is a user of the store.
type Account struct {
	Key    string
	Secret string
}

// String omits the secret, to keep it out of logs.
func (a Account) String() string { return a.Key }

// SecretOf returns the secret if key is the account's access key. The zero value knows no key.
func (a Account) SecretOf(key string) (secret string, known bool) {
	if key == "" || key != a.Key {
		return "", false
	}
	return a.Secret, true
}
