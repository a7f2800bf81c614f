package service

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestEnv(t *testing.T) {
	env := envOf(map[string]string{"SET": "value", "EMPTY": ""})
	require.Equal(t, "value", env.Required("SET", ""))
	require.Equal(t, "value", env.Optional("SET", ""))
	require.Empty(t, env.Optional("UNSET", ""))
	require.NoError(t, env.Err(), "an optional variable may be missing")

	require.Empty(t, env.Required("EMPTY", ""))
	require.Empty(t, env.Required("UNSET", ""))
	require.EqualError(t, env.Err(), "not set in the environment: EMPTY, UNSET")
}

// An operator should not need one start for each mistake.
func TestAllMistakesAreReported(t *testing.T) {
	env := envOf(map[string]string{"AGE": "old", "RATE": "fast", "LISTEN": "8888"})
	env.Required("SERVER", "")
	env.Duration("AGE", time.Hour, "")
	env.Number("RATE", 1, 1, "")
	env.Address("LISTEN", "")

	for _, name := range []string{"SERVER", "AGE", "RATE", "LISTEN"} {
		require.ErrorContains(t, env.Err(), name)
	}
}

func TestAddressesMustNotOverlap(t *testing.T) {
	for _, test := range []struct {
		first, second string
		valid         bool
	}{
		{first: "host:1", second: "host:1", valid: false},
		{first: ":1", second: "host:1", valid: false},
		{first: "host:1", second: "[::]:1", valid: false},
		{first: "host:1", second: "host:2", valid: true},
		{first: "host:1", second: "other:1", valid: true},
		{first: "host:0", second: "host:0", valid: true},
		{first: "host:1", second: "", valid: true},
	} {
		env := envOf(map[string]string{"FIRST": test.first, "SECOND": test.second})
		env.Address("FIRST", "")
		env.OptionalAddress("SECOND", "")
		require.Equal(t, test.valid, env.Err() == nil, "%v: %v", test, env.Err())
	}
}

func TestRefuseTLS(t *testing.T) {
	env := envOf(map[string]string{"TLS_CERT": "service.pem"})
	env.RefuseTLS()
	require.ErrorContains(t, env.Err(), "TLS begins in chapter 2")
}

func TestDebugAddressMustBeLoopback(t *testing.T) {
	for address, valid := range map[string]bool{
		"localhost:1": true, "127.0.0.1:1": true, "127.1.2.3:1": true, "[::1]:1": true,
		":1": false, "0.0.0.0:1": false, "[::]:1": false, "192.168.0.1:1": false, "example.com:1": false,
		"127.0.0.1": false, "6060": false,
	} {
		env := envOf(map[string]string{"DEBUG_ADDRESS": address})
		env.DebugAddress()
		require.Equal(t, valid, env.Err() == nil, "%s: %v", address, env.Err())
	}
}

func TestDuration(t *testing.T) {
	valid := map[string]time.Duration{"": time.Hour, "90m": 90 * time.Minute}
	for text, want := range valid {
		env := envOf(map[string]string{"AGE": text})
		got := env.Duration("AGE", time.Hour, "")
		require.NoError(t, env.Err())
		require.Equal(t, want, got)
	}

	invalid := []string{"0s", "-1h", "24", "soon"}
	for _, text := range invalid {
		env := envOf(map[string]string{"AGE": text})
		env.Duration("AGE", time.Hour, "")
		require.ErrorContains(t, env.Err(), "AGE=", text)
	}
}

// TestAdvertised checks that a service does not start with an address that API services cannot
// reach. They would ignore its heartbeats.
func TestAdvertised(t *testing.T) {
	for address, reachable := range map[string]bool{
		"host:1": true, "10.0.0.7:1": true, "[2001:db8::1]:1": true, "169.254.1.1:1": true,
		":1": false, "0.0.0.0:1": false, "[::]:1": false, "host:0": false, "host": false, "[fe80::1%eth0]:1": false,
		"[fe80::1]:1": false, "host:99999": false, "host:": false,
	} {
		env := envOf(map[string]string{"LISTEN": address})
		env.Advertised(env.Address("LISTEN", ""))
		require.Equal(t, reachable, env.Err() == nil, "%s: %v", address, env.Err())
	}
}

func envOf(values map[string]string) *Env {
	return NewEnv(func(name string) string { return values[name] })
}

func TestList(t *testing.T) {
	env := envOf(map[string]string{"LIST": " a,b , c"})
	require.Equal(t, []string{"a", "b", "c"}, env.List("LIST", ""))
	require.Nil(t, env.List("UNSET", ""))
	require.NoError(t, env.Err())

	for _, text := range []string{"secret other", "secret,", "secret,,other", " "} {
		env := envOf(map[string]string{"LIST": text})
		env.List("LIST", "")
		require.ErrorContains(t, env.Err(), "LIST", text)
		require.NotContains(t, env.Err().Error(), "secret")
	}
}

// An origin that differs from what browsers send would match nothing.
func TestOrigins(t *testing.T) {
	for text, want := range map[string]string{
		"*":                        "*",
		"HTTPS://App.example:443/": "https://app.example",
		"http://app.example:80":    "http://app.example",
		"http://[::1]:443":         "http://[::1]:443",
		"capacitor://localhost":    "capacitor://localhost",
	} {
		env := envOf(map[string]string{"ORIGINS": text})
		require.Equal(t, []string{want}, env.Origins("ORIGINS", ""))
		require.NoError(t, env.Err())
	}

	for _, text := range []string{
		"null", "app.example", "https://*.example", "https://app.example/page", "https://app.example?",
		"https://me@app.example", "https://猫.example", "http://a:*", "http://a http://b", "http://a;http://b",
	} {
		env := envOf(map[string]string{"ORIGINS": text})
		env.Origins("ORIGINS", "")
		require.ErrorContains(t, env.Err(), "ORIGINS", text)
	}
}

func TestMustExistIsZeroOrOne(t *testing.T) {
	env := envOf(map[string]string{"ROOT": t.TempDir(), "ROOT_MUST_EXIST": "false"})
	env.Directory("ROOT", "")
	require.ErrorContains(t, env.Err(), "ROOT_MUST_EXIST")
}
