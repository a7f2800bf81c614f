package machines

import (
	"crypto/x509"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gostore/tests/suite"
	"gostore/tools/certs"
	"gostore/tools/cluster"
)

const (
	requestTimeout = 30 * time.Second
	nobody         = "65534" // user and group of the servers: Elasticsearch refuses root
)

// store is everything that runs on the three machines.
type store struct {
	group   *cluster.Group // never stopped: its processes end with the namespace
	logs    string         // a directory, which go test -artifacts keeps
	http    *suite.Store   // only its client is set
	certs   map[machine]certs.Files
	brokers []*cluster.Process
	id      string    // STORE_ID, once the store has one
	stored  []version // by the subtests so far
}

// startStore follows docs/deploy.md, without systemd.
func startStore(t *testing.T) *store {
	mustRun(t, "testdata/network.sh")
	group, err := cluster.NewGroup()
	require.NoError(t, err)
	s := &store{group: group, logs: t.ArtifactDir()}
	s.issueCertificates(t)

	var nodes []*cluster.Process
	for _, m := range allMachines() {
		nodes = append(nodes, s.startElasticsearch(t, m, shipped(t, "elasticsearch.yml")))
		s.brokers = append(s.brokers, s.startBroker(t, m))
	}
	suite.Eventually(t, 2*timeout, func() error {
		requireRunning(t, slices.Concat(nodes, s.brokers))
		return s.checkElasticsearch(t.Context())
	})

	var disks []*cluster.Process
	for _, m := range allMachines() {
		disks = append(disks, s.startServices(t, m)...)
	}

	s.id = s.awaitID(t)
	for _, disk := range disks {
		require.NoError(t, disk.Stop())
		disk.Env = append(disk.Env, "STORE_ID="+s.id)
		require.NoError(t, disk.Start())
	}

	s.awaitHealthy(t)
	return s
}

// startServices starts all units of a machine on empty disks, and returns its data services.
func (s *store) startServices(t *testing.T, m machine) []*cluster.Process {
	var disks []*cluster.Process
	for _, port := range []string{"7001", "7002", "7003"} {
		require.NoError(t, os.MkdirAll(m.path("/srv/gostore/"+port+"/store"), 0o755))
		disks = append(disks, s.startUnit(t, m, "gostore-data@", port))
	}

	s.startUnit(t, m, "gostore-api", "")
	s.startUnit(t, m, "gostore-maintenance", "")
	return disks
}

func requireRunning(t *testing.T, processes []*cluster.Process) {
	for _, p := range processes {
		select {
		case <-p.Exited():
			t.Fatalf("%s has exited", p.Name)
		default:
		}
	}
}

func (s *store) awaitID(t *testing.T) (id string) {
	suite.Eventually(t, timeout, func() error {
		r, err := s.report(t.Context(), s.activeMaintenance(t))
		if err != nil {
			return err
		}
		if r.StoreID == "" {
			return errors.New("the store has no ID")
		}

		id = r.StoreID
		return nil
	})
	return id
}

// issueCertificates gives each machine a certificate, and the test a client that trusts them.
func (s *store) issueCertificates(t *testing.T) {
	ca, err := certs.NewCA("/run", "ca")
	require.NoError(t, err)

	s.certs = map[machine]certs.Files{}
	for _, m := range allMachines() {
		s.certs[m], err = ca.Issue(string(m), func(c *x509.Certificate) { c.DNSNames = []string{string(m)} })
		require.NoError(t, err)
	}

	config, err := s.certs["host1"].Config()
	require.NoError(t, err)
	client := &http.Client{Timeout: requestTimeout, Transport: &http.Transport{TLSClientConfig: config}}
	s.http = &suite.Store{HTTP: client}
}

// startElasticsearch starts a copy of the distribution, because a node writes into its directory.
func (s *store) startElasticsearch(t *testing.T, m machine, settings string) *cluster.Process {
	program := os.Getenv(elasticsearchVariable)
	product := filepath.Base(program)
	home := m.path(product)
	mustRun(t, "cp", "-rH", filepath.Dir(filepath.Dir(program)), home)
	require.NoError(t, os.MkdirAll(home+"/tmp", 0o755))

	prefix := "OPENSEARCH"
	if product == "elasticsearch" {
		prefix = "ES"
		settings += "xpack.security.enabled: false\n"
	}
	require.NoError(t, os.WriteFile(filepath.Join(home, "config", product+".yml"), []byte(settings), 0o644))

	return s.startServer(t, m, home, filepath.Join(home, "bin", product),
		prefix+"_JAVA_HOME="+home+"/jdk",
		prefix+"_JAVA_OPTS=-Xms256m -Xmx256m -XX:TieredStopAtLevel=1 -XX:-UsePerfData",
		prefix+"_TMPDIR="+home+"/tmp",
	)
}

