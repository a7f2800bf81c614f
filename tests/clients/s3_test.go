package clients

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/certs"
	"gostore/tools/ci"
	"gostore/tools/gate"
)

// s3User runs S3 clients. They find the store and its account in environment variables.
type s3User struct {
	*store
	url    string
	secure []string // arguments of restic for TLS
	env    []string
	home   string
}

// TestS3 runs S3 clients over http and https, because nearly all of them encode bodies differently over each.
func TestS3(t *testing.T) {
	ci.Only(t)
	for _, script := range []string{"s3.py", "operations.py", "parquet.py", "thief.py", "locks.py"} {
		require.FileExists(t, "testdata/"+script) // so that the go command's test cache depends on it
	}
	programs := ci.S3Clients(t)
	running := start(t, newest(t))
	for _, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) {
			for name, test := range map[string]func(*testing.T, *s3User){
				"aws-cli": awsCLI, "boto3": boto3, "rclone": rclone, "restic": restic, "pyarrow": pyarrow, "Faults": faults,
				"ResticAtQuota": resticAtQuota, "EveryOperation": everyOperation, "PointInTime": pointInTime,
				"Locks": locks, "RcloneIntoPublic": rcloneIntoPublic,
			} {
				t.Run(name, func(t *testing.T) { test(t, running.newS3User(t, scheme, programs)) })
			}
		})
	}
}

func (s *store) newS3User(t *testing.T, scheme, programs string) *s3User {
	account, err := s.Account()
	require.NoError(t, err)
	u := &s3User{store: s, home: t.TempDir()}
	u.env = slices.DeleteFunc(os.Environ(), func(setting string) bool {
		return strings.HasPrefix(setting, "AWS_") || strings.Contains(setting, "CA_BUNDLE")
	})
	servers := []string{s.API[0].S3, s.API[1].S3}
	if scheme == "https" {
		authority, err := certs.NewCA(u.home, "ca")
		require.NoError(t, err)
		files, err := authority.Issue("store", func(*x509.Certificate) {})
		require.NoError(t, err)
		secure, err := files.Config()
		require.NoError(t, err)
		u.secure = []string{"--cacert", files.CA}
		u.env = append(u.env, "AWS_CA_BUNDLE="+files.CA, "SSL_CERT_FILE="+files.CA, "RCLONE_CA_CERT="+files.CA)
		u.store = &store{s.Cluster, s.servers, gate.NewTLS(t, secure, servers...)}
	} else {
		u.store = &store{s.Cluster, s.servers, gate.New(t, servers...)}
	}
	u.url = scheme + "://" + u.gate.Address
	u.env = append(u.env, "PATH="+programs+":"+os.Getenv("PATH"), "HOME="+u.home, "NO_PROXY=127.0.0.1",
		"AWS_ACCESS_KEY_ID="+account.Key, "AWS_SECRET_ACCESS_KEY="+account.Secret, "AWS_REGION=us-east-1",
		"AWS_ENDPOINT_URL="+u.url,
		"RCLONE_CONFIG_STORE_TYPE=s3", "RCLONE_CONFIG_STORE_PROVIDER=Other", "RCLONE_CONFIG_STORE_ENV_AUTH=true",
		"RCLONE_CONFIG_STORE_ENDPOINT="+u.url, "RESTIC_PASSWORD=secret")
	return u
}

func (u *s3User) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command("env", append([]string{program}, args...)...) // env searches the PATH in u.env
	cmd.Env = u.env
	return cmd
}

// run returns what a program prints.
func (u *s3User) run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := u.command(program, args...).CombinedOutput()
	require.NoError(t, err, "%s %s: %s", program, strings.Join(args, " "), out)
	return strings.TrimSpace(string(out))
}

func (u *s3User) restic(repository string, args ...string) []string {
	return append(append([]string{"-r", "s3:" + u.url + "/" + repository}, u.secure...), args...)
}

// newFiles creates a directory with small files, some with unusual names, and a number of large ones.
func (u *s3User) newFiles(t *testing.T, large int) (dir string) {
	dir = filepath.Join(u.home, "files-"+rand.Text())
	sizes := map[string]int{"empty": 0, "a folder/with spaces & more+": 1, "猫/🐈.txt": 1000}
	for i := range 20 {
		sizes[fmt.Sprintf("many/%d", i)] = 10_000 * i
	}
	for i := range large {
		sizes[fmt.Sprintf("large-%d", i)] = 20_000_000
	}
	for name, size := range sizes {
		body := make([]byte, size)
		_, _ = rand.Read(body) // never fails
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), body, 0o644))
	}
	return dir
}

