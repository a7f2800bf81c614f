// Package browser tests the page of package watch and the website in Chromium. It is a separate module, so that no
// other module depends on the library that controls the browser.
package browser

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
	"gostore/tools/stack"
)

// repository leads to the root of the repository. It is a link in this module, so that the go command runs the
// tests again when a file there has changed.
const repository = "testdata/repository"

// timeout limits each wait for something that normally takes a moment.
const timeout = time.Minute

// dataServices is how many data services startup starts.
const dataServices = 6

// setup is shared by all tests: startup's program, and a browser in which each test opens a tab.
type setup struct {
	startup string
	browser context.Context
}

func TestMain(m *testing.M) {
	flag.Bool("update", false, "record the films in docs/pictures")
	os.Exit(m.Run())
}

func updating() bool { return flag.Lookup("update").Value.String() == "true" }

// newSetup builds startup and starts a browser. If there is no browser, it skips the test.
func newSetup(t *testing.T) *setup {
	t.Helper()
	if os.Getenv("STACK") == string(stack.Docker) {
		t.Skip("readers use the embedded servers; STACK asks for others")
	}
	program := findBrowser()
	if program == "" {
		ci.Missing(t, "the page is not tested: there is no Chromium: on Debian, apt-get install chromium")
	}
	s := &setup{startup: filepath.Join(t.TempDir(), "startup")}
	out, err := exec.CommandContext(t.Context(), "go", "build", "-o", s.startup, "gostore/tools/startup").CombinedOutput()
	require.NoError(t, err, "%s", out)
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program), chromedp.Flag("lang", "en-US"),
		chromedp.WindowSize(1280, 1000))
	if os.Getuid() == 0 {
		options = append(options, chromedp.NoSandbox) // Chromium refuses to run as root otherwise
	}
	allocator, cancel := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(cancel)
	s.browser, cancel = chromedp.NewContext(allocator)
	t.Cleanup(cancel)
	require.NoError(t, chromedp.Do(s.browser), "start %s", program)
	return s
}

func findBrowser() string {
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome"} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}

// start starts a chapter the way a reader does, and returns the page's address, which startup prints.
func (s *setup) start(t *testing.T, chapter string) (url string) {
	t.Helper()
	return s.startAt(t, chapter, t.TempDir(), reserve(t))
}

// The distances from the first port to those of the native API and of S3.
const (
	apiOffset = 7
	s3Offset  = 10
)

// startAt is start with a directory for the store, and the first of its ports.
func (s *setup) startAt(t *testing.T, chapter, dir string, first int) (url string) {
	t.Helper()
	return s.launch(t, chapter, dir, first).url
}

// launched is one run of startup.
type launched struct {
	url     string
	process *os.Process
	stop    func() // presses Ctrl-C, and waits for the end
}

// launch is startAt for a test that stops the store itself.
func (s *setup) launch(t *testing.T, chapter, dir string, first int) launched {
	t.Helper()
	cmd := exec.Command(s.startup, "-chapter", chapter, "-d", dir, "-watch-port",
		strconv.Itoa(first),
		"-data-port", strconv.Itoa(first+1), "-api-port", strconv.Itoa(first+apiOffset),
		"-maintenance-port", strconv.Itoa(first+9), "-s3-port", strconv.Itoa(first+s3Offset))
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	var problems strings.Builder
	// The tests stop the broker, which is possible only with servers that startup has started.
	cmd.Stderr, cmd.Env = &problems, append(os.Environ(), "STACK="+string(stack.Embedded),
		"KEEP_VERSIONS=20") // from chapter 8 on, older versions are removed
	require.NoError(t, cmd.Start())
	var url string
	lines := bufio.NewScanner(out)
	for url == "" && lines.Scan() {
		if line := strings.TrimSpace(lines.Text()); strings.Contains(line, "/#") {
			url = line
		}
	}
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines.Scan() { // the program must not block in a write
		}
	})
	stop := sync.OnceFunc(func() {
		_ = cmd.Process.Signal(os.Interrupt) // the program may have failed
		reading.Wait()
		require.NoError(t, cmd.Wait(), "%s", problems.String())
	})
	t.Cleanup(stop)
	require.NotEmpty(t, url, "startup printed no address: %s", problems.String())
	return launched{url, cmd.Process, stop}
}

// reserve returns the first of fifteen consecutive ports.
func reserve(t *testing.T) int {
	t.Helper()
	const n = 15
	for {
		ports, err := cluster.ReservePorts()
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, ports.Release()) })
		addresses, err := ports.Take(n)
		require.NoError(t, err)
		first, last := portOf(t, addresses[0]), portOf(t, addresses[n-1])
		if last-first == n-1 {
			return first
		}
	}
}

func portOf(t *testing.T, address string) int {
	t.Helper()
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	number, err := strconv.Atoi(port)
	require.NoError(t, err)
	return number
}

// tab is an open page. If one of its methods fails, the test fails.
type tab struct {
	t   *testing.T
	ctx context.Context
}

