package course

import (
	"encoding/json"
	"html"
	"html/template"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
	"gostore/tools/locale"
)

const (
	storeBefore = `package store

import "errors"

// Get reads.
func Get() error {
	if true {
		return errors.New("old")
	}
	return nil
}

func same() {}

func gone() {
	if true {
		return
	}
}
`
	storeAfter = `package store

import (
	"errors"

	"gostore/chapter2/rs"
)

func same() {}

// Get reads.
func Get() error {
	if true {
		return errors.New("<new>")
	}
	return nil
}

func Put(c rs.Coder) { c.Encode(); same() }
`
	coder = `// Package rs encodes.
package rs

// Coder has no state.
type Coder struct{}

// Encode computes "parity".
func (Coder) Encode() {}
`
	libraries = `package rs

import (
	"io"
	"sync"
	"testing"
	"time"
)

const wait = 2 * time.Minute

func check(t *testing.T, body io.ReadCloser, pool *sync.Pool) {
	Coder{}.Encode()
	t.Helper()
	body.Close()
	pool.Put(pool.New)
	time.Sleep(wait)
}
`
	lesson2 = "# Lesson 2: shards\n\n[中文](../zh/lessons/02-scaling.md) · 20 minutes\n\n## Put it\n\nIt is\n**new**.\n\n" +
		"```go v2/store/store.go Put\nfunc Put(c rs.Coder) { c.Encode(); same() }\n```\n\n" +
		"```console 1\n$ kill <pid of x>\nkilled\n```\n\n```console\n$ ls\n```\n\n" +
		"```sh\ngit clone URL go-store   # URL: the address\n```\n"
)

// twoChapters returns a repository with the files that the site needs, and with more.
func twoChapters(t *testing.T, more map[string]string) string {
	t.Helper()
	readme := "# go-store\n\n| [1](docs/lessons/01-objects.md) | files |\n| [2](docs/lessons/02-scaling.md) | parity |\n"
	files := map[string]string{
		"go.work":   "go 1.27.0\nuse (\n./v1\n./v2\n./common\n)\n",
		"v1/go.mod": "module gostore/chapter1\n", "v1/store/store.go": storeBefore,
		"v2/go.mod": "module gostore/chapter2\n", "v2/store/store.go": storeAfter,
		"v2/rs/coder.go": coder, "v2/rs/coder_test.go": libraries,
		"common/go.mod": "module gostore/common\n", "common/doc.go": "package common\n",
		step.PartsFile: "v1 v2 rs: Parity | 校验\nIt is new.\n这是新的。\nrs/\n",
		"README.md":    readme, "README.zh.md": readme,
		"docs/lessons/01-objects.md":    "# Lesson 1: files\n\n[中文](../zh/lessons/01-objects.md) · 5 minutes\n",
		"docs/lessons/02-scaling.md":    lesson2,
		"docs/zh/lessons/01-objects.md": "# 第 1 课：文件\n\n[English](../../lessons/01-objects.md) · 5 分钟\n",
		"docs/zh/lessons/02-scaling.md": "# 第 2 课：分片\n\n[English](../../lessons/02-scaling.md) · 20 分钟\n\n## 存进去\n\n先写，\n再读。\n",
	}
	for _, name := range []string{"README", "manual", "reference/01-objects", "reference/02-scaling"} {
		files["docs/"+name+".md"], files["docs/zh/"+name+".md"] = "# "+name+"\n", "# "+name+"\n"
	}
	maps.Copy(files, more)
	root := t.TempDir()
	for file, content := range files {
		require.NoError(t, os.MkdirAll(filepath.Join(root, filepath.Dir(file)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(root, file), []byte(content), 0o644))
	}
	return root
}

func serve(s *Site, address string) *httptest.ResponseRecorder {
	answer := httptest.NewRecorder()
	s.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/"+address, nil))
	return answer
}

func get(t *testing.T, s *Site, address string) string {
	t.Helper()
	answer := serve(s, address)
	require.Equal(t, http.StatusOK, answer.Code, "%s: %s", address, answer.Body)
	return answer.Body.String()
}

// plain returns the text of HTML, with the signs and brackets that stand for what the style sheet shows.
func plain(markup string) string {
	markup = strings.NewReplacer("<ins>", "+", "<del>", "-", "<summary>", "[", "</summary>", "]\n").Replace(markup)
	return html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(markup, ""))
}

