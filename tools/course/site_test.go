package course

import (
	"fmt"
	"html"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/ci"
)

const repository = "../.."

// TestEveryPageIsFound checks that no page of docs/ is missing from the search, and so from the
// menu, which has the same pages. The live page must find its file too.
func TestEveryPageIsFound(t *testing.T) {
	s := New(t.Context(), repository)
	files, err := s.files()
	require.NoError(t, err)

	for _, language := range []string{"en", "zh"} {
		index := get(t, s, "search/"+language+".js")

		for _, file := range files {
			if !strings.HasPrefix(file, "docs/") || languageOf(file) != language {
				continue
			}

			name := nameOf(file)
			isFound := strings.Contains(index, `"to":"`+name+"#")
			assert.True(t, isFound, "the search lacks %s: list it in docs/README.md, docs/manual.md or docpath", file)
			assert.Equal(t, file, twin(FileOf(name), language), "the file behind %s", name)
		}
	}
}

// TestProductReference checks that a further page of chapter 12's reference is among the chapter's
// tabs, follows the page before it, and leads to its twin.
func TestProductReference(t *testing.T) {
	s := New(t.Context(), repository)
	page := get(t, s, "zh/v12-operations.html")

	require.Contains(t, page, `<a href="v12-operations.html" aria-current="page">运维功能</a>`)
	require.Contains(t, page, `<a rel="prev" href="v12-s3-and-accounts.html">`)
	require.Contains(t, page, `lang="en" href="../v12-operations.html"`)
}

// TestWholeSite builds the site of this repository and checks every file of it.
func TestWholeSite(t *testing.T) {
	chapters, err := step.Chapters(repository)
	require.NoError(t, err)
	ci.Only(t)
	s, dir := New(t.Context(), repository), t.TempDir()
	_, err = s.Write(dir)
	require.NoError(t, err)
	files := map[string]string{}
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(address string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(os.DirFS(dir), address)
		files[address] = string(content)
		return err
	}))

	t.Run("Links", func(t *testing.T) { checkLinks(t, files) })
	t.Run("Core", func(t *testing.T) {
		c, err := s.contents("en")
		require.NoError(t, err)
		for _, chapter := range c.Core() {
			assert.True(t, chapter.Lab > 0 && chapter.walkthroughMinutes() > 0, "chapter %d", chapter.Number)
		}
	})
	t.Run("StepsAreComplete", func(t *testing.T) {
		for i := range chapters {
			changed, err := s.step(i + 1)
			require.NoError(t, err)
			for _, f := range changed.Files() {
				checkShown(t, f, files[stepPage(i+1, f.Kind() == step.Test)])
			}
		}
	})
	t.Run("LabsAreComplete", func(t *testing.T) {
		for i := range chapters {
			all, err := s.labsOf(i + 1)
			require.NoError(t, err)
			require.NotEmpty(t, all.Labs)
			for n, l := range all.Labs {
				_, shown, _ := strings.Cut(files[fmt.Sprintf("lesson%d.html", i+1)], fmt.Sprintf(`id="lab-%d"`, n+1))
				shown, _, _ = strings.Cut(shown, "<details>")
				functions := slices.Concat(slices.Collect(maps.Values(l.Write))...)
				assert.Equal(t, len(functions), len(regexp.MustCompile(`(\n|"0">)<b>func</b> `).FindAllString(shown, -1)), "chapter %d, lab %d", i+1, n+1)
				assert.NotContains(t, shown, "<b>return</b>", "chapter %d, lab %d", i+1, n+1)
			}
		}
	})
	t.Run("QuotesLeadToSteps", func(t *testing.T) {
		for address, content := range files {
			if strings.HasPrefix(path.Base(address), "lesson") && path.Ext(address) == ".html" && !strings.Contains(address, "code/") {
				assert.True(t, regexp.MustCompile(`<figcaption><a href="step\d+\.html#`).MatchString(content), address)
			}
		}
	})
}

// checkLinks follows every link. A page may link to another server, but must load nothing from it.
func checkLinks(t *testing.T, files map[string]string) {
	ids, pattern := map[string]bool{}, regexp.MustCompile(`<\w+ [^<>]*?\bid="([^"]*)"`)
	for address, content := range files {
		for _, found := range pattern.FindAllStringSubmatch(content, -1) {
			id := address + "#" + html.UnescapeString(found[1])
			assert.False(t, ids[id] && path.Ext(address) == ".html", "%s exists twice", id)
			ids[id] = true
		}
	}
	pattern = regexp.MustCompile(`<(\w+) [^<>]*?\b(?:href|src)="([^"]*)"`)
	for address, content := range files {
		if path.Ext(address) != ".html" {
			continue
		}
		for _, found := range pattern.FindAllStringSubmatch(content, -1) {
			to, err := url.Parse(html.UnescapeString(found[2]))
			require.NoError(t, err, address)
			if to.IsAbs() {
				require.Equal(t, "a", found[1], "%s loads %s", address, to)
				continue
			}
			target := address
			if to.Path != "" {
				target = path.Join(path.Dir(address), to.Path)
			}
			if _, exists := files[target]; !exists || to.Fragment != "" && !ids[target+"#"+to.Fragment] {
				t.Errorf("%s: the link %s leads nowhere", address, found[2])
			}
		}
	}
}

// checkShown checks that a page has each line that git says a step adds to a file or removes from it, except imports.
func checkShown(t *testing.T, f step.File, page string) {
	_, shown, found := strings.Cut(page, ` id="`+f.Name()+`"`)
	require.True(t, found, f.Name())
	shown, _, _ = strings.Cut(shown, "</div>")
	shown = string(step.WithModule([]byte(plain(shown)), "N"))
	isImport := regexp.MustCompile(`^(import .*|\t(\w+ )?"[\w./-]+"( //.*)?|\))?\n`)
	_, hunks, _ := strings.Cut(f.Diff, "\n@@")
	for line := range strings.Lines(hunks) {
		if (line[0] == '+' || line[0] == '-') && !isImport.MatchString(line[1:]) {
			assert.True(t, strings.Contains(shown, line[1:]), "%s: the page lacks %q", f.Name(), line)
		}
	}
}
