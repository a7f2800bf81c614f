package docs

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
	"gostore/tools/docpath"
	"gostore/tools/gosource"
	"gostore/tools/stack"
)

func TestMain(m *testing.M) {
	flag.Bool("update", false, "update quoted code in the pages instead of comparing them")
	flag.Parse()
	// every test binary has this flag; sessions mostly wait, so all may run concurrently
	_ = flag.Set("test.parallel", "16")
	os.Exit(m.Run())
}

func updating() bool { return flag.Lookup("update").Value.String() == "true" }

// withoutTwin is the one page that is in English only.
const withoutTwin = "CONTRIBUTING.md"

// pages reads all pages, English ones first.
func pages(t *testing.T) (list []*Page) {
	t.Helper()
	patterns := []string{
		"README.md", "SECURITY.md", withoutTwin, "docs/*.md", "docs/*/[0-9]*.md", "v*/README.md",
		"README.zh.md", "SECURITY.zh.md", "docs/zh/*.md", "docs/zh/*/*.md", "v*/README.zh.md",
	}
	for _, pattern := range patterns {
		found, err := filepath.Glob(filepath.Join(repository, pattern))
		require.NoError(t, err)
		require.NotEmpty(t, found, pattern)
		for _, file := range found {
			list = append(list, page(t, strings.TrimPrefix(filepath.ToSlash(file), repository+"/")))
		}
	}
	return list
}

func page(t *testing.T, path string) *Page {
	t.Helper()
	p, err := Read(path)
	require.NoError(t, err)
	return p
}

// twin returns the path of a page in the other language.
func twin(path string) string {
	switch {
	case strings.HasSuffix(path, ".zh.md"):
		return strings.TrimSuffix(path, ".zh.md") + ".md"
	case !strings.HasPrefix(path, "docs/"):
		return strings.TrimSuffix(path, ".md") + ".zh.md"
	case strings.HasPrefix(path, "docs/zh/"):
		return docpath.In("en", path)
	}
	return docpath.In("zh", path)
}

func isChinese(path string) bool {
	return strings.HasSuffix(path, ".zh.md") || strings.HasPrefix(path, "docs/zh/")
}

// watch makes the go command's test cache depend on directories; see repository. Listing a directory is enough,
// because the cache compares the names, sizes and times of its files.
func watch(t *testing.T, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		entries, err := os.ReadDir(filepath.Join(repository, dir))
		require.NoError(t, err)
		for _, entry := range entries {
			if entry.IsDir() {
				watch(t, path.Join(dir, entry.Name()))
			}
		}
	}
}

// TestQuotes compares quoted code with the source.
func TestQuotes(t *testing.T) {
	for _, p := range pages(t) {
		blocks := slices.DeleteFunc(p.Blocks("go", "text"), func(b Block) bool { return b.Of == "" })
		var with [][]string
		for _, b := range blocks {
			with = append(with, quoted(t, p, b))
		}
		if updating() {
			require.NoError(t, os.WriteFile(filepath.Join(repository, p.Path), Replaced(p, blocks, with), 0o644))
		}
	}
}

func quoted(t *testing.T, p *Page, b Block) []string {
	want, err := Quoted(b)
	if !assert.NoError(t, err, "%s:%d", p.Path, b.Line) {
		return b.Lines
	}
	if !updating() {
		same(t, fmt.Sprintf("%s:%d", p.Path, b.Line), b.Lines, "the source has", want,
			"go test ./tests/docs -run TestQuotes -update updates it")
	}
	return want
}

// same compares the lines of the block at where with others, and reports the first difference.
func same(t *testing.T, where string, lines []string, what string, others []string, advice string) {
	t.Helper()
	for i := range max(len(lines), len(others)) {
		line, other := lineAt(lines, i), lineAt(others, i)
		if line != other {
			t.Errorf("%s, line %d: the page has\n\t%s\nand %s\n\t%s\n%s", where, i+1, line, what, other, advice)
			return
		}
	}
}