// TestStep checks the order of a step, and that declarations are compared by name although they have moved.
func TestStep(t *testing.T) {
	ci.Only(t) // it type-checks a part of the standard library
	s := New(t.Context(), twoChapters(t, nil))
	text := plain(get(t, s, "step2.html"))
	require.Contains(t, text, "Parity 中文\nIt is new.\n\nv2/rs/coder.go\n+ new file\n"+coder)
	require.Contains(t, text, `v2/store/store.go
changed
[Unchanged same]
func same() {}
// Get reads.
func Get() error {
	if true {
-		return errors.New("old")
+		return errors.New("<new>")
	}
	return nil
}

+func Put(c rs.Coder) { c.Encode(); same() }
[Removed gone]
-func gone() {
`)
	require.NotContains(t, text, "gostore/chapter")
	require.NotContains(t, text, "func check")
	require.Contains(t, plain(get(t, s, "step2-tests.html")), "func check")
	require.Contains(t, plain(get(t, s, "zh/step2.html")), "校验 English\n这是新的。")
	require.Contains(t, plain(get(t, s, "step1.html")), "func gone")
}

// TestDesignEndsTheCourse checks that readers reach the design after the last chapter, and not
// among the reference pages.
func TestDesignEndsTheCourse(t *testing.T) {
	s := New(t.Context(), twoChapters(t, map[string]string{
		"docs/README.md":    "# Guide\n\n## Order\n\n| [Design](design.md) | large |\n| [Book](book.md) | names |\n",
		"docs/design.md":    "# Design\n",
		"docs/zh/design.md": "# 设计\n",
	}))

	page := get(t, s, "design.html")
	require.Contains(t, page, `<a rel="prev" href="step2.html">`)
	require.NotContains(t, page, `rel="next"`)
	require.Equal(t, 1, strings.Count(page, `data-read="design.html"`), "entries in the menu")

	require.Contains(t, get(t, s, "index.html"), `<h2 id="design"><a href="design.html">Design</a>`)
}

// TestStepHasTwoSizes checks that code which a step only uses adds neither to its lines nor to its time.
func TestStepHasTwoSizes(t *testing.T) {
	ci.Only(t) // it type-checks a part of the standard library
	s := New(t.Context(), twoChapters(t, map[string]string{
		"v1/store/store.go": "package store\n\nimport _ \"gostore/common/log\"\n",
		"common/log/log.go": "package log\n" + strings.Repeat("// line\n", 39),
	}))
	require.Contains(t, plain(get(t, s, "step1.html")), "1 min, 2 more optional · +3 −0 lines · 40 more only used")
}

