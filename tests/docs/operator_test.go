package docs

import (
	"context"
	"crypto/x509"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/certs"
	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/console"
	"gostore/tools/stack"
)

// drill has what outlives the stores of a test.
type drill struct {
	files    string       // a directory for each backup
	copyDisk string       // stands for /mnt/copy
	typed    map[int]bool // the blocks of the page that have run, by their first line
}

// site is a store with TLS, and the shell of its operator.
type site struct {
	*drill
	*store
	*operator
	etc     string // stands for /etc/gostore
	clients string // the directory with rclone and aws
}

func (d *drill) newSite(t *testing.T, servers stack.Servers) *site {
	s := &site{drill: d, etc: t.TempDir(), clients: ci.S3Clients(t)}

	ca, err := certs.NewCA(s.etc, "ca")
	require.NoError(t, err)
	files, err := ca.Issue("host1", func(*x509.Certificate) {})
	require.NoError(t, err)

	s.store = startStoreWith(t, "v12", servers, func(cfg *cluster.Config, ports *cluster.Ports) {
		cfg.S3, err = ports.Take(2)
		require.NoError(t, err)
		cfg.TLS = &files

		// A short ORPHAN_AGE would fail PUTs on a busy machine. The thief shortens it after its last one.
		cfg.Env = append(cfg.Env, "NATIVE_API=", "ORPHAN_AGE=1h")

		cfg.Env = append(cfg.Env, "DISK_RESERVE="+strconv.Itoa(suite.Reserve))
		for i := range cfg.DataServices {
			mountDisk(t, filepath.Join(cfg.Dir, strconv.Itoa(i+1)))
		}
	})

	secure, err := files.Config()
	require.NoError(t, err)
	s.HTTP.Transport = &http.Transport{TLSClientConfig: secure}
	t.Cleanup(s.HTTP.CloseIdleConnections)

	root, err := s.Cluster.Account()
	require.NoError(t, err)
	settings := "S3_ROOT_SECRET=" + root.Secret + "\nKEEP_VERSIONS=1\n" // as the way back will find them
	require.NoError(t, os.WriteFile(filepath.Join(s.etc, "store.env"), []byte(settings), 0o600))

	s.operator = s.openShell(t)
	s.sh(t, "gostore-admin() { "+s.Cluster.AdminCommand()+` "$@"; }`)
	s.sh(t, "journalctl() { cat "+cluster.Quote(s.Cluster.API[0].LogFile())+"; }")
	return s
}

// mountDisk puts a small, empty disk at root.
func mountDisk(t *testing.T, root string) {
	require.NoError(t, os.Symlink(suite.NewDisk(t, 64), root))
}

// restartUnit does what systemctl would: it restarts services with the settings that store.env has now.
func (s *site) restartUnit(t *testing.T, unit string) {
	processes := map[string][]*cluster.Process{
		"gostore-api":         s.Cluster.API,
		"gostore-maintenance": {s.Cluster.Maintenance},
	}[unit]
	require.NotEmpty(t, processes, "there is no unit %s", unit)

	file, err := os.ReadFile(filepath.Join(s.etc, "store.env"))
	require.NoError(t, err)
	isComment := func(line string) bool { return strings.HasPrefix(line, "#") }
	settings := slices.DeleteFunc(strings.Fields(string(file)), isComment)

	for _, p := range processes {
		require.NoError(t, p.Stop())
		p.Env = append(p.Env, "KEEP_VERSIONS=") // unless the file has it
		p.Env = append(p.Env, settings...)
		require.NoError(t, p.Start())
	}
	suite.AwaitHealthy(t, processes...)
}

// operator types the commands of docs/backups.md into a shell of its own.
type operator struct {
	site     *site
	terminal *console.Terminal
	names    console.Names
	printed  string // by the last command that was entered
}

// openShell returns a shell that has no keys and no settings of the clients.
func (s *site) openShell(t *testing.T) *operator {
	home := t.TempDir()
	terminal, err := console.Open(home, []string{
		"HOME=" + home,
		"PATH=" + s.clients + ":" + os.Getenv("PATH"),
		"TZ=EST5", // so that a command fails if it confuses local time with UTC
		"RESTIC_PASSWORD=password",
	})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, terminal.Close()) })

	return &operator{site: s, terminal: terminal, names: console.Names{}}
}

