package docs

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gostore/tools/cluster"
	"gostore/tools/console"
	"gostore/tools/docpath"
)

// commandTimeout is how long a command may take to end or to print the expected output. startup.sh builds first.
const commandTimeout = 3 * time.Minute

var errSlow = fmt.Errorf("it took more than %v", commandTimeout)

const (
	firstPort  = 12345 // of the first data service in the pages
	services   = 11    // data services and API services, and three data services that a page may add
	singlePort = 8888  // of a chapter that is one program
)

// otherPorts returns the other ports in the pages: those of the page that startup.sh serves, the maintenance program,
// and the S3 API. In a session they follow the services' ports.
func otherPorts() []int { return []int{12300, 12301, 9000, 9001} }

// Steps returns a page's steps in order, except that the step that starts the store comes first, because all need it.
func Steps(p *Page) (steps []console.Step) {
	for _, b := range p.Blocks("console") {
		if b.Of != console.Broken {
			steps = append(steps, console.Steps(b.Of, b.Line, b.Lines)...)
		}
	}
	if start := slices.IndexFunc(steps, func(s console.Step) bool { return s.Terminal == "1" }); start > 0 {
		first := steps[start]
		steps = slices.Insert(slices.Delete(steps, start, start+1), 0, first)
	}
	return steps
}

// Session runs a page's steps in terminals, the way a reader does.
type Session struct {
	page      string
	temp      string // replaces /tmp
	port      int    // replaces firstPort; the following ports likewise
	ports     *cluster.Ports
	terminals map[string]*console.Terminal
	names     console.Names
}

// OpenSession starts a session. The caller must Close it.
func OpenSession(page string) (s *Session, err error) {
	s = &Session{page: page, terminals: map[string]*console.Terminal{}, names: console.Names{}}
	if s.temp, err = os.MkdirTemp("", "docs-"); err != nil {
		return nil, err
	}
	for s.ports == nil && err == nil {
		err = s.reserve()
	}
	return s, err
}

// reserve reserves a block of ports. If they are not consecutive, s.ports stays nil, and the caller tries again.
func (s *Session) reserve() error {
	ports, err := cluster.ReservePorts()
	if err != nil {
		return err
	}
	n := services + len(otherPorts())
	addresses, err := ports.Take(n)
	if err != nil {
		return errors.Join(err, ports.Release())
	}
	first, last := portOf(addresses[0]), portOf(addresses[n-1])
	if last-first == n-1 {
		s.port, s.ports = first, ports
	}
	return nil // a block with gaps stays reserved, so that the next call gets another one
}

func portOf(address string) int {
	_, port, _ := strings.Cut(address, ":")
	n, _ := strconv.Atoi(port) // never fails for a reserved port
	return n
}

// Close stops everything that the session started.
func (s *Session) Close() error {
	var errs []error
	for _, t := range s.terminals {
		errs = append(errs, t.Close())
	}
	errs = append(errs, s.ports.Release(), os.RemoveAll(s.temp))
	return errors.Join(errs...)
}

// Do runs a step. An error shows the difference between page and output.
func (s *Session) Do(step console.Step) error {
	ctx, cancel := context.WithTimeoutCause(context.Background(), commandTimeout, errSlow)
	defer cancel()
	t, err := s.terminal(step.Terminal)
	if err != nil {
		return err
	}
	command, err := s.prepare(step.Command)
	if err != nil {
		return s.failed(step, "", err)
	}
	if step.Terminal == "" {
		printed, err := t.Run(ctx, command, func(string) {})
		if printed = s.restore(printed); err != nil || !s.names.Learn(step.Want, printed, false) {
			return s.failed(step, printed, err)
		}
		return nil
	}
	if err := s.start(ctx, t, command); err != nil {
		return s.failed(step, s.restore(t.Output()), err)
	}
	if len(step.Want) > 0 {
		err = t.Await(ctx, func(printed string) bool { return s.names.Learn(step.Want, s.restore(printed), true) })
	}
	s.names.LearnServices(s.restore(t.Output()))
	if err != nil {
		return s.failed(step, s.restore(t.Output()), err)
	}
	return nil
}

// start starts a command without waiting for its end.
func (s *Session) start(ctx context.Context, t *console.Terminal, command string) error {
	switch command {
	case "":
		return nil
	case console.Interrupt:
		return t.Interrupt(ctx)
	}
	return t.Begin(command)
}