// TestNames checks that a name leads to its definition in the same chapter, and shows its doc comment.
func TestNames(t *testing.T) {
	ci.Only(t) // it type-checks a part of the standard library
	s := New(t.Context(), twoChapters(t, nil))
	for _, test := range []struct{ page, name, href, tip string }{
		{"step2.html", "Encode", "#v2/rs/coder.go:Coder.Encode", `func (Coder).Encode()\00000A\00000AEncode computes \"parity\"."`},
		{"step2.html", "New", "https://pkg.go.dev/errors#New", "New returns an error"},
		{"step2-tests.html", "Coder", "code/v2/rs/coder.go.html#Coder", "Coder has no state."},
		{"step2-tests.html", "wait", "#v2/rs/coder_test.go:wait", "const wait = 2m0s"},
		{"step2-tests.html", "Put", "https://pkg.go.dev/sync#Pool.Put", "Put adds"},
		{"step2-tests.html", "New", "https://pkg.go.dev/sync#Pool.New", "New optionally"},
		{"step2-tests.html", "Helper", "https://pkg.go.dev/testing#T.Helper", "Helper marks"},
		{"step2-tests.html", "Close", "https://pkg.go.dev/io#Closer.Close", "Close() error"},
		{"lesson2.html", "same", "code/v2/store/store.go.html#same", "func same()"},
		{"zh/code/v2/store/store.go.html", "Coder", "../rs/coder.go.html#Coder", "Coder has no state."},
	} {
		page := get(t, s, test.page)
		link := regexp.MustCompile(`<a href="([^"]*)" class="(\w+)">` + test.name + `</a>`).FindStringSubmatch(page)
		require.NotNil(t, link, test)
		require.Equal(t, test.href, link[1])
		require.Contains(t, page, `tips/v2.css"`)
		require.Regexp(t, `(?m)^\.`+link[2]+`\{.*`+regexp.QuoteMeta(test.tip), get(t, s, "tips/v2.css"))
	}
}

func TestLesson(t *testing.T) {
	ci.Only(t) // it type-checks a part of the standard library
	s := New(t.Context(), twoChapters(t, nil))
	s.Repository = "https://example.com/go-store"
	page := get(t, s, "lesson2.html")
	require.Contains(t, page, `<a href="step2.html#v2/store/store.go:Put">v2/store/store.go</a>`)
	require.Contains(t, page, `<a rel="next" href="step2.html">`)
	require.Contains(t, page, `<a rel="prev" href="step1.html">`)
	require.Contains(t, plain(page), "Terminal 1kill <pid of x>killed\nTerminal 2ls\n")
	require.Contains(t, plain(page), "git clone https://example.com/go-store go-store\n")
	require.Contains(t, page, `<h2 id="put-it">`)
	require.Contains(t, plain(page), "shards\n20 minutes\nPut it 中文\nIt is\nnew.")
	require.Contains(t, get(t, s, "zh/lesson2.html"), "先写，再读。")
	require.Contains(t, get(t, s, "zh/lesson2.html"), `<h2 id="put-it"><span id="存进去">`)
}

// TestLabs checks that a lesson is followed by the tasks of its labs, without their answers.
func TestLabs(t *testing.T) {
	ci.Only(t) // it type-checks a part of the standard library
	s := New(t.Context(), twoChapters(t, map[string]string{
		"common/log/log.go": "package log\n\n// Print logs.\nfunc Print(done chan struct{}) { close(done) }\n",
		"tools/learn/labs/v2.yaml": `
common: log
labs:
  - title: {en: reading, zh: 读取}
    minutes: 5
    task: [{en: Write Get., zh: 实现 Get。}, {en: It never waits., zh: 不能等待。}]
    write: {store: [Get], log: [Print]}
    read: [{file: rs/coder.go, names: [Coder], why: {en: the code, zh: 编码}}]
    hints: [{en: Fail., zh: 返回错误。}]
    wrong: [{name: secret}]
`,
	}))

	_, tasks, _ := strings.Cut(plain(get(t, s, "lesson2.html")), "Lab 1: reading 5 min\n")
	require.Contains(t, tasks, `Write Get.

It never waits.

mine/v2/log/log.gofunc Print(done chan struct{})

mine/v2/store/store.gofunc Get() error

[Read first]

rs/coder.go: the code Coder

[A hint]
Fail.
`)
	require.NotContains(t, tasks, "secret")

	chinese := plain(get(t, s, "zh/lesson2.html"))
	require.Contains(t, chinese, "实现 Get。\n\n不能等待。")
	require.Contains(t, chinese, "返回错误。")

	require.NotContains(t, get(t, s, "lesson1.html"), "The labs")
}

