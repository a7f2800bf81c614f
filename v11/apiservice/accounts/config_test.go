package accounts

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/common/service"
)

// TestInvalidSettings checks that mistakes are refused, and that the errors show no values.
func TestInvalidSettings(t *testing.T) {
	for want, settings := range map[string]map[string]string{
		"set both":                 {"S3_ROOT_KEY": "my-key"},
		"or neither":               {"S3_ROOT_SECRET": "my-password"},
		"S3_ROOT_KEY: a key":       {"S3_ROOT_KEY": "my/key", "S3_ROOT_SECRET": "my-password"},
		"S3_ROOT_SECRET: a secret": {"S3_ROOT_KEY": "my-key", "S3_ROOT_SECRET": "hunter2"},

		"ACCOUNTS_KEY is not supported, because only chapter 12": {"ACCOUNTS_KEY": strings.Repeat("5e", 32)},
		"S3_ACCOUNTS is not supported, because only chapter 12":  {"S3_ACCOUNTS": "accounts.json"},
	} {
		env := service.NewEnv(func(name string) string { return settings[name] })
		ServiceConfig(env)

		require.ErrorContains(t, env.Err(), want)
		for _, value := range settings {
			require.NotContains(t, env.Err().Error(), value)
		}
	}
}

// TestRootFromFile checks that the line break of a file does not become a part of the root key.
func TestRootFromFile(t *testing.T) {
	settings := map[string]string{"S3_ROOT_KEY": "my-key\n", "S3_ROOT_SECRET": "my-password \r\n"}
	env := service.NewEnv(func(name string) string { return settings[name] })

	root := readRoot(env)
	require.NoError(t, env.Err())
	require.Equal(t, "my-key", root.Key)
	require.Equal(t, "my-password", root.Secret)
}
