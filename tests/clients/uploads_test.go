package clients

import (
	"bytes"
	"context"
	"crypto/rand"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// uploader returns a command that runs a client. Its arguments are FILE URL DIGEST STORAGE; see testdata.
type uploader func(arguments ...string) *exec.Cmd

func tuspy(t *testing.T) uploader {
	programs := ci.Pip(t, "tuspy", "tuspy==1.5.0")
	return func(args ...string) *exec.Cmd {
		return exec.Command(filepath.Join(programs, "python"), append([]string{"testdata/upload.py"}, args...)...)
	}
}

func tusJSClient(t *testing.T) uploader {
	need(t, "node")
	need(t, "npm")
	dir := t.TempDir()
	ci.Install(t, "npm", "install", "--silent", "--no-fund", "--no-audit", "--prefer-offline", "--prefix", dir,
		"tus-js-client@4.3.1")
	return func(args ...string) *exec.Cmd {
		cmd := exec.Command("node", append([]string{"testdata/upload.js"}, args...)...)
		cmd.Env = append(os.Environ(), "NODE_PATH="+filepath.Join(dir, "node_modules"))
		return cmd
	}
}

// upload is an object that a client uploads. run starts the client, also to continue an interrupted upload.
type upload struct {
	*store
	name   string
	body   []byte
	digest string // announced by the client; "" for its default behaviour
	run    func() *exec.Cmd
}

// TestUploads runs tuspy and tus-js-client, and kills the client, the connection or the API service in the middle.
// There must be exactly one version, and the client must not resend what the store has confirmed.
func TestUploads(t *testing.T) {
	ci.Only(t)
	for _, script := range []string{"testdata/upload.py", "testdata/upload.js"} {
		require.FileExists(t, script) // so that the go command's test cache depends on it
	}
	running := start(t, newest(t))
	for client, install := range map[string]func(t *testing.T) uploader{"tuspy": tuspy, "tus-js-client": tusJSClient} {
		t.Run(client, func(t *testing.T) {
			client := install(t)
			for name, test := range map[string]func(t *testing.T, u *upload){
				"Whole": whole, "WithDigest": withDigest, "ClientKilled": clientKilled, "ConnectionCut": connectionCut,
				"APIServiceKilled": apiServiceKilled,
			} {
				t.Run(name, func(t *testing.T) { test(t, running.newUpload(t, client)) })
			}
		})
	}
}

func (s *store) newUpload(t *testing.T, client uploader) *upload {
	u := &upload{store: s.behindGate(t), name: rand.Text(), body: newBody()}
	dir := t.TempDir()
	file := filepath.Join(dir, "file")
	require.NoError(t, os.WriteFile(file, u.body, 0o644))
	u.run = func() *exec.Cmd { return client(file, u.url(u.name), u.digest, filepath.Join(dir, "storage")) }
	return u
}

// begin starts the client and waits until half of the object has passed the gate, which then stalls.
func (u *upload) begin(t *testing.T) (client *exec.Cmd, said *bytes.Buffer) {
	u.gate.ShutAfter(half)
	client, said = u.run(), &bytes.Buffer{}
	client.Stdout, client.Stderr = said, said
	require.NoError(t, client.Start())
	t.Cleanup(func() { _ = client.Process.Kill() }) // fails if the client has ended
	u.awaitStall(t)
	return client, said
}

// requireDone checks the object, and that at most extra bytes were sent twice.
func (u *upload) requireDone(t *testing.T, extra int64) {
	u.requireOnce(t, u.name, u.body)
	_, sent := u.gate.Traffic()
	require.Less(t, sent, size+extra+overhead)
}

func whole(t *testing.T, u *upload) {
	said, err := u.run().CombinedOutput()
	require.NoError(t, err, "%s", said)
	u.requireDone(t, 0)
	header := u.do(t, http.MethodHead, "/objects/"+u.name, nil).Header
	require.Equal(t, "世界.bin", header.Get("X-Object-Meta-Filename"))
	require.Contains(t, header.Get("Content-Type"), "application/x-tus")
}

// withDigest makes the client announce the hash.
func withDigest(t *testing.T, u *upload) {
	u.digest = digest(u.body)
	whole(t, u)
}

// clientKilled kills the client and runs it again. The client must continue at the offset that it has saved.
func clientKilled(t *testing.T, u *upload) {
	client, _ := u.begin(t)
	require.NoError(t, client.Process.Kill())
	require.Error(t, client.Wait(), "it was killed")
	u.gate.Open()
	said, err := u.run().CombinedOutput()
	require.NoError(t, err, "%s", said)
	u.requireDone(t, 0)
}

// connectionCut cuts the connection. The client must continue by itself.
func connectionCut(t *testing.T, u *upload) {
	client, said := u.begin(t)
	u.gate.CutAfter(1)
	require.Eventually(t, func() bool { n, _ := u.gate.Traffic(); return n > 1 }, time.Minute, 10*time.Millisecond)
	u.gate.Open()
	require.NoError(t, client.Wait(), said)
	u.requireDone(t, 0)
}

// apiServiceKilled kills an API service. The client must continue by itself with the other one. Bytes after the
// last checkpoint of the first one are sent twice.
func apiServiceKilled(t *testing.T, u *upload) {
	needPrograms(t)
	client, said := u.begin(t)
	u.API[0].Kill()
	defer func() { require.NoError(t, u.Resume(t.Context())) }()

	// The client retries only a few times, so it continues when the other API service is ready.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, u.API[1].AwaitHealthy(ctx))

	u.gate.Open()
	require.NoError(t, client.Wait(), said)
	u.requireDone(t, half)
}