func lineAt(lines []string, i int) string {
	if i < len(lines) {
		return lines[i]
	}
	return "(nothing more)"
}

// TestLinks follows every link within the repository.
func TestLinks(t *testing.T) {
	for _, p := range pages(t) {
		checkLinks(t, p)
	}
}

func checkLinks(t *testing.T, p *Page) {
	t.Helper()
	for _, s := range p.Sections {
		for _, link := range s.Links {
			assert.NoError(t, follow(p, link.To), "%s:%d: [...](%s)", p.Path, link.Line, link.To)
		}
	}
}

func follow(p *Page, to string) error {
	if strings.Contains(to, "://") {
		return nil
	}
	file, anchor, _ := strings.Cut(to, "#")
	target := p
	if file != "" {
		there := path.Join(path.Dir(p.Path), file)
		if _, err := os.Stat(filepath.Join(repository, there)); err != nil {
			return fmt.Errorf("%s does not exist", there)
		}
		if anchor == "" {
			return nil
		}
		var err error
		if target, err = Read(there); err != nil {
			return err
		}
	}
	if !target.Anchors()[anchor] {
		return fmt.Errorf("%s has no heading #%s", target.Path, anchor)
	}
	return nil
}

// TestDiagrams checks that each picture with a source in Mermaid was drawn from the current source.
func TestDiagrams(t *testing.T) {
	sources, err := filepath.Glob(filepath.Join(repository, "docs/pictures/*.mmd"))
	require.NoError(t, err)
	require.NotEmpty(t, sources)
	for _, file := range sources {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		picture, err := os.ReadFile(strings.TrimSuffix(file, ".mmd") + ".svg")
		require.NoError(t, err)
		assert.True(t, strings.Contains(string(picture), fmt.Sprintf("%x", sha256.Sum256(source))),
			"%s has changed: run docs/pictures/draw.sh", filepath.Base(file))
	}
}

// TestTwins compares each English page with its Chinese twin: headings, code, and figures.
func TestTwins(t *testing.T) {
	for _, p := range pages(t) {
		if p.Path == withoutTwin {
			continue
		}
		other, err := Read(twin(p.Path))
		if !assert.NoError(t, err, "%s has no twin", p.Path) || isChinese(p.Path) {
			continue
		}
		if !assert.Equal(t, outline(p), outline(other), "%s and %s have other headings", p.Path, other.Path) {
			continue
		}
		for i, s := range p.Sections {
			compare(t, p, s, other, other.Sections[i])
		}
	}
}

// outline returns the levels of the headings.
func outline(p *Page) string {
	var levels []string
	for _, s := range p.Sections {
		levels = append(levels, strings.Repeat("#", s.Level))
	}
	return strings.Join(levels, " ")
}

func compare(t *testing.T, p *Page, s *Section, other *Page, theirs *Section) {
	t.Helper()
	where := fmt.Sprintf("%s:%d and %s:%d", p.Path, s.Line, other.Path, theirs.Line)
	assert.Equal(t, s.Figures(), theirs.Figures(), "%s: other figures in the text", where)
	assert.ElementsMatch(t, s.Spans, theirs.Spans, "%s: other `code` in the text", where)
	if !assert.Len(t, theirs.Blocks, len(s.Blocks), "%s: other blocks of code", where) {
		return
	}
	for i, b := range s.Blocks {
		where := fmt.Sprintf("%s:%d and %s:%d", p.Path, b.Line, other.Path, theirs.Blocks[i].Line)
		assert.Equal(t, b.Language+" "+b.Of, theirs.Blocks[i].Language+" "+theirs.Blocks[i].Of, where)
		same(t, where, code(b), other.Path+" has", code(theirs.Blocks[i]), "correct the one that is wrong")
	}
}