func requireSameFiles(t *testing.T, want, got string) {
	t.Helper()
	count := func(dir string) (n int) {
		require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(_ string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				n++
			}
			return err
		}))
		return n
	}
	require.Equal(t, count(want), count(got))
	require.NoError(t, fs.WalkDir(os.DirFS(want), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		a, err := os.ReadFile(filepath.Join(want, name))
		require.NoError(t, err)
		b, err := os.ReadFile(filepath.Join(got, name))
		require.NoError(t, err)
		require.True(t, bytes.Equal(a, b), name)
		return nil
	}))
}

func newBucket() string { return strings.ToLower(rand.Text()) }

func awsCLI(t *testing.T, u *s3User) {
	bucket, files, back := newBucket(), u.newFiles(t, 1), filepath.Join(u.home, "back")
	u.run(t, "aws", "s3", "mb", "s3://"+bucket)
	large := filepath.Join(files, "large-0")
	u.run(t, "aws", "s3", "cp", large, "s3://"+bucket+"/large") // in parts
	u.run(t, "aws", "s3", "sync", files, "s3://"+bucket+"/files")
	require.Empty(t, u.run(t, "aws", "s3", "sync", "--size-only", files, "s3://"+bucket+"/files"), "nothing has changed")
	u.run(t, "aws", "s3", "sync", "s3://"+bucket+"/files", back)
	requireSameFiles(t, files, back)

	response, err := u.client(t).Get(u.run(t, "aws", "s3", "presign", "s3://"+bucket+"/large"))
	require.NoError(t, err)
	defer response.Body.Close() // ignore the error: ReadAll reads the whole body
	got, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	want, err := os.ReadFile(large)
	require.NoError(t, err)
	require.True(t, bytes.Equal(want, got), "%s: %.500s", response.Status, got)
	u.run(t, "aws", "s3", "rb", "--force", "s3://"+bucket)
}

// client returns an HTTP client that trusts the store's certificate.
func (u *s3User) client(t *testing.T) *http.Client {
	if len(u.secure) == 0 {
		return http.DefaultClient
	}
	secure, err := certs.Files{
		Cert: filepath.Join(u.home, "store.pem"), Key: filepath.Join(u.home, "store.key"), CA: u.secure[1],
	}.Config()
	require.NoError(t, err)
	return &http.Client{Transport: &http.Transport{TLSClientConfig: secure}}
}

func boto3(t *testing.T, u *s3User) { u.run(t, "python", "testdata/s3.py", newBucket()) }

func locks(t *testing.T, u *s3User) { u.run(t, "python", "testdata/locks.py", newBucket()) }

func everyOperation(t *testing.T, u *s3User) {
	u.run(t, "python", "testdata/operations.py", newBucket())
}

func pyarrow(t *testing.T, u *s3User) { u.run(t, "python", "testdata/parquet.py", newBucket()) }

func rclone(t *testing.T, u *s3User) {
	files, remote := u.newFiles(t, 1), "store:"+newBucket()
	u.run(t, "rclone", "sync", files, remote)
	u.run(t, "rclone", "check", files, remote)
	require.NoError(t, os.RemoveAll(filepath.Join(files, "many")))
	require.NoError(t, os.WriteFile(filepath.Join(files, "empty"), []byte("no longer"), 0o644))
	u.run(t, "rclone", "sync", files, remote)
	u.run(t, "rclone", "check", "--download", files, remote)
	out, err := u.command("rclone", "copyto", "--s3-acl", "public-read", filepath.Join(files, "empty"), remote+"/logo.png").CombinedOutput()
	require.Error(t, err, "%s", out)
	require.NotContains(t, u.run(t, "aws", "s3api", "get-bucket-acl", "--bucket", strings.TrimPrefix(remote, "store:")), "AllUsers")
	u.run(t, "rclone", "purge", remote)
}

// rcloneIntoPublic checks that rclone goes on if CreateBucket reports that the bucket is not private.
func rcloneIntoPublic(t *testing.T, u *s3User) {
	files, bucket := u.newFiles(t, 0), newBucket()
	remote := "store:" + bucket
	u.run(t, "aws", "s3api", "create-bucket", "--bucket", bucket, "--acl", "public-read")

	out, err := u.command("aws", "s3api", "create-bucket", "--bucket", bucket, "--acl", "private").CombinedOutput()
	require.Error(t, err, "%s", out)
	require.Contains(t, string(out), "BucketAlreadyOwnedByYou")

	u.run(t, "rclone", "mkdir", remote)
	u.run(t, "rclone", "mkdir", "--s3-acl", "private", remote)
	u.run(t, "rclone", "copy", "--s3-bucket-acl", "private", files, remote+"/folder")
	u.run(t, "rclone", "copyto", "--s3-bucket-acl", "private", filepath.Join(files, "empty"), remote+"/file")
	u.run(t, "rclone", "check", files, remote+"/folder")

	out, err = u.command("rclone", "copyto", "--s3-acl", "private", filepath.Join(files, "empty"), remote+"/secret").CombinedOutput()
	require.Error(t, err, "%s", out)
}

