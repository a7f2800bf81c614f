package course

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gostore/tools/docpath"
)

// in returns the address of a page in a language. The name of a page is its English address.
func in(language, name string) string {
	if language == "zh" {
		return "zh/" + name
	}
	return name
}

func other(language string) string {
	if language == "zh" {
		return "en"
	}
	return "zh"
}

// nameOf returns the name of the page that shows a file of the repository, or the address of a picture.
func nameOf(file string) string {
	switch {
	case isPicture(file):
		return strings.TrimPrefix(file, "docs/")
	case path.Dir(file) == "." && languageOf(file) != "":
		return "about.html"
	case languageOf(file) != "":
		return nameInDocs(twin(file, "en"))
	}
	return belowCode(file) + ".html"
}

// nameInDocs is nameOf for an English page of docs/.
func nameInDocs(file string) string {
	chapter := numberIn(path.Base(file))
	dir := chapterDir(chapter)

	switch file {
	case docpath.Lesson(dir):
		return lessonPage(chapter)
	case docpath.Walkthrough(dir):
		return stepPage(chapter, false)
	case docpath.Reference(dir):
		return referencePage(chapter)
	}

	if slices.Contains(docpath.ProductReferences(dir), file) {
		return productPage(file)
	}
	return strings.TrimSuffix(path.Base(file), ".md") + ".html"
}

// FileOf returns the English file of docs/ behind the page with a name, such as lesson5.html. That
// file may not exist.
func FileOf(name string) string {
	chapter := numberIn(name)
	dir := chapterDir(chapter)

	switch name {
	case lessonPage(chapter):
		return docpath.Lesson(dir)
	case stepPage(chapter, false):
		return docpath.Walkthrough(dir)
	case referencePage(chapter):
		return docpath.Reference(dir)
	}

	for _, file := range docpath.ProductReferences(dir) {
		if name == productPage(file) {
			return file
		}
	}
	return "docs/" + strings.TrimSuffix(name, ".html") + ".md"
}

// numberIn returns the first number in a name, or 0.
func numberIn(name string) int {
	digits := regexp.MustCompile(`\d+`).FindString(name)
	number, _ := strconv.Atoi(digits) // 0 without digits
	return number
}

func lessonPage(chapter int) string { return fmt.Sprintf("lesson%d.html", chapter) }

func referencePage(chapter int) string { return fmt.Sprintf("v%d.html", chapter) }

// productPage returns v12-operations.html for docs/reference/12-operations.md.
func productPage(file string) string {
	return "v" + strings.TrimSuffix(path.Base(file), ".md") + ".html"
}

func directoryPage(dir string) string { return belowCode(dir) + "/index.html" }

// belowCode renames files that begin with a dot, because hosts for static sites hide them.
func belowCode(file string) string { return strings.ReplaceAll(path.Join("code", file), "/.", "/dot-") }

func stepPage(chapter int, tests bool) string {
	if tests {
		return fmt.Sprintf("step%d-tests.html", chapter)
	}
	return fmt.Sprintf("step%d.html", chapter)
}

// StepAddress returns the address of the step that leads to the chapter in a directory.
func StepAddress(language, dir string) string {
	return in(language, stepPage(chapterOf(path.Base(dir)), false))
}

func chapterDir(chapter int) string { return fmt.Sprint("v", chapter) }

// split returns the top directory of a file, and the path below it.
func split(file string) (top, rest string) {
	top, rest, _ = strings.Cut(file, "/")
	return top, rest
}

// chapterOf returns the number of the chapter that a file or directory is in, or 0.
func chapterOf(file string) (chapter int) {
	top, _ := split(file)
	_, _ = fmt.Sscanf(top, "v%d", &chapter) // stays 0
	return chapter
}

func isPicture(file string) bool {
	return path.Dir(file) == "docs/pictures" && (path.Ext(file) == ".svg" || path.Ext(file) == ".gif")
}

// languageOf returns the language of a Markdown file that has a twin, and "" for all other files.
func languageOf(file string) string {
	switch {
	case path.Ext(file) != ".md":
		return ""
	case file == "README.zh.md" || strings.HasPrefix(file, "docs/zh/"):
		return "zh"
	case file == "README.md" || strings.HasPrefix(file, "docs/"):
		return "en"
	}
	return ""
}

// twin returns the same Markdown file in another language. file must have a language.
func twin(file, language string) string {
	if path.Dir(file) != "." {
		return docpath.In(language, file)
	}
	if language == "zh" {
		return "README.zh.md"
	}
	return "README.md"
}

// directories returns all directories above the files, sorted. The root is ".".
func directories(files []string) []string {
	dirs := []string{"."}
	for _, file := range files {
		for dir := path.Dir(file); dir != "."; dir = path.Dir(dir) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// relative returns the link from one address to another.
func relative(from, to string) string {
	dir, up := path.Dir(from), ""
	for ; dir != "." && !strings.HasPrefix(to, dir+"/"); dir = path.Dir(dir) {
		up += "../"
	}
	return up + strings.TrimPrefix(to, dir+"/")
}
