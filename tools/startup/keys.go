package main

import (
	"errors"
	"os"

	"gostore/tools/cluster"
)

// setKeys takes the sealing key and the root key from the environment. Without them, the store gets random ones.
func setKeys(cfg *cluster.Config) (err error) {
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
	if os.Getenv("S3_ACCOUNTS") != "" {
		return errors.New("S3_ACCOUNTS is not supported: unset it, and see docs/reference/12-s3-and-accounts.md")
	}

	cfg.AccountsKey = os.Getenv("ACCOUNTS_KEY")
	if cfg.AccountsKey == "" {
		cfg.AccountsKey, err = cluster.OwnAccountsKey(cfg.Dir)
	}
	return err
}

// refuseS3Settings returns an error if the environment asks for S3. A reader who has set a key would think that it
// protects the store.
func refuseS3Settings() error {
	if os.Getenv("S3_ROOT_KEY")+os.Getenv("S3_ROOT_SECRET")+os.Getenv("S3_BUCKETS") != "" {
		return errors.New("S3 begins in chapter 10: for this one, unset S3_ROOT_KEY S3_ROOT_SECRET S3_BUCKETS")
	}
	return nil
}

// shownSecret returns the root secret for the first steps. One that the reader has chosen is not printed.
func shownSecret(root cluster.Account) string {
	if os.Getenv("S3_ROOT_SECRET") != "" {
		return `"$S3_ROOT_SECRET"`
	}
	return root.Secret
}