// open opens the page of a store in a new tab.
func (s *setup) open(t *testing.T, url string) *tab {
	t.Helper()
	p := s.newTab(t)
	p.do(chromedp.Navigate(url))
	p.sees("#connection", "live", "已连接")
	return p
}

// newTab opens an empty tab. An error in a script fails the test.
func (s *setup) newTab(t *testing.T) *tab {
	ctx, cancel := chromedp.NewContext(s.browser)
	p := &tab{t, ctx}
	var listening sync.WaitGroup
	thrown := chromedp.Events(ctx, runtime.ExceptionThrown)
	listening.Go(func() {
		for event, err := range thrown {
			if err == nil {
				t.Errorf("a script fails: %+v", event.ExceptionDetails)
			}
		}
	})
	t.Cleanup(func() { cancel(); listening.Wait() })
	return p
}

func (p *tab) do(actions ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	require.NoError(p.t, chromedp.Do(ctx, actions...))
}

// click clicks an element once it exists and is enabled, in one step, because the page may replace it.
func (p *tab) click(selector chromedp.CSS) {
	p.t.Helper()
	p.waits(fmt.Sprintf(`(() => {
		const element = document.querySelector(%q);
		if (!element || element.disabled) return false;
		element.dispatchEvent(new MouseEvent("click", {bubbles: true, cancelable: true}));
		return true;
	})()`, selector))
}

// follow clicks the link to the page in the other language. A check during the page load fails, so it is repeated.
func (p *tab) follow(language string) {
	p.t.Helper()
	p.click(chromedp.CSS(fmt.Sprintf("nav [lang=%q]", language)))
	shown := chromedp.Evaluate[bool](fmt.Sprintf(
		`document.documentElement.lang === %q && document.readyState === "complete"`, language))
	require.Eventually(p.t, func() bool {
		yes, err := chromedp.Run(p.ctx, shown)
		return err == nil && yes
	}, timeout, 20*time.Millisecond)
	p.sees("#connection", "live", "已连接")
}

// waits waits for a condition in JavaScript.
func (p *tab) waits(condition string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	_, err := chromedp.Run(ctx, chromedp.Poll[chromedp.Void](condition, chromedp.WithPollingInterval(20*time.Millisecond),
		chromedp.WithPollingTimeout(0)))
	require.NoError(p.t, err, condition)
}

// sees waits until an element contains one of the texts.
func (p *tab) sees(selector string, texts ...string) {
	p.t.Helper()
	var conditions []string
	for _, text := range texts {
		conditions = append(conditions, fmt.Sprintf("(document.querySelector(%q)?.textContent ?? '').includes(%q)", selector,
			text))
	}
	p.waits(strings.Join(conditions, " || "))
}

// text returns the text that an element shows.
func (p *tab) text(selector chromedp.CSS) string {
	p.t.Helper()
	return get(p, chromedp.TextContent(selector))
}

// get returns the result of an action.
func get[T any](p *tab, action chromedp.Action[T]) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, timeout)
	defer cancel()
	value, err := chromedp.Run(ctx, action)
	require.NoError(p.t, err)
	return value
}

// shows returns a JavaScript condition: the picture shows the service in this state.
func shows(service, state string) string {
	return fmt.Sprintf(`document.querySelector('[data-name=%q]')?.dataset.state === %q`, service, state)
}

// act selects a service or server in the picture and presses one of its buttons.
func (p *tab) act(service, action string) {
	p.t.Helper()
	p.click(node(service))
	p.click(button(action))
}

func node(service string) chromedp.CSS { return chromedp.CSS(fmt.Sprintf(`[data-name=%q]`, service)) }
func button(action string) chromedp.CSS {
	return chromedp.CSS(fmt.Sprintf(`#tools [data-action=%q]`, action))
}

// put uses the form to put an object of random bytes.
func (p *tab) put(name string, size int) {
	p.t.Helper()
	p.fill(name, "random", strconv.Itoa(size))
	p.waits(fmt.Sprintf(`document.querySelector('[data-key="get %s"]') !== null && document.querySelector("#chosen").textContent.startsWith(%q)`, name, name))
}

// putText uses the form to put a text.
func (p *tab) putText(name, text string) {
	p.t.Helper()
	p.fill(name, "text", text)
	p.waits(fmt.Sprintf(`document.querySelector('[data-key="get %s"]') !== null`, name))
}

// fill fills in the form for a text or random bytes, and sends it.
func (p *tab) fill(name, kind, value string) {
	p.t.Helper()
	p.do(chromedp.SetValue(chromedp.CSS("#put-name"), name), chromedp.SetValue(chromedp.CSS("#put-kind"), kind),
		chromedp.Evaluate[chromedp.Void](`void document.getElementById("put-kind").dispatchEvent(new Event("change"))`),
		chromedp.SetValue(chromedp.CSS("#put-"+kind), value))
	p.click("#put button")
}
