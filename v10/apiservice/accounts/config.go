package accounts

import (
	"regexp"
	"strings"

	"gostore/common/service"
)

var (
	// A signature separates the key from its other parts with "/", "," or a space.
	validKey    = regexp.MustCompile(`^\w[\w.@-]{0,127}$`)
	validSecret = regexp.MustCompile(`^[[:graph:]]{8,128}$`)
)

// Config has the settings that concern accounts.
type Config struct {
	Root       Account // the zero value if there is no root key
	OpenNative bool    // the native API needs no signature, despite the root key
}

// HasRoot reports whether anybody can sign a request with these settings.
func (c Config) HasRoot() bool { return c.Root.Key != "" }

// ServiceConfig reads the settings of an API service. Its errors show no keys or secrets.
func ServiceConfig(env *service.Env) Config {
	cfg := Config{Root: readRoot(env)}

	native := env.Optional("NATIVE_API", "open: anyone may use the native API, despite the root key")
	if native != "" && native != "open" {
		env.Invalidf("NATIVE_API=%.40q is not known: set it to open, or leave it unset", native)
	}
	cfg.OpenNative = native == "open"

	// If we ignored these settings, a store that relies on them would be open.
	for _, name := range []string{"ACCOUNTS_KEY", "S3_ACCOUNTS"} {
		if env.Optional(name, "refused: only chapter 12 has stored accounts") != "" {
			env.Invalidf("%s is not supported, because only chapter 12 has stored accounts: "+
				"replace it with S3_ROOT_KEY and S3_ROOT_SECRET", name)
		}
	}

	return cfg
}

func readRoot(env *service.Env) Account {
	key := strings.TrimSpace(env.Optional("S3_ROOT_KEY", "access key of the only account"))
	secret := strings.TrimSpace(env.Optional("S3_ROOT_SECRET", "secret of that account"))

	switch {
	case key == "" && secret == "":
		return Account{}
	case key == "" || secret == "":
		env.Invalidf("set both S3_ROOT_KEY and S3_ROOT_SECRET, or neither")
	case !validKey.MatchString(key):
		env.Invalidf("S3_ROOT_KEY: a key has up to 128 letters, digits and _ . @ -, and begins with none of . @ -")
	case !validSecret.MatchString(secret):
		env.Invalidf("S3_ROOT_SECRET: a secret has 8 to 128 printable ASCII characters, and no spaces")
	}
	return Account{Key: key, Secret: secret}
}