func (s *Session) terminal(name string) (*console.Terminal, error) {
	if t, open := s.terminals[name]; open {
		return t, nil
	}
	root, err := filepath.EvalSymlinks(repository)
	if err != nil {
		return nil, err
	}
	if root, err = filepath.Abs(root); err != nil {
		return nil, err
	}
	t, err := console.Open(root, append(ownEnvironment(os.Environ()), "TMPDIR="+s.temp, "LC_ALL=C.UTF-8"))
	if err == nil {
		s.terminals[name] = t
	}
	return t, err
}

// prepare returns a page's command as the session types it. Process IDs are filled in last: one may look like a port of
// the pages, and rewrite would turn it into the ID of another process.
func (s *Session) prepare(command string) (string, error) {
	own := console.Names{}
	for name, value := range s.names {
		if !strings.HasPrefix(name, "pid of ") {
			value = s.rewrite(value)
		}
		own[s.rewrite(name)] = value // the name may have an address: pid of localhost:12345
	}
	return own.Fill(s.rewrite(command))
}

// rewrite returns a page's command with the session's ports and directory.
func (s *Session) rewrite(command string) string {
	ports := regexp.MustCompile(`\b(1234[5-9]|1235[0-5]|8888|1230[01]|900[01])\b`)
	command = ports.ReplaceAllStringFunc(command, func(port string) string {
		n, _ := strconv.Atoi(port) // never fails: ports matches only numbers
		if n == singlePort {
			n = firstPort
		}
		if i := slices.Index(otherPorts(), n); i >= 0 {
			n = firstPort + services + i
		}
		return strconv.Itoa(n - firstPort + s.port)
	})
	command = strings.ReplaceAll(command, "/tmp/", s.temp+"/")
	start := regexp.MustCompile(`(\./v\d+/script/startup\.sh)\b`)
	others := s.port + services
	flags := fmt.Sprintf("${1} -watch-port %d -maintenance-port %d -s3-port %d -data-port %d -api-port %d",
		others, others+1, others+2, s.port, s.port+6)
	if strings.HasPrefix(command, "./v1/") {
		flags = fmt.Sprintf("${1} -watch-port %d -api-port %d", others, s.port)
	}
	return start.ReplaceAllString(command, flags)
}

// restore returns output with the page's ports and directory.
func (s *Session) restore(printed string) string {
	ports := regexp.MustCompile(`\b(localhost|127\.0\.0\.1):(\d{5})\b`)
	printed = ports.ReplaceAllStringFunc(printed, func(address string) string {
		host, _, _ := strings.Cut(address, ":")
		n := portOf(address) - s.port
		switch {
		case n >= services && n < services+len(otherPorts()):
			return fmt.Sprintf("%s:%d", host, otherPorts()[n-services])
		case n < 0 || n > services:
			return address
		case s.page == docpath.Reference("v1"):
			return fmt.Sprintf("%s:%d", host, singlePort)
		}
		return fmt.Sprintf("%s:%d", host, firstPort+n)
	})
	return strings.ReplaceAll(printed, s.temp, "/tmp")
}

func (s *Session) failed(step console.Step, printed string, err error) error {
	reason := ""
	if err != nil {
		reason = fmt.Sprintf(" (%v)", err)
	}
	return fmt.Errorf("%s:%d: $ %s%s\n--- the page says:\n%s\n--- it prints:\n%s\n---",
		s.page, step.Line, step.Command, reason, strings.Join(step.Want, "\n"), console.Normalize(printed))
}

// ownEnvironment removes settings that change what commands do: other servers, or a go command that does not see
// all modules. It also makes the go command leave out debug information, which halves the time to link a program.
func ownEnvironment(env []string) []string {
	env = slices.DeleteFunc(env, func(setting string) bool {
		name, _, _ := strings.Cut(setting, "=")
		return slices.Contains([]string{"STACK", "RABBITMQ_SERVER", "ES_SERVER", "GOWORK", "TLS_CERT", "TLS_KEY",
			"TLS_CA", "GOSTORE_LANG"}, name) || strings.HasPrefix(name, "AWS_")
	})
	return append(env, "GOFLAGS=-ldflags=-w "+os.Getenv("GOFLAGS"), "no_proxy=localhost,127.0.0.1,"+os.Getenv("no_proxy"))
}