// TestWalkthrough checks that each section comes before the folded diff of its part, and that an excerpt has the
// page's comments and the source's links.
func TestWalkthrough(t *testing.T) {
	ci.Only(t) // it type-checks a part of the standard library
	const blocks = "```go v2/store/store.go in Get\n\t// …\n\t\treturn errors.New(\"<new>\") // 总是\n```\n\n" +
		"```diff v2/store/store.go in Get\n-\tif true {\n+\tif false {\n```\n\n```console broken\n$ go test\n```\n"
	s := New(t.Context(), twoChapters(t, map[string]string{
		"docs/walkthroughs/02-scaling.md": "# Walkthrough 2\n\n[中文](../zh/walkthroughs/02-scaling.md) · 70 minutes\n\n## Parity\n\n9 minutes\n",
		"docs/zh/walkthroughs/02-scaling.md": "# 导读 2\n\n[English](../../walkthroughs/02-scaling.md) · 70 分钟\n\n## 校验\n\n9 分钟\n\n" +
			blocks,
		"docs/reference/02-scaling.md": "# v2\n\n[there](../walkthroughs/02-scaling.md#parity)\n",
		"tools/learn/labs/v2.yaml":     "labs:\n  - minutes: 30\n  - minutes: 45\n",
	}))
	page := get(t, s, "zh/step2.html")
	require.Contains(t, page, `<h2 id="rs" tabindex="-1"><span id="parity"></span><span id="校验"></span>校验`)
	require.Regexp(t, `errors#New"[^\n]*\)<i> // 总是</i>\n`, page)
	require.Regexp(t, `(?s)9 分钟.*\+\tif false.*改坏之后.*\[这一部分的完整改动.*package rs.*其余改动`, plain(page))
	require.NotContains(t, page, "<details open")
	require.Contains(t, get(t, s, "v2.html"), `href="step2.html#parity">there`)
	require.Contains(t, get(t, s, "search/en.js"), `"to":"step2.html#parity"`)
	require.Contains(t, get(t, s, "index.html"), "in about 3 hours", "5 + 20 + 30 + 70 minutes")
}

// TestBrokenCode checks that the site still shows a chapter that a reader is editing.
func TestBrokenCode(t *testing.T) {
	ci.Only(t) // it type-checks a part of the standard library
	s := New(t.Context(), twoChapters(t, map[string]string{
		"v2/rs/broken.go": "package rs\n\nfunc () {{ </pre>", "v2/rs/empty.go": "",
		"v2/store/store.go": storeAfter + "func half(", "v3/go.mod": "module gostore/chapter3\n",
		"v2/rs/wrong.go": "package rs\n\nimport \"no/such\"\n\nfunc () f() { such.G(); Coder{}.Encode() }\n",
	}))
	_, err := s.Write(t.TempDir())
	require.NoError(t, err)
	require.Contains(t, plain(get(t, s, "step2.html")), "func () {{ </pre>")
	require.NotContains(t, plain(get(t, s, "step2.html")), "[Removed")
}

// TestEmbedNeedsNothingButThePage checks that a lesson is shown without git, and without the files that it quotes.
func TestEmbedNeedsNothingButThePage(t *testing.T) {
	root := twoChapters(t, nil)
	s := New(t.Context(), root)
	embed := func() string {
		html, err := s.Embed("docs/lessons/02-scaling.md", lesson2, Host{
			Link:  func(address string) string { return address },
			Block: func(string, string) (template.HTML, error) { return "", nil },
		})
		require.NoError(t, err)
		require.Contains(t, plain(string(html)), "func Put(")
		return string(html)
	}
	quoted, path := filepath.Join(root, "v2/store/store.go"), os.Getenv("PATH")
	t.Setenv("PATH", "")
	require.NoError(t, os.Rename(quoted, quoted+".away"))
	embed()
	require.NoError(t, os.Rename(quoted+".away", quoted))
	embed()
	get(t, s, "assets/code.css")
	t.Setenv("PATH", path)
	require.Contains(t, embed(), "step2.html#", "an error was cached")
}

