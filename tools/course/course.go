// Package course renders the repository as a website: the pages of docs/, the code of each step in reading order, and
// every source file. Command site writes it to a directory, and package watch serves it beside a running store.
//
// An address is a path in the site. English pages are at the top, and their Chinese twins below zh/:
//
//	index.html         the start page
//	lesson5.html       docs/lessons/05-redundancy.md and the tasks of its labs
//	step5.html         docs/walkthroughs/05-redundancy.md, and all that chapter 5 adds to chapter 4
//	step5-tests.html   the tests of that step
//	v5.html            docs/reference/05-redundancy.md; chapter 12 has more, such as v12-operations.html
//	api.html           docs/api.md, and so on for the other pages
//	code/v5/index.html a directory
//	code/v5/rs/doc.go.html
//	search.html
//
// All links are relative and all scripts optional, so the site needs no server.
package course

import (
	"context"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"maps"
	"mime"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"gostore/tools/chapterdiff/step"
	"gostore/tools/docpath"
	"gostore/tools/locale"
)

//go:embed assets
var assets embed.FS

// Site is the course in a checkout. It reads each file when it first needs it, and does not notice later changes. Its
// methods may run concurrently.
type Site struct {
	// Repository is the address that readers clone. It may be empty. Set it before the first call.
	Repository string

	root      string
	templates *template.Template
	files     func() ([]string, error) // that are published, sorted
	routes    func() (map[string]route, error)
	names     func() (*names, error)
	step      func(chapter int) (*step.Step, error) // that leads to the chapter
	source    func(file string) (*source, error)
	tokens    func(snippet) ([]token, error)
	texts     func(language string) (map[string]string, error)
	contents  func(language string) (*contents, error)
}

// route returns the content at one address.
type route func() ([]byte, error)

// New returns the site of the checkout in root. Canceling ctx stops the git and go commands that the site runs.
func New(ctx context.Context, root string) *Site {
	s := &Site{root: root, templates: template.Must(template.ParseFS(assets, "assets/*.html"))}
	s.files = once(func() ([]string, error) { return published(ctx, root) })
	s.routes = once(s.allRoutes)
	s.names = once(func() (*names, error) { return s.loadNames(ctx) })
	s.step = cached(func(chapter int) (*step.Step, error) { return s.readStep(ctx, chapter) })
	s.source = cached(s.readSource)
	s.tokens = cached(tokenize)
	s.texts = cached(textsIn)
	s.contents = cached(s.readContents)
	return s
}

// Write writes the site to dir, and returns the number of files. It replaces files of the same name and removes none.
func (s *Site) Write(dir string) (files int, err error) {
	routes, err := s.routes()
	if err != nil {
		return 0, err
	}
	group, failed := errgroup.WithContext(context.Background())
	group.SetLimit(runtime.GOMAXPROCS(0))
	for _, address := range slices.Sorted(maps.Keys(routes)) {
		if failed.Err() != nil {
			break
		}
		group.Go(func() error {
			content, err := routes[address]()
			if err != nil {
				return fmt.Errorf("%s: %w", address, err)
			}
			file := filepath.Join(dir, address)
			if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
				return err
			}
			return os.WriteFile(file, content, 0o644)
		})
	}
	return len(routes), group.Wait()
}

// ServeHTTP serves what Write writes. The first page with code takes some seconds, because it type-checks all chapters.
func (s *Site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	address := strings.TrimPrefix(r.URL.Path, "/")
	if address == "" || strings.HasSuffix(address, "/") {
		address += "index.html"
	}
	routes, err := s.routes()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	if routes[address] == nil {
		http.NotFound(w, r)
		return
	}
	content, err := routes[address]()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", mime.TypeByExtension(path.Ext(address)))
	_, _ = w.Write(content) // an error means that the browser has left
}