func (s *store) startBroker(t *testing.T, m machine) *cluster.Process {
	home := m.path("rabbitmq")
	settings := shipped(t, "rabbitmq.conf") + "default_user = gostore\ndefault_pass = password\n"
	require.NoError(t, os.Mkdir(home, 0o755))
	require.NoError(t, os.WriteFile(home+"/rabbitmq.conf", []byte(settings), 0o644))
	require.NoError(t, os.WriteFile(home+"/rabbitmq-env.conf", []byte(shipped(t, "rabbitmq-env.conf")), 0o644))
	require.NoError(t, os.WriteFile(home+"/.erlang.cookie", []byte("cookie"), 0o400))

	program := os.Getenv(rabbitmqVariable)
	return s.startServer(t, m, home, program,
		"PATH="+filepath.Dir(program)+":"+os.Getenv("PATH"), // it may bring its own Erlang
		"RABBITMQ_CONF_ENV_FILE="+home+"/rabbitmq-env.conf",
		"RABBITMQ_CONFIG_FILE="+home+"/rabbitmq.conf",
		"RABBITMQ_ENABLED_PLUGINS_FILE="+home+"/plugins",
		"RABBITMQ_MNESIA_BASE="+home+"/data",
		"RABBITMQ_LOG_BASE="+home,
		"RABBITMQ_LOGS=-",
		"ERL_FLAGS=+S 1 +sbwt none +sbwtdcpu none +sbwtdio none", // no spinning: all machines share a few cores
		"RUNNING_UNDER_SYSTEMD=true",                             // no shell in between, so Kill reaches the server
	)
}

// startServer starts a program as the user nobody, who gets the directory home.
func (s *store) startServer(t *testing.T, m machine, home, program string, env ...string) *cluster.Process {
	mustRun(t, "chown", "-R", nobody, home)
	env = append(env, "HOME="+home, "TMPDIR="+home, "HOSTNAME="+string(m))
	return s.start(t, m, filepath.Base(home), env, "--setuid="+nobody, "--setgid="+nobody, "--wd="+home, program)
}

// startUnit starts the program of a systemd unit with the unit's settings.
func (s *store) startUnit(t *testing.T, m machine, unit, instance string) *cluster.Process {
	expand := strings.NewReplacer("%H", string(m), "%i", instance, "=/", "="+m.path("")+"/")

	var program string
	var env []string
	for line := range strings.Lines(shipped(t, unit+".service")) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch key {
		case "ExecStart":
			program = filepath.Join(programs, strings.TrimPrefix(value, "/usr/bin/gostore-"))
		case "StateDirectory":
			require.NoError(t, os.MkdirAll(m.path("/var/lib/"+value), 0o755))
		case "Environment":
			env = append(env, strings.Fields(expand.Replace(value))...)
		}
	}

	return s.start(t, m, unit+instance, append(env, s.storeEnv(t, m)...), program)
}

// storeEnv returns the settings in a machine's store.env.
func (s *store) storeEnv(t *testing.T, m machine) []string {
	ownNodeFirst := strings.NewReplacer("host1", string(m), string(m), "host1")

	var env []string
	for line := range strings.Lines(shipped(t, "store.env.example")) {
		if !strings.HasPrefix(line, "#") {
			setting := strings.ReplaceAll(strings.TrimSpace(line), "'", "")
			env = append(env, ownNodeFirst.Replace(setting))
		}
	}

	if s.id != "" {
		env = append(env, "STORE_ID="+s.id)
	}
	env = append(env, "ACCOUNTS_KEY="+cluster.AccountsKey)
	return slices.Concat(env, s.certs[m].Env(), []string{"NATIVE_API=open"}) // our clients do not sign
}

// start runs nsenter with args on a machine. If the test fails, it prints the end of the log.
func (s *store) start(t *testing.T, m machine, name string, env []string, args ...string) *cluster.Process {
	nsenter, err := exec.LookPath("nsenter")
	require.NoError(t, err)

	name = string(m) + "-" + name
	p := s.group.Add(cluster.Program{
		Name:    name,
		Path:    nsenter,
		Args:    m.enter(args...),
		Env:     env,
		LogFile: filepath.Join(s.logs, name+".log"),
	})
	require.NoError(t, p.Start())

	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the log of %s ends with:\n%s", name, p.LogTail())
		}
	})
	return p
}

// shipped returns a file of the directory deploy.
func shipped(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("../../deploy", name))
	require.NoError(t, err)
	return string(text)
}