// TestOnlyTheRepositoryIsPublished checks that the site has no files that are ignored, untracked or elsewhere.
func TestOnlyTheRepositoryIsPublished(t *testing.T) {
	ci.Only(t) // it type-checks a part of the standard library
	root := twoChapters(t, map[string]string{".gitignore": "/mine/\n", "mine/v1/my.go": "package my\n"})
	require.NoError(t, os.Symlink("/etc/passwd", filepath.Join(root, "link.go")))
	require.NoError(t, os.WriteFile(filepath.Join(root, ".env"), []byte("KEY=secret\n"), 0o644))
	for _, address := range []string{"code/dot-env.html", "code/mine/v1/my.go.html"} {
		require.Equal(t, http.StatusNotFound, serve(New(t.Context(), root), address).Code, "%s in an archive", address)
	}
	for _, args := range [][]string{{"init"}, {"add", "."}} {
		_, err := step.Git(t.Context(), root, args...)
		require.NoError(t, err)
	}
	for _, file := range []string{"key.pem", "v2/key.pem", "v2/rs/new.go"} {
		require.NoError(t, os.WriteFile(filepath.Join(root, file), []byte("package rs // "+file+"\n"), 0o644))
	}
	s := New(t.Context(), root)
	for _, address := range []string{
		"code/key.pem.html", "code/mine/v1/my.go.html", "code/link.go.html", "code/../go.work", "go.work", "assets/page.html",
	} {
		require.Equal(t, http.StatusNotFound, serve(s, address).Code, address)
	}
	require.NotContains(t, get(t, s, "step2.html"), "key.pem")
	get(t, s, "code/v2/rs/new.go.html")
	get(t, s, "code/dot-gitignore.html")
}

func TestErrors(t *testing.T) {
	_, err := New(t.Context(), t.TempDir()).Write(t.TempDir())
	require.ErrorContains(t, err, "run this in the root")
	root := twoChapters(t, map[string]string{"docs/lessons/02-scaling.md": "# Lesson 2: no time\n"})
	_, err = New(t.Context(), root).Write(t.TempDir())
	require.ErrorContains(t, err, "chapter 2 needs a title and a reading time in docs/lessons/02-scaling.md")
	root = twoChapters(t, nil)
	_, err = New(t.Context(), root).Write(filepath.Join(root, "go.work"))
	require.ErrorContains(t, err, "not a directory")
}

// readTexts returns the texts in a file. Each must be in both languages, with the same placeholders.
func readTexts(t *testing.T, name string) (texts map[string]locale.Text) {
	file, err := assets.ReadFile(name)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(file, &texts))
	values := regexp.MustCompile(`\{\d\}`)
	for key, text := range texts {
		assert.True(t, text.En != "" && text.Zh != "", key)
		assert.ElementsMatch(t, values.FindAllString(text.En, -1), values.FindAllString(text.Zh, -1), key)
	}
	return texts
}

// TestFigures checks that a figure has its texts, a script, and a picture to follow.
func TestFigures(t *testing.T) {
	files, err := fs.Glob(assets, "assets/figures/*.json")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		readTexts(t, file)
		name := strings.TrimSuffix(file, ".json")
		assert.FileExists(t, name+".js")
		assert.FileExists(t, filepath.Join(repository, "docs/pictures", filepath.Base(name)+".svg"))
	}
}

// TestTexts checks that each text is used, and that each key exists.
func TestTexts(t *testing.T) {
	texts := readTexts(t, "assets/text.json")
	var source string
	for _, pattern := range []string{"*.go", "assets/*.html"} {
		files, err := fs.Glob(os.DirFS("."), pattern)
		require.NoError(t, err)
		for _, file := range files {
			content, err := os.ReadFile(file)
			require.NoError(t, err)
			source += string(content)
		}
	}
	for key := range texts {
		assert.True(t, strings.Contains(source, `"`+key+`"`), "nothing uses %s", key)
	}
	for _, found := range regexp.MustCompile(`\.T[ (]"(\w+)"`).FindAllStringSubmatch(source, -1) {
		assert.NotEmpty(t, texts[found[1]], "there is no text %s", found[1])
	}
}