// allRoutes lists every address of the site.
func (s *Site) allRoutes() (map[string]route, error) {
	files, err := s.files()
	if err != nil {
		return nil, err
	}
	chapters, err := s.chapters()
	if err != nil {
		return nil, err
	}
	routes := map[string]route{"search/names.js": s.nameIndex}
	for _, pattern := range []string{"*.css", "*.js", "*.svg", "figures/*.css", "figures/*.js"} {
		names, _ := fs.Glob(assets, "assets/"+pattern) // the patterns are valid
		for _, name := range names {
			routes[name] = func() ([]byte, error) { return assets.ReadFile(name) }
		}
	}
	for _, dir := range append(chapters, "common", "tests", "tools") { // the chapters' tests import the last two
		routes[tipsOf(dir)] = func() ([]byte, error) { return s.tips(dir) }
	}
	for _, language := range []string{"en", "zh"} {
		routes["search/"+language+".js"] = func() ([]byte, error) { return s.pageIndex(language) }
		add := func(name string, fill func(*page) error) {
			routes[in(language, name)] = func() ([]byte, error) { return s.render(language, name, fill) }
		}
		add("index.html", (*page).start)
		add("search.html", (*page).search)
		for _, file := range files {
			if isPicture(file) {
				routes[nameOf(file)] = func() ([]byte, error) { return os.ReadFile(filepath.Join(s.root, file)) }
			} else if languageOf(file) != other(language) {
				add(nameOf(file), func(p *page) error { return p.file(file) })
			}
		}
		for i := range chapters { // replaces the pages of the walkthroughs alone
			add(stepPage(i+1, false), func(p *page) error { return p.step(i+1, false) })
			add(stepPage(i+1, true), func(p *page) error { return p.step(i+1, true) })
		}
		for _, dir := range directories(files) {
			add(directoryPage(dir), func(p *page) error { return p.directory(dir) })
		}
	}
	return routes, nil
}

// published returns the files that the site shows. A file that git does not track may be somebody's key, or the site
// itself, so it is shown only if it is Go, Markdown or a picture. In an unpacked archive no file is tracked.
func published(ctx context.Context, root string) ([]string, error) {
	files, err := step.List(ctx, root)
	if err != nil {
		return nil, err
	}
	list, _ := step.Git(ctx, root, "ls-files", "-z") // fails in an archive
	tracked := strings.Split(list, "\x00")
	slices.Sort(files)
	return slices.DeleteFunc(files, func(file string) bool {
		info, err := os.Lstat(filepath.Join(root, file))
		if err != nil || !info.Mode().IsRegular() || path.Ext(file) == ".sum" || strings.HasPrefix(file, "mine/") {
			return true
		}
		return path.Ext(file) != ".go" && path.Ext(file) != ".md" && !isPicture(file) && !slices.Contains(tracked, file)
	}), nil
}

// chapters returns the directories of the chapters, up to the first that has no lesson yet.
func (s *Site) chapters() ([]string, error) {
	dirs, err := step.Chapters(s.root)
	for i, dir := range dirs {
		if !s.publishes(docpath.Lesson(dir)) {
			return dirs[:i], nil
		}
	}
	return dirs, err
}

// publishes reports whether the site shows a file.
func (s *Site) publishes(file string) bool {
	files, _ := s.files() // none after an error, which allRoutes reports
	_, found := slices.BinarySearch(files, file)
	return found
}

func textsIn(language string) (map[string]string, error) {
	file, err := assets.ReadFile("assets/text.json")
	if err != nil {
		return nil, err
	}
	return locale.Texts(file, language)
}

// cached returns a function that calls f once for each key, and again only after an error. It is safe for concurrent
// use.
func cached[K comparable, V any](f func(K) (V, error)) func(K) (V, error) {
	var calls sync.Map
	return func(key K) (V, error) {
		call, _ := calls.LoadOrStore(key, sync.OnceValues(func() (V, error) {
			value, err := f(key)
			if err != nil {
				calls.Delete(key)
			}
			return value, err
		}))
		return call.(func() (V, error))()
	}
}

// once returns a function that calls f once, and remembers the result.
func once[V any](f func() (V, error)) func() (V, error) {
	call := cached(func(struct{}) (V, error) { return f() })
	return func() (V, error) { return call(struct{}{}) }
}
