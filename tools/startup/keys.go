package main

import (
	"errors"
	"os"

	"gostore/tools/cluster"
)

// setKeys takes the sealing key and the root key from the environment.
// Without them, the store gets random ones.
func setKeys(cfg *cluster.Config) error {
	if !cluster.HasS3(cfg.Chapter) {
		return refuseS3Settings()
	}

	cfg.RootKey = os.Getenv("S3_ROOT_KEY")
	cfg.RootSecret = os.Getenv("S3_ROOT_SECRET")
	if (cfg.RootKey == "") != (cfg.RootSecret == "") {
		return errors.New("set both S3_ROOT_KEY and S3_ROOT_SECRET, or neither")
	}

	if !cluster.HasAccounts(cfg.Chapter) {
		return nil // its services refuse the settings of accounts
	}
	return setAccountsKey(cfg)
}

// setAccountsKey takes the sealing key from the environment, or else from the store's directory.
func setAccountsKey(cfg *cluster.Config) error {
	if os.Getenv("S3_ACCOUNTS") != "" {
		return errors.New("S3_ACCOUNTS is not supported: unset it, and see docs/reference/12-s3-and-accounts.md")
	}

	cfg.AccountsKey = os.Getenv("ACCOUNTS_KEY")
	if cfg.AccountsKey != "" {
		return nil
	}

	key, err := cluster.OwnAccountsKey(cfg.Dir)
	if err != nil {
		return err
	}
	cfg.AccountsKey = key
	return nil
}

// refuseS3Settings returns an error if the environment asks for S3.
// A reader who has set a key would think that it protects the store.
func refuseS3Settings() error {
	if isAnySet("S3_ROOT_KEY", "S3_ROOT_SECRET", "S3_BUCKETS") {
		return errors.New("S3 begins in chapter 10: for this one, unset S3_ROOT_KEY S3_ROOT_SECRET S3_BUCKETS")
	}
	return nil
}

// isAnySet reports whether one of these environment variables has a value.
func isAnySet(names ...string) bool {
	for _, name := range names {
		if os.Getenv(name) != "" {
			return true
		}
	}
	return false
}

// shownSecret returns the root secret for the first steps. If the reader has chosen the secret, it
// returns the name of the variable instead.
func shownSecret(root cluster.Account) string {
	if os.Getenv("S3_ROOT_SECRET") != "" {
		return `"$S3_ROOT_SECRET"`
	}
	return root.Secret
}
