package accounts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"gostore/chapter12/apiservice/signature"
	"gostore/common/httpd"
)

const (
	reloadInterval = time.Second

	// maxAge limits how long a revoked key keeps working on a service that cannot read the accounts.
	maxAge = 5 * time.Second
)

// Directory is an API service's copy of the accounts. It is safe for concurrent use.
type Directory struct {
	cfg  Config
	load func(context.Context) ([]Account, error)

	mu       sync.Mutex
	accounts map[string]Account // by access key
	readAt   time.Time          // when the read that returned them was sent
	readErr  error              // of the last read
}

// NewDirectory returns a directory that gets the accounts from load, such as [Vault.Load]. Until
// it has called that, it knows only the root account.
func NewDirectory(cfg Config, load func(context.Context) ([]Account, error)) *Directory {
	return &Directory{cfg: cfg, load: load}
}

// Find returns the account with an access key, or the zero value if there is none. While the copy
// cannot be used, it returns a 503 for every key except the root key and "".
func (d *Directory) Find(key string) (Account, error) {
	if key == "" {
		return Account{}, nil
	}
	if key == d.cfg.Root.Key {
		return d.cfg.Root, nil
	}

	accounts, err := d.usableCopy()
	if err != nil {
		return Account{}, err
	}
	return accounts[key], nil
}

// Authenticate returns the account that has signed a request, or the zero value for an anonymous
// request. It calls verify with the account's secret, and if that fails with its old one. In the
// returned account, Secret is the secret that matched.
func (d *Directory) Authenticate(verify func(signature.Secrets) (signature.Signature, error)) (
	Account, signature.Signature, error) {
	// Only verify can read the access key from the request. We learn it when verify asks for the
	// secret.
	var account Account
	var findErr error
	findSecret := func(key string) (string, bool) {
		account, findErr = d.Find(key)
		return account.Secret, account.Key != ""
	}

	signed, err := verify(findSecret)
	if findErr != nil {
		return Account{}, signature.Signature{}, findErr
	}
	if err != nil && account.OldSecret != "" {
		account.Secret = account.OldSecret
		oldSecret := func(string) (string, bool) { return account.OldSecret, true }
		signed, err = verify(oldSecret)
	}
	if err != nil {
		return Account{}, signature.Signature{}, err
	}
	return account, signed, nil
}

// Current returns an account with the permissions that it has now. The result has no permissions if
// the account was removed, or if account.Secret is no longer valid. It fails when Find does.
func (d *Directory) Current(account Account) (Account, error) {
	current, err := d.Find(account.Key)
	if err != nil {
		return Account{}, err
	}
	if !current.hasSecret(account.Secret) {
		return Account{Key: account.Key}, nil
	}

	current.Secret = account.Secret
	return current, nil
}

// Err returns a 503 with the reason if the copy cannot be used. It sends no request.
func (d *Directory) Err() error {
	_, err := d.usableCopy()
	return err
}

// Ready is like Err, but reads the accounts again before it returns an error.
func (d *Directory) Ready(ctx context.Context) error {
	if d.Err() != nil {
		d.reload(ctx)
	}
	return d.Err()
}

// CheckKeys reads the accounts, and returns an error if ACCOUNTS_KEY cannot open them. It is not an
// error if Elasticsearch is down: Watch tries again.
func (d *Directory) CheckKeys(ctx context.Context) error {
	d.reload(ctx)

	d.mu.Lock()
	defer d.mu.Unlock()

	if errors.Is(d.readErr, ErrUnreadable) {
		return d.readErr
	}
	return nil
}

// Watch reads the accounts every second, until ctx is done. It logs each problem once.
func (d *Directory) Watch(ctx context.Context, log *slog.Logger) {
	ticker := time.NewTicker(reloadInterval)
	defer ticker.Stop()

	var previous string
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}

		d.reload(ctx)

		problem := d.problem()
		if problem != "" && problem != previous {
			log.Error("requests of accounts are refused", "error", problem)
		}
		previous = problem
	}
}

// reload replaces the copy. If Elasticsearch does not respond, the old one stays until it expires.
func (d *Directory) reload(ctx context.Context) {
	sentAt := time.Now() // a slow response is already old when it arrives
	list, err := d.load(ctx)

	accounts := map[string]Account{}
	for _, account := range list {
		accounts[account.Key] = account
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	if sentAt.Before(d.readAt) {
		return // a later read was faster
	}

	d.readErr = err
	switch {
	case err == nil:
		d.accounts = accounts
		d.readAt = sentAt
	case errors.Is(err, ErrUnreadable):
		d.accounts = nil // the document has changed, perhaps to revoke a key
		d.readAt = sentAt
	}
}

// usableCopy returns the accounts, which the caller must not change, or a 503.
func (d *Directory) usableCopy() (map[string]Account, error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	switch {
	case d.accounts != nil && time.Since(d.readAt) <= maxAge:
		return d.accounts, nil
	case errors.Is(d.readErr, ErrUnreadable):
		return nil, httpd.Unavailable("%v", d.readErr)
	case d.readErr != nil:
		return nil, httpd.Unavailable("the accounts cannot be read: %s", httpd.AsError(d.readErr).Message)
	default:
		return nil, httpd.Unavailable("the accounts cannot be read: the metadata service is too slow")
	}
}

// problem returns what the operator has to know, or "".
func (d *Directory) problem() string {
	accounts, err := d.usableCopy()
	if err != nil {
		return err.Error()
	}
	if hidden, ok := accounts[d.cfg.Root.Key]; ok {
		return fmt.Sprintf("S3_ROOT_KEY hides the account %s, which has the same key", hidden.Key)
	}
	return ""
}
