package app

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/stretchr/testify/require"

	admin "gostore/chapter12/admin/app"
	"gostore/chapter12/gostore/storedir"
	"gostore/common/service"
	"gostore/tools/ci"
)

const (
	oddDirectory = `it's a "store" $HOME\`

	// ofOtherKind matches advice for a store of several programs.
	ofOtherKind = `gostore-admin|ES_[A-Z*]|RABBITMQ_|ACCOUNTS_KEY|--store|--maintenance|standby|store\.env|/etc/rabbitmq`
)

// adminInProcess runs "gostore admin" without settings.
func adminInProcess(t *testing.T, args ...string) (stdout, stderr string, code int) {
	var out, errOut strings.Builder
	code = Run(t.Context(), service.System{
		Args:   append([]string{"gostore", "admin"}, args...),
		Getenv: func(string) string { return "" },
		Stdout: &out,
		Stderr: &errOut,
	})
	return out.String(), errOut.String(), code
}

// TestHelpFitsStore reads the help of every command, for a directory without a store or a key.
func TestHelpFitsStore(t *testing.T) {
	dir := filepath.Join(t.TempDir(), oddDirectory)
	subcommand := regexp.MustCompile(`(?m)^  ([a-z-]+) +[A-Z]`)

	read := map[string]bool{}
	var readHelp func(command string)
	readHelp = func(command string) {
		read[command] = true
		args := strings.Fields(command + " --help")

		help, _, code := adminInProcess(t, append([]string{dir}, args...)...)
		require.Zero(t, code, command)
		require.Contains(t, help, "gostore admin "+shellWord(dir)+command)
		require.NotRegexp(t, ofOtherKind, help)

		general, _, code := adminInProcess(t, args...)
		require.Zero(t, code, command)
		require.Equal(t, strings.ReplaceAll(help, shellWord(dir), "DIR"), general)

		for _, match := range subcommand.FindAllStringSubmatch(help, -1) {
			readHelp(command + " " + match[1])
		}
	}
	readHelp("")

	require.True(t, read[" account set"] && read[" lock extend"] && read[" recover"], read)
	require.False(t, read[" ok-to-stop"] || read[" completion"])
}

// TestAdminWithoutStore checks that a script can tell its own mistake (2) from a failure (1), and gets JSON.
func TestAdminWithoutStore(t *testing.T) {
	dir := filepath.Join(t.TempDir(), oddDirectory+"\xff\n")
	command := adviserFor(dir).command

	for args, want := range map[string]struct {
		code int
		text string
	}{
		"status":                              {1, `"ok":false,"reasons":["there is no store`},
		"at-risk":                             {1, `"ok":false,"reasons":["there is no store`},
		"usage":                               {1, `{"error":"there is no store`},
		"certificate .":                       {1, `{"error":"there is no store`},
		"ok-to-stop localhost":                {1, "no part of it can stop alone"},
		"completion bash":                     {1, "there is no completion"},
		"settings /dev/null":                  {0, "{}"},
		"lock":                                {2, "usage: " + command + " lock extend"},
		"rewind":                              {2, "usage: " + command + " rewind"},
		"repair a b c":                        {2, `"` + command + ` at-risk" lists`},
		"recover --store a":                   {2, "unknown flag"},
		"status --maintenance localhost:1234": {2, "unknown flag"},

		"lock extend b --compliance-days 1 --prefix -h": {1, "there is no store"},
	} {
		stdout, stderr, code := adminInProcess(t, append([]string{dir, "--json"}, strings.Fields(args)...)...)
		require.Equal(t, want.code, code, "%s: %s", args, stderr)
		require.Contains(t, stdout+stderr, want.text, args)
		require.True(t, json.Valid([]byte(stdout)), "%s: %s", args, stdout)
	}

	for _, withoutDirectory := range []string{"", "status", "account set", "--json status"} {
		_, stderr, code := adminInProcess(t, strings.Fields(withoutDirectory)...)
		require.Equal(t, 2, code, withoutDirectory)
		require.Contains(t, stderr, "gostore admin DIR COMMAND")
	}
}

// TestAdminOfRealStore operates a store with the program gostore, and pastes the commands that it prints.
func TestAdminOfRealStore(t *testing.T) {
	ci.Only(t)
	o := newOperator(t)
	stop := o.startServer()
	o.awaitHealthy()
	require.NoError(t, o.client.MakeBucket(t.Context(), "photos", minio.MakeBucketOptions{}))
	require.NoError(t, o.client.EnableVersioning(t.Context(), "photos"))

	o.checkStatus()
	o.checkRewind()
	o.checkUsage()
	o.checkLimit()

	stop()
	require.Contains(t, o.run(1, "status", "--json"), `"ok":false,"reasons":["the server is not running`)
	o.checkOutdatedIndex()

	require.NoError(t, os.Remove(filepath.Join(o.dir, "key")))
	require.Contains(t, o.run(0, "recover", "--help"), o.command+" recover")
	require.Contains(t, o.run(1, "account", "--json"), `{"error":"the store's key is missing`)
}

