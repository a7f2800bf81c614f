package accounts

import (
	"strings"

	"gostore/chapter12/trust"
	"gostore/common/service"
)

// Config has the settings that concern accounts.
type Config struct {
	Keys       Keys
	Root       Account // an administrator that is not stored, or the zero value
	OpenNative bool    // the native API needs no signature, despite accounts
}

// HasAccounts reports whether anybody can sign a request with these settings.
func (c Config) HasAccounts() bool { return len(c.Keys) > 0 || c.Root.Key != "" }

// ServiceConfig reads the settings of an API service. Its errors show no keys or secrets.
func ServiceConfig(env *service.Env, keys trust.Keys) Config {
	cfg := Config{Keys: Keys(keys), Root: readRoot(env)}
	refuseAccountsFile(env)

	native := env.Optional("NATIVE_API", "open: anyone may use the native API, without a key")
	if native != "" && native != "open" {
		env.Invalidf("NATIVE_API=%.40q is not known: set it to open, or leave it unset", native)
	}
	cfg.OpenNative = native == "open"

	if !cfg.HasAccounts() && !cfg.OpenNative {
		env.Invalidf(`set ACCOUNTS_KEY as for the store's other programs; "openssl rand -hex 32" makes one for a ` +
			"new store. Without any key, only NATIVE_API=open works, which lets anyone read and delete everything")
	}
	return cfg
}

// CommandConfig reads the settings of a command that lists or changes the accounts.
func CommandConfig(env *service.Env, keys trust.Keys) Config {
	cfg := Config{Keys: Keys(keys)}
	refuseAccountsFile(env)
	if len(cfg.Keys) == 0 {
		env.Invalidf("set ACCOUNTS_KEY as for the API services")
	}

	cfg.Root.Key = strings.TrimSpace(env.Optional("S3_ROOT_KEY", "access key that no stored account may have"))
	return cfg
}

// refuseAccountsFile tells an operator who relies on S3_ACCOUNTS that it has no effect.
func refuseAccountsFile(env *service.Env) {
	if env.Optional("S3_ACCOUNTS", "refused: use ACCOUNTS_KEY") != "" {
		env.Invalidf("S3_ACCOUNTS is not supported, because accounts are kept in the store: " +
			"replace it with ACCOUNTS_KEY, and see docs/settings.md")
	}
}

func readRoot(env *service.Env) Account {
	key := strings.TrimSpace(env.Optional("S3_ROOT_KEY", "access key of an account with all rights"))
	secret := strings.TrimSpace(env.Optional("S3_ROOT_SECRET", "secret of that account"))

	switch {
	case key == "" && secret == "":
		return Account{}
	case key == "" || secret == "":
		env.Invalidf("set both S3_ROOT_KEY and S3_ROOT_SECRET, or neither")
	case !validKey.MatchString(key):
		env.Invalidf("S3_ROOT_KEY: %w", errInvalidKey)
	default:
		if err := checkSecret(secret); err != nil {
			env.Invalidf("S3_ROOT_SECRET: %w", err)
		}
	}
	return Account{Key: key, Secret: secret, Admin: []string{All}}
}
