package watch

import (
	"cmp"
	"embed"
	"errors"
	"html/template"
	"io/fs"
	"net/http"
	"path/filepath"
	"strings"

	"gostore/tools/course"
	"gostore/tools/locale"
)

//go:embed assets
var assets embed.FS

// index serves the page in the language that ?lang= or else the browser asks for.
func (p *Page) index(w http.ResponseWriter, r *http.Request) {
	page, err := template.ParseFS(assets, "assets/index.html")
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	language := languageOf(r)
	texts, err := textsIn(language)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	asked := r.FormValue("page")
	lesson, err := p.lesson(language, cmp.Or(asked, lessonOf(p.cfg.Chapter)))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_ = page.Execute(w, map[string]any{ // an error means that the page was closed
		"Language": language,
		"Chapter":  filepath.Base(p.cfg.Chapter),
		"T":        texts,
		"Has":      p.has,
		"Open":     openPanels(filepath.Base(p.cfg.Chapter)),
		"Setup":    p.setup(),
		"Lesson":   lesson, // nil if there is no such page
		"Page":     asked,  // empty for the lesson, so that a link still leads to the lesson in another chapter
		"Step":     "course/" + course.StepAddress(language, p.cfg.Chapter),
	})
}

// openPanels returns the panels that a chapter is about. The picture and the objects are always open.
func openPanels(chapter string) map[string]bool {
	return map[string]map[string]bool{
		"v1":  {"pieces": true, "commands": true},
		"v2":  {"requests": true, "messages": true},
		"v3":  {"pieces": true},
		"v4":  {"pieces": true},
		"v5":  {"pieces": true},
		"v6":  {"uploads": true},
		"v7":  {"saved": true},
		"v8":  {"upkeep": true},
		"v9":  {"requests": true},
		"v10": {"s3": true},
		"v12": {"journal": true}, // chapter 11 happens in the picture
	}[chapter]
}

// setup returns what the scripts need to know about the chapter and this run.
func (p *Page) setup() map[string]any {
	var names []string
	urls := map[string]string{}
	for _, api := range p.cfg.Cluster.API {
		names = append(names, api.Name)
		urls[api.Name] = api.URL()
	}
	return map[string]any{
		"run": p.runID, "chapter": filepath.Base(p.cfg.Chapter),
		"has": p.has, "ours": p.ours(), "api": names, "urls": urls, "logs": p.cfg.Logs,
	}
}

func languageOf(r *http.Request) string {
	asked := r.FormValue("lang")
	if asked == "" {
		asked, _, _ = strings.Cut(r.Header.Get("Accept-Language"), ",")
	}
	if strings.HasPrefix(strings.ToLower(asked), "zh") {
		return "zh"
	}
	return "en"
}

// textsIn returns the texts of the page in one language. assets/text.json has both languages.
func textsIn(language string) (map[string]string, error) {
	file, err := assets.ReadFile("assets/text.json")
	if err != nil {
		return nil, err
	}
	return locale.Texts(file, language)
}
