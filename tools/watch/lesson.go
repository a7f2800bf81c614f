package watch

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"html/template"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"gostore/tools/cluster"
	"gostore/tools/console"
	"gostore/tools/course"
	"gostore/tools/docpath"
)

// lesson is a page of docs/ as the browser shows it.
type lesson struct {
	HTML template.HTML
	Hash string // of HTML
	Runs bool   // this is the lesson of the running chapter, so its commands have buttons

	block    *template.Template // for commands
	texts    map[string]string
	store    *cluster.Cluster
	commands []command
	workdir  workdir    // after the last of commands
	lacks    []mismatch // what the store lacks of the start command, once that is among commands
}

// command is a command in a lesson.
type command struct {
	console.Step
	Number   int        // its place in the lesson
	Free     bool       // the lesson does not show the output
	Dir      string     // where it runs, as a word of the shell
	ShowsDir bool       // it is the first of its block, or the command before it has changed the directory
	Lacks    []mismatch // of the start command: what the store does not have
}

// Starts reports whether the command starts the store.
func (c command) Starts() bool {
	return c.Terminal == "1" && c.Command != "" && c.Command != console.Interrupt
}

// lessonOf returns the name of a chapter's lesson on the website.
func lessonOf(chapter string) string {
	return "lesson" + strings.TrimPrefix(filepath.Base(chapter), "v") + ".html"
}

// rootOf returns the root of go-store. It is not always the chapter's parent: the chapter may be a reader's copy in
// mine/.
func rootOf(chapter string) string {
	dir := chapter
	for !has(dir, docpath.Lesson(filepath.Base(chapter))) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

// lesson returns a page of docs/ in a language, given its name on the website. Its commands use the
// addresses and the directory of this store.
func (p *Page) lesson(language, page string) (*lesson, error) {
	l := &lesson{
		Runs: page == lessonOf(p.cfg.Chapter), store: p.cfg.Cluster, workdir: workdir{current: cluster.Quote(p.root)},
	}
	file := docpath.In(language, course.FileOf(path.Base(page)))

	source, err := os.ReadFile(filepath.Join(p.root, file))
	if err != nil {
		return nil, err
	}
	if l.texts, err = textsIn(language); err != nil {
		return nil, err
	}
	if l.block, err = template.ParseFS(assets, "assets/block.html"); err != nil {
		return nil, err
	}
	l.HTML, err = p.course.Embed(file, p.asHere(string(source)), course.Host{Link: p.link, Block: l.renderBlock})
	if err != nil {
		return nil, err
	}
	hash := sha256.Sum256([]byte(l.HTML))
	l.Hash = hex.EncodeToString(hash[:])
	return l, nil
}

// link returns the link to an address of the course. Other pages of docs/ open in place of the
// lesson, except walkthroughs: the website shows them with their diffs.
func (p *Page) link(address string) string {
	page, anchor, hasAnchor := strings.Cut(address, "#")
	name, isChinese := strings.CutPrefix(page, "zh/")
	if strings.HasPrefix(name, "step") || !has(p.root, course.FileOf(name)) {
		return "course/" + address
	}

	if hasAnchor {
		name += "#" + course.SectionPrefix + anchor
	}
	if isChinese {
		return "?lang=zh&page=" + name
	}
	return "?lang=en&page=" + name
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
	if program := p.cfg.Cluster.Maintenance; program != nil {
		here = append(here, "localhost:12301", program.Address)
	}
	return strings.NewReplacer(here...).Replace(text)
}

// renderBlock renders the commands of the running chapter's lesson with buttons. It returns "" for other blocks.
func (l *lesson) renderBlock(info, code string) (template.HTML, error) {
	commands := commandsIn(info, code)
	if !l.Runs || len(commands) == 0 {
		return "", nil
	}
	for i := range commands {
		l.add(&commands[i])
		commands[i].ShowsDir = i == 0 || commands[i].Dir != commands[i-1].Dir
	}

	needsStore := commands[0].Terminal == "" && !commands[0].Free
	warns := needsStore && len(l.lacks) > 0
	var html strings.Builder
	err := l.block.Execute(&html, map[string]any{"Commands": commands, "Warns": warns, "T": l.texts})
	return template.HTML(html.String()), err
}

// add appends the next command, and fills in what follows from the commands before it.
func (l *lesson) add(c *command) {
	c.Number = len(l.commands)
	switch {
	case c.Starts():
		c.Lacks = lacks(l.store, c.Command)
		l.lacks = c.Lacks
	case c.Terminal == "":
		c.Dir = l.workdir.current
		l.workdir.follow(c.Command)
	}
	l.commands = append(l.commands, *c)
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
