package accounts

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"gostore/chapter12/internal/fresh"
	"gostore/chapter12/tenants/signature"
	"gostore/common/httpd"
)

const (
	// reloadAge is how old the copy may be before a request reads the accounts again.
	reloadAge = time.Second

	// MaxAge is how long a service uses its copy if it cannot read the accounts. So after this time,
	// a change holds on all services.
	MaxAge = 5 * time.Second
)

// Directory is an API service's copy of the accounts. It is safe for concurrent use.
type Directory struct {
	// CheckIndex returns an error if the accounts must not be read. Set it before Run.
	CheckIndex func(context.Context) error

	cfg   Config
	load  func(context.Context) ([]Account, error)
	check *fresh.Check
	log   *slog.Logger

	lastProblem string // that was logged; only the check uses it

	mu       sync.Mutex
	accounts map[string]Account // by access key
	readAt   time.Time          // when the read that returned them was sent
	readErr  error              // of the last read
}

// NewDirectory returns a directory that gets the accounts from load, such as [Vault.Load]. Its
// methods wait until Run is running.
func NewDirectory(cfg Config, load func(context.Context) ([]Account, error), log *slog.Logger) *Directory {
	d := &Directory{cfg: cfg, load: load, log: log}
	d.CheckIndex = func(context.Context) error { return nil }
	d.check = fresh.NewCheck(d.reloadAndLog, reloadAge)
	return d
}

// Find returns the account with an access key, or the zero value if there is none. It first reads
// the accounts if the copy is older than a second. While the copy cannot be used, it returns a 503
// for every key except the root key and "".
func (d *Directory) Find(key string) (Account, error) {
	if d.needsCopy(key) {
		d.check.Refresh(context.Background(), reloadAge)
	}
	return d.lookUp(key)
}

func (d *Directory) needsCopy(key string) bool {
	return key != "" && key != d.cfg.Root.Key
}

// lookUp is like Find, but sends no request.
func (d *Directory) lookUp(key string) (Account, error) {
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
// the account was removed, or if account.Secret is no longer valid. It fails when Find does. It may
// be called for each read of a body: it waits for the accounts only after a pause.
func (d *Directory) Current(account Account) (Account, error) {
	if d.needsCopy(account.Key) {
		d.check.Continue(context.Background(), reloadAge)
	}

	current, err := d.lookUp(account.Key)
	if err != nil {
		return Account{}, err
	}
	if !current.hasSecret(account.Secret) {
		return Account{Key: account.Key}, nil
	}

	current.Secret = account.Secret
	return current, nil
}

// Err returns a 503 with the reason if the last read has left no usable copy. It sends no request.
func (d *Directory) Err() error {
	if d.check.Last() == nil {
		return nil // the copy may be old, but only because no request has needed it
	}

	_, err := d.usableCopy()
	return err
}

// Refresh brings Err up to date.
func (d *Directory) Refresh(ctx context.Context) {
	d.check.Refresh(ctx, reloadAge)
}

// Ready returns the error that Find would return, but never because of an earlier read.
func (d *Directory) Ready(ctx context.Context) error {
	age := reloadAge
	if d.Err() != nil {
		age = 0
	}

	_ = d.check.Await(ctx, age) // after an error, the copy may still be usable
	_, err := d.usableCopy()
	return err
}

// CheckKeys reads the accounts, and returns an error if ACCOUNTS_KEY cannot open them. It is not an
// error if Elasticsearch is down: Run tries again.
func (d *Directory) CheckKeys(ctx context.Context) error {
	_ = d.check.Await(ctx, reloadAge) // the error is in readErr too

	d.mu.Lock()
	defer d.mu.Unlock()

	if errors.Is(d.readErr, ErrUnreadable) {
		return d.readErr
	}
	return nil
}

// Run reads the accounts whenever they are needed, until ctx is done.
func (d *Directory) Run(ctx context.Context) {
	d.check.Run(ctx)
}

// reloadAndLog calls reload, and logs each problem once.
func (d *Directory) reloadAndLog(ctx context.Context) error {
	err := d.reload(ctx)
	if ctx.Err() != nil {
		return err
	}

	problem := d.problem()
	if problem != "" && problem != d.lastProblem {
		d.log.Error("requests of accounts are refused", "error", problem)
	}
	d.lastProblem = problem
	return err
}

// reload replaces the copy. If Elasticsearch does not respond, the old one stays until it expires.
func (d *Directory) reload(ctx context.Context) error {
	err := d.CheckIndex(ctx)

	sentAt := time.Now() // a slow response is already old when it arrives
	var list []Account
	if err == nil {
		list, err = d.load(ctx)
	}

	accounts := map[string]Account{}
	for _, account := range list {
		accounts[account.Key] = account
	}

	d.mu.Lock()
	defer d.mu.Unlock()

	d.readErr = err
	switch {
	case err == nil:
		d.accounts = accounts
		d.readAt = sentAt
	case errors.Is(err, ErrUnreadable):
		d.accounts = nil // the document has changed, perhaps to revoke a key
		d.readAt = sentAt
	}
	return err
}

// usableCopy returns the accounts, which the caller must not change, or a 503.
func (d *Directory) usableCopy() (map[string]Account, error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	switch {
	case d.accounts != nil && time.Since(d.readAt) <= MaxAge:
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
