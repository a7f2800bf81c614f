package suite

import (
	"context"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tools/cluster"
)

// arguments checks that no argument starts a service by accident, and that -help lists the settings.
func arguments(t *testing.T, s *Store) {
	build := `chapter\d+ \S+`
	if s.chapter == 12 { // only the product has releases
		build = `\d+\.\d+\.\d+\S*( \S+)?`
	}

	for _, p := range s.oneOfEachProgram(t) {
		root := filepath.Join(t.TempDir(), "new")
		command := s.secondCommand(t, p, "STORE_ROOT="+root)

		help := requireExit(t, 0, command+" --help")
		require.Contains(t, help, "LISTEN_ADDRESS (required)", "-help does not list the settings")

		version := requireExit(t, 0, command+" -version")
		require.Regexp(t, `^\S+ version `+build+` go.*\n$`, version, "-version prints the wrong line")

		for _, unknown := range []string{"--nonsense", "nonsense"} {
			output := requireExit(t, 2, command+" "+unknown)
			require.Contains(t, output, "nonsense", "the error does not name the unknown argument")
		}
		require.NoDirExists(t, root, "%s has begun to work", p.Name)
	}
}

// portTaken starts each program on a port that is in use. It must exit, and blame nothing else, although the broker
// cannot be reached either.
func portTaken(t *testing.T, s *Store) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()

	for _, p := range s.oneOfEachProgram(t) {
		names := []string{"LISTEN_ADDRESS", "DEBUG_ADDRESS"}
		if p.S3 != "" {
			names = append(names, "S3_ADDRESS")
		}

		for _, name := range names {
			root := filepath.Join(t.TempDir(), "new")
			setting := name + "=" + taken.Addr().String()
			command := s.secondCommand(t, p, setting, "STORE_ROOT="+root, "RABBITMQ_SERVER=amqp://127.0.0.1:1")

			output := requireExit(t, 1, command)
			require.Regexp(t, "^error: "+setting+": .*address already in use\n$", output,
				"the error does not name the port that is in use, or blames something else too")
			require.NoDirExists(t, root, "%s has begun to work", p.Name)
		}
	}
}

// uselessSettings checks that an API service refuses settings that cannot do what they say.
func uselessSettings(t *testing.T, s *Store) {
	for _, test := range []struct {
		needs   capability
		setting string
		want    string
	}{
		{spreading(), "RABBITMQ_SERVER=amqp://a amqp://b", "a,b,c"},
		{spreading(), "RABBITMQ_SERVER=amqp://a/?heartbeat=5", "broker URL"},
		{spreading(), "RABBITMQ_SERVER=amqp://127.0.0.1:1/secret@localhost", "an @ after a /"},
		{spreading(), "RABBITMQ_PREFIX=amq.", "RABBITMQ_PREFIX"},
		{versioning(), "ES_SERVER=a:1 b:1", "list"},
		{versioning(), "ES_SERVER=tcp://a:1", "URL"},
		{versioning(), "ES_SERVER=http://a:1?sniff=true", "URL"},
		{versioning(), "ES_SERVER=http://127.0.0.1:1/secret@localhost", "an @ after a /"},
		{versioning(), "ES_SERVER=http://127.0.0.1:1,secret@localhost:1", "an @, but no scheme"},
		{versioning(), "ES_INDEX=meta*", "ES_INDEX"},
		{versioning(), "ES_INDEX=Metadata", "ES_INDEX"},
		{resuming(), "ALLOWED_ORIGINS=https://*.example", "ALLOWED_ORIGINS"},
		{twoAPIs(), "S3_DOMAIN=s3.example", "needs S3_ADDRESS"},
		{twoAPIs(), "S3_DOMAIN=*,s3.example", "not a domain"},
		{twoAPIs(), "S3_DOMAIN=a.example;b.example", "not a domain"},
	} {
		if test.needs.has(s.chapter) {
			command := s.secondCommand(t, s.Cluster.API[0], "NATIVE_API=", test.setting)
			output := requireExit(t, 1, command)
			require.Contains(t, output, test.want, test.setting)
			require.NotContains(t, output, "secret", "the error shows a part of a password")
		}
	}
}

// oneAddressForTwoAPIs checks that S3 cannot silently replace the native API.
func oneAddressForTwoAPIs(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	address := s.NewAddress(t)
	command := s.secondCommand(t, s.Cluster.API[0], "LISTEN_ADDRESS="+address, "S3_ADDRESS="+address)

	require.Regexp(t, "^error: LISTEN_ADDRESS=.* and S3_ADDRESS=.* different ports\n$", requireExit(t, 1, command))
}

// onceGivesUp checks that maintenance -once does not wait forever for a broker that is down.
func onceGivesUp(t *testing.T, s *Store) {
	s.NeedProcesses(t)
	command := s.secondCommand(t, s.Cluster.Maintenance, "RABBITMQ_SERVER=amqp://127.0.0.1:1")

	require.Regexp(t, "error: cannot start: .*broker", requireExit(t, 1, command+" -once"))
}

// runMainFile starts the services as the book does, by naming one file.
func runMainFile(t *testing.T, _ *Store) {
	for _, file := range []string{"apiservice/main.go", "dataservice/main.go"} {
		out, err := exec.CommandContext(t.Context(), "go", "run", file, "-version").CombinedOutput()
		require.NoError(t, err, "go run %s: %s", file, out)
	}
}

func (s *Store) oneOfEachProgram(t *testing.T) []*cluster.Process {
	s.NeedProcesses(t)

	processes := []*cluster.Process{s.Cluster.API[0]}
	if len(s.Cluster.Data) > 0 {
		processes = append(processes, s.Cluster.Data[0])
	}
	if s.Cluster.Maintenance != nil {
		processes = append(processes, s.Cluster.Maintenance)
	}
	return processes
}

// secondCommand returns a shell command that starts another process like p, on a free port and without S3. The
// settings, NAME=VALUE, override all others.
func (s *Store) secondCommand(t *testing.T, p *cluster.Process, settings ...string) string {
	second := p.Second(s.NewAddress(t))
	second.Env = slices.Concat(second.Env, []string{"S3_ADDRESS="}, settings)
	return second.Command()
}

// requireExit runs a shell command that must end by itself with this code. It returns the output.
func requireExit(t *testing.T, code int, command string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	cmd := exec.CommandContext(ctx, "sh", "-c", "exec env "+command)
	out, err := cmd.CombinedOutput()
	require.Equal(t, code, cmd.ProcessState.ExitCode(), "a program does not exit with %d: %v\n%s\n%s",
		code, err, command, out)
	return string(out)
}
