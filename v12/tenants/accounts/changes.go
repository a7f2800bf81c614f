package accounts

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
)

// AbsentError means that a change has not found its account or secret.
type AbsentError string

func (e AbsentError) Error() string { return string(e) }

// Set creates an account from [Parse], or replaces its rights. If wanted has a secret, that becomes
// the account's only one. Otherwise a new account gets a random secret, which Set returns.
func (v *Vault) Set(ctx context.Context, wanted Account) (newSecret string, existed bool, err error) {
	if err := v.checkNotRoot(wanted.Key); err != nil {
		return "", false, err
	}

	random := rand.Text()
	var saved Account
	err = v.update(ctx, func(accounts []Account) ([]Account, error) {
		saved = wanted

		i := indexOf(accounts, wanted.Key)
		existed = i >= 0
		if !existed {
			saved.Secret = cmp.Or(wanted.Secret, random)
			return append(accounts, saved), nil
		}

		if wanted.Secret == "" {
			saved.Secret = accounts[i].Secret
			saved.OldSecret = accounts[i].OldSecret
		}
		accounts[i] = saved
		return accounts, nil
	})
	if err != nil {
		return "", false, err
	}

	if saved.Secret != random {
		return "", existed, nil
	}
	return random, existed, nil
}

// Rotate gives an account a second secret, and returns it.
func (v *Vault) Rotate(ctx context.Context, key string) (newSecret string, err error) {
	newSecret = rand.Text()
	err = v.updateExisting(ctx, key, func(accounts []Account, i int) ([]Account, error) {
		if accounts[i].OldSecret != "" {
			return nil, fmt.Errorf("%s has two secrets: revoke the older one first", key)
		}

		accounts[i].OldSecret = accounts[i].Secret
		accounts[i].Secret = newSecret
		return accounts, nil
	})
	if err != nil {
		return "", err
	}
	return newSecret, nil
}

// Revoke removes the older of an account's two secrets.
func (v *Vault) Revoke(ctx context.Context, key string) error {
	return v.updateExisting(ctx, key, func(accounts []Account, i int) ([]Account, error) {
		if accounts[i].OldSecret == "" {
			return nil, AbsentError(key + " has only one secret: rotate it first, or remove the account")
		}

		accounts[i].OldSecret = ""
		return accounts, nil
	})
}

// Remove removes an account.
func (v *Vault) Remove(ctx context.Context, key string) error {
	return v.updateExisting(ctx, key, func(accounts []Account, i int) ([]Account, error) {
		return slices.Delete(accounts, i, i+1), nil
	})
}

// updateExisting is like update, but also passes the position of an account to change. A missing
// account is an error: after a typo, the operator must not believe that a key is revoked.
func (v *Vault) updateExisting(ctx context.Context, key string, change func([]Account, int) ([]Account, error)) error {
	if err := v.checkNotRoot(key); err != nil {
		return err
	}

	return v.update(ctx, func(accounts []Account) ([]Account, error) {
		i := indexOf(accounts, key)
		if i < 0 {
			return nil, AbsentError(fmt.Sprintf("there is no account %q", key))
		}
		return change(accounts, i)
	})
}

func (v *Vault) checkNotRoot(key string) error {
	if key != "" && key == v.rootKey {
		return fmt.Errorf("%s is S3_ROOT_KEY: change it in the settings of the API services", key)
	}
	return nil
}

// indexOf returns the position of the account with a key, or -1.
func indexOf(accounts []Account, key string) int {
	return slices.IndexFunc(accounts, func(account Account) bool { return account.Key == key })
}