// code returns a block's lines without the comments that are translated: those in commands, trees and excerpts.
// The promises of a chapter are translated as a whole, and tests/suite checks them.
func code(b Block) []string {
	if len(b.Lines) > 0 && regexp.MustCompile(`promises:$|章的承诺：$`).MatchString(b.Lines[0]) {
		return nil
	}

	isTree := len(b.Lines) > 0 && strings.HasPrefix(b.Lines[0], "├")
	lines := slices.Clone(b.Lines)
	for i := range lines {
		if b.Language == "sh" || isTree {
			lines[i] = regexp.MustCompile(` *# .*`).ReplaceAllString(lines[i], "")
		} else if _, _, excerpt := b.Source(); excerpt {
			lines[i] = gosource.Code(lines[i])
		}
	}
	return lines
}

func chapters(t *testing.T) []string {
	t.Helper()
	names, err := step.Chapters(repository)
	require.NoError(t, err)
	require.NotEmpty(t, names)
	return names
}

// TestNamedTests checks that the tests that pages name exist.
func TestNamedTests(t *testing.T) {
	exist := allTests(t)
	for _, p := range pages(t) {
		for _, s := range p.Sections {
			for _, table := range s.Tables {
				column := slices.IndexFunc(table.Head, func(head string) bool { return head == "test" || head == "测试" })
				for _, row := range table.Rows {
					for i, span := range row {
						for _, name := range span {
							assert.True(t, i != column || exist[name], "%s:%d: there is no test %s", p.Path, s.Line, name)
						}
					}
				}
			}
		}
	}
}

// allTests returns the names of the black-box tests, and of all test functions.
func allTests(t *testing.T) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	declared := regexp.MustCompile(`(?m)^func (Test\w+)\(|(?:^\t\t|\{)\{(?:Name: )?"(\w+)", `)
	for _, pattern := range []string{"tests/*/*.go", "*/*_test.go", "*/*/*_test.go", "*/*/*/*_test.go"} {
		files, err := filepath.Glob(filepath.Join(repository, pattern))
		require.NoError(t, err)
		for _, file := range files {
			source, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, found := range declared.FindAllSubmatch(source, -1) {
				names[string(found[1])+string(found[2])] = true
			}
		}
	}
	return names
}

// skipOnDocker skips a test that starts the embedded servers, as readers do, if STACK asks for real ones.
func skipOnDocker(t *testing.T) {
	t.Helper()
	if stack.Forced() == stack.Docker {
		t.Skip("readers use the embedded servers; STACK asks for others")
	}
}

// TestSessions runs the sessions of every page and compares the output.
func TestSessions(t *testing.T) {
	t.Parallel()
	skipOnDocker(t)
	for _, tool := range []string{"bash", "curl", "openssl", "pgrep", "ps", "cmp"} {
		if _, err := exec.LookPath(tool); err != nil {
			ci.Missing(t, "%s is missing, which sessions use: on Debian, apt-get install curl openssl procps diffutils", tool)
		}
	}
	watch(t, append(chapters(t), "common", "tools")...)
	build := exec.CommandContext(t.Context(), "v1/script/startup.sh", "-h")
	build.Dir, build.Env = repository, ownEnvironment(os.Environ())
	buildOnce := sync.OnceValues(build.CombinedOutput) // so that not every startup.sh has to build it
	for _, p := range pages(t) {
		steps := Steps(p)
		if isChinese(p.Path) || len(steps) == 0 { // TestTwins compares the Chinese page
			continue
		}
		t.Run(strings.ReplaceAll(strings.TrimSuffix(p.Path, ".md"), "/", "-"), func(t *testing.T) {
			ci.Only(t)
			t.Parallel()
			out, err := buildOnce()
			require.NoError(t, err, "%s", out)
			session, err := OpenSession(p.Path)
			require.NoError(t, err)
			defer func() { require.NoError(t, session.Close()) }()
			for _, step := range steps {
				if err := session.Do(step); err != nil {
					t.Fatalf("%v\nIf the program is right, correct the page, here and in its Chinese twin.", err)
				}
			}
		})
	}
}
