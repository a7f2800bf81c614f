// Package docpath knows where the pages of each chapter are. A chapter is named by its directory,
// such as v5. Paths are slash-separated, and begin at the root of the repository.
package docpath

import "strings"

// Lesson returns the English lesson of a chapter.
func Lesson(chapter string) string { return "docs/lessons/" + fileName(chapter) }

// Walkthrough returns the English walkthrough of a chapter.
func Walkthrough(chapter string) string { return "docs/walkthroughs/" + fileName(chapter) }

// Reference returns the English reference of a chapter.
func Reference(chapter string) string { return "docs/reference/" + fileName(chapter) }

// ProductReferences returns the English pages that follow a chapter's [Reference]. They cover what
// the chapter has besides its lesson, so only chapter 12 has any.
func ProductReferences(chapter string) []string {
	if chapter != "v12" {
		return nil
	}
	return []string{
		"docs/reference/12-s3-and-accounts.md",
		"docs/reference/12-operations.md",
		"docs/reference/12-large-stores.md",
	}
}

// In returns a page of docs/ in a language: zh, or else English. page may be in either.
func In(language, page string) string {
	name := strings.TrimPrefix(page, "docs/")
	name = strings.TrimPrefix(name, "zh/")

	if language == "zh" {
		return "docs/zh/" + name
	}
	return "docs/" + name
}

// fileName returns the name that the three pages of a chapter share. For an unknown chapter, no
// file has that name.
func fileName(chapter string) string {
	names := map[string]string{
		"v1":  "01-objects",
		"v2":  "02-scaling",
		"v3":  "03-metadata",
		"v4":  "04-deduplication",
		"v5":  "05-redundancy",
		"v6":  "06-resumable-transfers",
		"v7":  "07-compression",
		"v8":  "08-maintenance",
		"v9":  "09-performance",
		"v10": "10-s3",
		"v11": "11-growth",
		"v12": "12-recovery",
	}
	return names[chapter] + ".md"
}
