package watch

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"html/template"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/yuin/goldmark"
	"github.com/yuin/goldmark/ast"
	"github.com/yuin/goldmark/extension"
	"github.com/yuin/goldmark/renderer"
	"github.com/yuin/goldmark/util"

	"gostore/tools/cluster"
	"gostore/tools/console"
)

// lesson is a page of docs/ as the browser shows it. Its methods render code blocks and links.
type lesson struct {
	HTML template.HTML
	Hash string // of HTML

	dir      string             // docs or docs/zh
	block    *template.Template // for code
	texts    map[string]string
	runs     bool // this is the lesson of the running chapter, so its commands have buttons
	commands []command
}

// command is a command in a lesson.
type command struct {
	console.Step
	Number int  // its place in the lesson
	Free   bool // the lesson does not show the output
}

// docsIn returns the directory of the pages in a language.
func docsIn(language string) string {
	if language == "zh" {
		return "docs/zh"
	}
	return "docs"
}

// lessonOf returns the file name of a chapter's lesson.
func lessonOf(chapter string) string {
	return "lesson" + strings.TrimPrefix(filepath.Base(chapter), "v") + ".md"
}

// rootOf returns the root of go-store. It is not always the chapter's parent: the chapter may be a reader's copy in
// mine/.
func rootOf(chapter string) string {
	dir := chapter
	for !has(dir, "docs/"+lessonOf(chapter)) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

// lesson returns a page of docs/ in a language. Its commands use the addresses and the directory of this store.
func (p *Page) lesson(language, page string) (*lesson, error) {
	l := &lesson{dir: docsIn(language), runs: page == lessonOf(p.cfg.Chapter)}
	source, err := os.ReadFile(filepath.Join(p.root, l.dir, filepath.Base(page)))
	if err != nil {
		return nil, err
	}
	if l.texts, err = textsIn(language); err != nil {
		return nil, err
	}
	if l.block, err = template.ParseFS(assets, "assets/block.html"); err != nil {
		return nil, err
	}
	tables := extension.NewTable(extension.WithTableCellAlignMethod(extension.TableCellAlignAttribute))
	markdown := goldmark.New(goldmark.WithExtensions(tables),
		goldmark.WithRendererOptions(renderer.WithNodeRenderers(util.Prioritized(l, 0))))
	var html bytes.Buffer
	if err := markdown.Convert([]byte(p.asHere(string(source))), &html); err != nil {
		return nil, err
	}
	hash := sha256.Sum256(html.Bytes())
	l.HTML, l.Hash = template.HTML(html.String()), hex.EncodeToString(hash[:])
	return l, nil
}

// asHere replaces the directory and the ports in lessons with those of this store.
func (p *Page) asHere(text string) string {
	const firstData, firstAPI, firstS3 = 12345, 12351, 9000
	number := strings.TrimPrefix(filepath.Base(p.cfg.Chapter), "v")
	here := []string{
		"/tmp/gostore" + number, cluster.Quote(filepath.Dir(p.cfg.Logs)),
		"localhost:8888", p.cfg.Cluster.API[0].Address, // of chapter 1
	}
	data := p.cfg.Cluster.DataServices()
	data = data[:min(len(data), firstAPI-firstData)] // the ports of further ones follow those of the API services
	for first, services := range map[int][]*cluster.Process{firstData: data, firstAPI: p.cfg.Cluster.API} {
		for i, service := range services {
			_, port, _ := strings.Cut(service.Address, ":")
			here = append(here, strconv.Itoa(first+i), port)
		}
	}
	for i, service := range p.cfg.Cluster.API {
		if service.S3 != "" {
			here = append(here, fmt.Sprintf("localhost:%d", firstS3+i), service.S3)
		}
	}
	return strings.NewReplacer(here...).Replace(text)
}

// RegisterFuncs implements [renderer.NodeRenderer].
func (l *lesson) RegisterFuncs(r renderer.NodeRendererFuncRegisterer) {
	r.Register(ast.KindFencedCodeBlock, l.renderBlock)
	r.Register(ast.KindLink, l.renderLink)
}

func (l *lesson) renderBlock(w util.BufWriter, source []byte, n ast.Node, entering bool) (ast.WalkStatus, error) {
	if !entering {
		return ast.WalkContinue, nil
	}
	code, info := string(n.Lines().Value(source)), n.(*ast.FencedCodeBlock).Info
	var commands []command
	if l.runs && info != nil {
		commands = commandsIn(string(info.Value(source)), code)
	}
	for i := range commands {
		commands[i].Number = len(l.commands) + i
	}
	l.commands = append(l.commands, commands...)
	return ast.WalkContinue, l.block.Execute(w, map[string]any{"Code": code, "Commands": commands, "T": l.texts})
}

// commandsIn returns the commands in a code block. tests/docs/doc.go describes info.
func commandsIn(info, code string) (commands []command) {
	lines := strings.Split(strings.TrimSuffix(code, "\n"), "\n")
	switch language, terminal, _ := strings.Cut(info, " "); language {
	case "sh":
		for _, line := range lines {
			commands = append(commands, command{Step: console.Step{Command: line}, Free: true})
		}
	case "console":
		for _, step := range console.Steps(terminal, 0, lines) {
			commands = append(commands, command{Step: step})
		}
	}
	return commands
}

// renderLink makes links to other pages of docs/ open in place of the lesson. It turns links to source files into plain
// text.
func (l *lesson) renderLink(w util.BufWriter, _ []byte, n ast.Node, entering bool) (ast.WalkStatus, error) {
	to := string(n.(*ast.Link).Destination)
	if !strings.Contains(to, "://") {
		file, _, _ := strings.Cut(path.Join(l.dir, to), "#")
		language, ok := map[string]string{"docs": "en", "docs/zh": "zh"}[path.Dir(file)]
		if !ok || path.Ext(file) != ".md" {
			return ast.WalkContinue, nil
		}
		to = "?lang=" + language + "&page=" + path.Base(file)
	}
	tag := "</a>"
	if entering {
		tag = fmt.Sprintf(`<a href="%s">`, template.HTMLEscapeString(to))
	}
	_, err := w.WriteString(tag)
	return ast.WalkContinue, err
}