// pointInTime restores a bucket with rclone, after a thief has overwritten its files. He has also added a key that XML
// forbids, where a page ends, and completed an upload that he had begun before the backup.
func pointInTime(t *testing.T, u *s3User) {
	bucket, files, back := newBucket(), filepath.Join(u.home, "files"), filepath.Join(u.home, "back")
	require.NoError(t, os.Mkdir(files, 0o755))
	names := []string{"xa", "xb", "xc", "xd", "xe"}
	for _, name := range names {
		require.NoError(t, os.WriteFile(filepath.Join(files, name), []byte("good "+name), 0o644))
	}

	backupTime := u.run(t, "python", append([]string{"testdata/thief.py", bucket}, names...)...)
	u.run(t, "rclone", "copy", "--s3-version-at", backupTime, "--s3-list-chunk", "1", "store:"+bucket, back)
	requireSameFiles(t, files, back)
}

func restic(t *testing.T, u *s3User) {
	files, repository, back := u.newFiles(t, 1), newBucket(), filepath.Join(u.home, "back")
	run := func(args ...string) { t.Helper(); u.run(t, "restic", u.restic(repository, args...)...) }
	run("init")
	run("backup", files)
	require.NoError(t, os.RemoveAll(filepath.Join(files, "large-0")))
	run("backup", files)
	run("check", "--read-data")
	run("forget", "--keep-last", "1", "--prune")
	run("check", "--read-data")
	run("restore", "latest", "--target", back)
	requireSameFiles(t, files, filepath.Join(back, files))
}

// resticAtQuota follows the manual's advice for a repository in a full bucket.
func resticAtQuota(t *testing.T, u *s3User) {
	files, bucket, back := u.newFiles(t, 0), newBucket(), filepath.Join(u.home, "back")
	run := func(args ...string) { t.Helper(); u.run(t, "restic", u.restic(bucket, args...)...) }
	setQuota := func(size string) {
		out, err := u.Admin(t.Context(), "quota", "set", bucket, size).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}

	run("init")
	run("backup", files)
	require.NoError(t, os.RemoveAll(filepath.Join(files, "many", "19")))
	run("backup", files)

	setQuota("1MB")
	out, err := u.command("rclone", "copy", "--retries", "1", files, "store:"+bucket+"/more").CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "QuotaExceeded")

	run("--no-lock", "restore", "latest", "--target", back)
	requireSameFiles(t, files, filepath.Join(back, files))

	setQuota("100MB")
	run("forget", "--keep-last", "1", "--prune", "--dry-run")
	run("forget", "--keep-last", "1", "--prune")
	run("check", "--read-data")
}

// faults kills two data services and restarts an API service during a backup and a copy. Both must succeed.
func faults(t *testing.T, u *s3User) {
	needPrograms(t)
	files, repository, remote := u.newFiles(t, 3), newBucket(), "store:"+newBucket()
	u.run(t, "restic", u.restic(repository, "init")...)
	_, before := u.gate.Traffic()
	u.gate.ShutAfter(size) // so that neither can finish before the faults
	clients := []*exec.Cmd{u.command("restic", u.restic(repository, "backup", files)...), u.command("rclone", "sync", files, remote)}
	said := make([]bytes.Buffer, len(clients))
	for i, client := range clients {
		client.Stdout, client.Stderr = &said[i], &said[i]
		require.NoError(t, client.Start())
		t.Cleanup(func() { _ = client.Process.Kill() }) // fails if the client has ended
	}
	require.Eventually(t, func() bool { _, n := u.gate.Traffic(); return n >= before+size }, time.Minute, 10*time.Millisecond)
	stopped := append(u.Data[:2:2], u.API[0])
	for _, p := range stopped {
		p.Kill()
	}
	require.NoError(t, u.API[0].Start())
	u.gate.Open()
	for i, client := range clients {
		require.NoError(t, client.Wait(), "%s", &said[i])
	}
	u.run(t, "restic", u.restic(repository, "check", "--read-data")...)
	u.run(t, "rclone", "check", "--download", files, remote)
	for _, p := range u.Data[:2] {
		require.NoError(t, p.Start())
	}
	require.NoError(t, u.AwaitHealthy(t.Context()))
}