func (o *operator) checkStatus() {
	out := o.awaitHealthy()
	require.Regexp(o.t, `\ndisk +[\d.]+ \w+ free for clients\n`, out)
	require.NotRegexp(o.t, `127\.0\.0\.1|data services|growing`, out)
}

// checkRewind uses a key that looks like advice.
func (o *operator) checkRewind() {
	const key = `gostore-admin usage" lists, or run "gostore-admin pause`

	require.Contains(o.t, o.run(1, "rewind", "gostore-admin usage", "--to", "2020-01-01T00:00:00Z"),
		`there is no bucket "gostore-admin usage": "`+o.command+` usage" lists`)

	o.put(key, "good")
	good := time.Now().UTC().Format(time.RFC3339Nano)
	o.run(0, "upgrade") // meanwhile the clock advances
	o.put(key, "damaged")

	out := o.run(0, "rewind", "photos", "--to", good, "--prefix", key)
	require.Contains(o.t, out, fmt.Sprintf("such as %q", key))
	require.EqualValues(o.t, len("good"), o.sizeOf(key))

	o.paste(out, "to undo this: (.*)")
	require.EqualValues(o.t, len("damaged"), o.sizeOf(key))
}

// checkUsage compares with the files, because the file system has many others.
func (o *operator) checkUsage() {
	o.await(func() error {
		var usage map[string]struct {
			Store struct{ UploadedBytes, FileBytes int64 }
		}
		require.NoError(o.t, json.Unmarshal([]byte(o.run(0, "usage", "--json")), &usage))
		got := usage[""].Store
		require.EqualValues(o.t, 2*len("good")+2*len("damaged"), got.UploadedBytes)

		var want int64
		for _, path := range o.shards() {
			if info, err := os.Stat(path); err == nil {
				want += info.Size()
			}
		}
		if want == 0 || got.FileBytes != want {
			return fmt.Errorf("the shards have %d bytes, not %d", want, got.FileBytes)
		}
		return nil
	})
}

func (o *operator) shards() []string {
	paths, err := filepath.Glob(filepath.Join(filepath.Dir(o.dir), "*", "disks", "*", "objects", "*", "*"))
	require.NoError(o.t, err)
	return paths
}

// checkLimit runs status with a lower limit than a million. Only removed versions exceed it.
func (o *operator) checkLimit() {
	const limit = 30

	dir, err := storedir.Open(o.dir)
	require.NoError(o.t, err)
	defer dir.Close() // not locked

	var out strings.Builder
	s, err := newStore(service.System{Getenv: func(string) string { return "" }, Stdout: &out}, settings{}, dir)
	require.NoError(o.t, err)
	require.NoError(o.t, s.loadKey())

	warning := regexp.MustCompile(`"warnings":\[[^]]*about \d\d versions, removed ones included.*docs/growing.md`)
	warns := func() error {
		out.Reset()
		single := admin.Single{Reword: s.log.adviser.reword, MaxVersions: limit}
		if single.Run(o.t.Context(), s.adminSystem([]string{"status", "--json"})) != 0 {
			return fmt.Errorf("not healthy: %s", &out)
		}
		if !warning.MatchString(out.String()) {
			return fmt.Errorf("no warning: %s", &out)
		}
		return nil
	}
	require.Error(o.t, warns())

	for range limit {
		removal := minio.RemoveObjectOptions{VersionID: o.put("short-lived", "x")}
		require.NoError(o.t, o.client.RemoveObject(o.t.Context(), "photos", "short-lived", removal))
	}
	o.await(warns)
}

// checkOutdatedIndex puts back an old copy of the index. The advice then comes from other packages.
func (o *operator) checkOutdatedIndex() {
	index := filepath.Join(o.dir, "index")
	old := filepath.Join(o.t.TempDir(), "index")
	require.NoError(o.t, os.CopyFS(old, os.DirFS(index)))

	stop := o.startServer()
	o.awaitHealthy()
	o.put("later", "later")
	stop()
	require.NoError(o.t, os.RemoveAll(index))
	require.NoError(o.t, os.CopyFS(index, os.DirFS(old)))

	stop = o.startServer()
	advice := `run "` + o.command + ` recover"`
	inLog := strings.TrimSuffix(strconv.Quote(advice)[1:], `"`)
	o.await(func() error {
		out, _ := o.try("status")
		if !strings.Contains(out, advice) || !strings.Contains(o.log(), inLog) {
			return fmt.Errorf("want %s in both:\n%s\n%s", advice, out, o.log())
		}
		return nil
	})

	details := o.run(1, "status", "--json")
	require.True(o.t, json.Valid([]byte(details)), details)
	require.NotRegexp(o.t, ofOtherKind, details)
	require.NotRegexp(o.t, `gostore-admin |ES_SERVER`, o.log())

	_, err := o.client.PutObject(o.t.Context(), "photos", "a", strings.NewReader("a"), 1, minio.PutObjectOptions{})
	require.ErrorContains(o.t, err, "gone back in time")
	require.NotContains(o.t, err.Error(), "$HOME", "a client must not learn the directory")

	o.paste(o.run(0, "recover", "--dry-run"), `if the journal wins \((.*)\):`)
	o.awaitHealthy()
	require.EqualValues(o.t, len("later"), o.sizeOf("later"))
	stop()
}