// prepareShell creates the account keeper, and enters the page's variables and functions.
func (o *operator) prepareShell(t *testing.T) { o.do(t, inShell, 1, 2, 3) }

// connectAs enters the page's variables and functions, with another account than keeper.
func (o *operator) connectAs(t *testing.T, key string) {
	o.do(t, inShell, 1, 3)
	o.sh(t, "AWS_ACCESS_KEY_ID="+key)
}

// do types some blocks of a section.
func (o *operator) do(t *testing.T, heading string, blocks ...int) {
	t.Helper()
	for _, block := range blocks {
		steps := sessionOf(t, backups, heading)[block]
		o.site.typed[steps[0].Line] = true

		for _, step := range steps {
			o.enter(t, step)
		}
	}
}

// only types those commands of a section that contain one of the texts.
func (o *operator) only(t *testing.T, heading string, texts ...string) {
	t.Helper()
	for _, steps := range sessionOf(t, backups, heading) {
		for _, step := range steps {
			isInCommand := func(text string) bool { return strings.Contains(step.Command, text) }
			if slices.ContainsFunc(texts, isInCommand) {
				o.site.typed[step.Line] = true
				o.enter(t, step)
			}
		}
	}
}

// sh runs commands that are not on the page. They must succeed, and print nothing.
func (o *operator) sh(t *testing.T, commands string) {
	t.Helper()
	o.enter(t, console.Step{Command: commands})
}

// enter runs a command, which must succeed, and compares its output with the page.
func (o *operator) enter(t *testing.T, step console.Step) {
	t.Helper()
	if unit, ok := strings.CutPrefix(step.Command, "systemctl restart "); ok {
		o.site.restartUnit(t, unit)
		return
	}

	printed := o.try(t, step.Command)
	o.printed = printed
	requireAsOnPage(t, step, printed, o.terminal.Succeeded(), o.names)

	// A person types more slowly than the API services notice a new account.
	if arguments, ok := strings.CutPrefix(step.Command, "gostore-admin account set "); ok {
		key := strings.Fields(arguments)[0]
		secret := strings.Fields(printed)[1]
		service := o.site.account(key, secret)
		service.URL = strings.TrimSuffix(service.URL, "backup") // the bucket may not exist yet
		service.AwaitOutcome(t, "200")
	}
}

// requireAsOnPage checks the result of a command. The page shows only the output that matters. A
// command that is not on the page must print nothing.
func requireAsOnPage(t *testing.T, step console.Step, printed string, succeeded bool, names console.Names) {
	t.Helper()
	require.Equal(t, !isExcused(step.Command, printed), succeeded, "$ %s\n%s", step.Command, printed)

	isOnPage := step.Line != 0
	if isOnPage && len(step.Want) == 0 {
		return
	}
	require.True(t, names.Learn(step.Want, printed, isOnPage),
		"$ %s\nthe page says: %s\nit prints: %s", step.Command, step.Want, printed)
}

// isExcused reports whether the page says that a command with this output exits with 1.
func isExcused(command, printed string) bool {
	if strings.HasPrefix(command, "gostore-admin rewind ") {
		return strings.Contains(printed, "\ndoubt: ")
	}
	if strings.HasSuffix(command, " --all-versions") {
		originals := strings.Count(printed, "stored without versioning")
		return originals > 0 && originals == strings.Count(printed, `not locked: "`)
	}
	return false
}

// try runs a command with the address and the directories of this test, and returns its output.
func (o *operator) try(t *testing.T, command string) string {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(t.Context(), commandTimeout, errSlow)
	defer cancel()

	command, err := o.names.Fill(command)
	require.NoError(t, err)
	own := strings.NewReplacer(
		"host1:9000", o.site.Cluster.API[0].S3,
		"/etc/gostore", o.site.etc,
		"/mnt/copy", o.site.copyDisk,
	)

	printed, err := o.terminal.Run(ctx, own.Replace(command), func(string) {})
	require.NoError(t, err, "$ %s\n%s", command, printed)
	return strings.ReplaceAll(printed, o.site.copyDisk, "/mnt/copy")
}