// operator has a store, the program gostore, and a client.
type operator struct {
	t       *testing.T
	dir     string
	command string // how the printed commands must begin
	bin     string // the directory of the program
	env     []string
	client  *minio.Client
}

func newOperator(t *testing.T) *operator {
	const key, secret = "operator", "the-secret-of-the-operator"

	o := &operator{t: t, dir: filepath.Join(t.TempDir(), oddDirectory), bin: t.TempDir()}
	o.command = "gostore admin " + shellWord(o.dir)

	out, err := exec.CommandContext(t.Context(), "go", "build", "-o", o.bin, "..").CombinedOutput()
	require.NoError(t, err, "%s", out)

	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	address := listener.Addr().String()
	require.NoError(t, listener.Close())

	o.env = []string{"PATH=" + o.bin, "S3_ADDRESS=" + address, "S3_ROOT_KEY=" + key, "S3_ROOT_SECRET=" + secret}
	o.client, err = minio.New(address, &minio.Options{
		Creds: credentials.NewStaticV4(key, secret, ""), Region: "us-east-1", MaxRetries: 1,
	})
	require.NoError(t, err)
	return o
}

func (o *operator) gostore(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(o.t.Context(), filepath.Join(o.bin, "gostore"), args...)
	cmd.Env = o.env
	return cmd
}

// startServer returns when the server has locked the directory. Its log replaces that of the last one.
func (o *operator) startServer() (stop func()) {
	log, err := os.Create(filepath.Join(o.bin, "log"))
	require.NoError(o.t, err)
	defer log.Close() // the server has its own descriptor

	server := o.gostore("server", o.dir)
	server.Stderr = log
	require.NoError(o.t, server.Start())
	o.t.Cleanup(func() { _ = server.Wait() }) // the test's context has killed it, unless it was stopped

	o.await(func() error {
		if !strings.Contains(o.log(), "part=api") {
			return fmt.Errorf("the server has not started: %s", o.log())
		}
		return nil
	})
	return func() {
		require.NoError(o.t, server.Process.Signal(syscall.SIGTERM))
		require.NoError(o.t, server.Wait(), o.log())
	}
}

func (o *operator) log() string {
	log, err := os.ReadFile(filepath.Join(o.bin, "log"))
	require.NoError(o.t, err)
	return string(log)
}

// try runs a command, and returns its output. With --json, that is only standard output.
func (o *operator) try(args ...string) (out string, code int) {
	var stdout, stderr bytes.Buffer
	cmd := o.gostore(append([]string{"admin", o.dir}, args...)...)
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	_ = cmd.Run() // the code is -1 if it could not run

	if args[len(args)-1] != "--json" {
		stdout.Write(stderr.Bytes())
	}
	return stdout.String(), cmd.ProcessState.ExitCode()
}

func (o *operator) run(wantCode int, args ...string) string {
	o.t.Helper()

	out, code := o.try(args...)
	require.Equal(o.t, wantCode, code, "%s: %s", args, out)
	return out
}

// paste gives a shell the command that a pattern finds in some output.
func (o *operator) paste(output, pattern string) {
	o.t.Helper()

	match := regexp.MustCompile(pattern).FindStringSubmatch(output)
	require.NotNil(o.t, match, output)

	shell := exec.CommandContext(o.t.Context(), "sh", "-c", match[1])
	shell.Env = o.env
	out, err := shell.CombinedOutput()
	require.NoError(o.t, err, "%s: %s", match[1], out)
}

func (o *operator) await(check func() error) {
	o.t.Helper()

	deadline := time.Now().Add(2 * time.Minute)
	for err := check(); err != nil; err = check() {
		if time.Now().After(deadline) {
			require.NoError(o.t, err)
		}
		time.Sleep(250 * time.Millisecond)
	}
}

func (o *operator) awaitHealthy() (out string) {
	o.t.Helper()

	o.await(func() error {
		var code int
		if out, code = o.try("status"); code != 0 {
			return fmt.Errorf("status: %s", out)
		}
		return nil
	})
	return out
}

// put returns the ID of the new version.
func (o *operator) put(key, body string) string {
	info, err := o.client.PutObject(o.t.Context(), "photos", key, strings.NewReader(body), int64(len(body)),
		minio.PutObjectOptions{})
	require.NoError(o.t, err)
	return info.VersionID
}

func (o *operator) sizeOf(key string) int64 {
	info, err := o.client.StatObject(o.t.Context(), "photos", key, minio.StatObjectOptions{})
	require.NoError(o.t, err)
	return info.Size
}
