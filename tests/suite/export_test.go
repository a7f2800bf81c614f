package suite

import (
	"fmt"
	"path/filepath"
	"slices"
)

// OwnTests returns the tests of this package.
func OwnTests() []Test { return tests() }

// CheckSelection returns the mistakes in the lists of tests. all are the tests of all packages.
func CheckSelection(all []Test) (mistakes []string) {
	known := map[string]Test{}
	for _, test := range all {
		known[test.Name] = test
	}
	for _, name := range slices.Concat(coreTests(), waitingTests()) {
		if _, exists := known[name]; !exists {
			mistakes = append(mistakes, "there is no test "+name)
		}
	}
	for _, name := range coreTests() {
		if _, madeIn := promiseOf(name, known[name].chapters.since); madeIn == 0 {
			mistakes = append(mistakes, "no promise has the core test "+name)
		}
	}
	chapters, _ := filepath.Glob("../../v[0-9]*") // the pattern is valid
	for chapter := 1; chapter <= len(chapters); chapter++ {
		if len(promises()[chapter]) == 0 {
			mistakes = append(mistakes, fmt.Sprint("no test checks the promises of lesson ", chapter))
		}
		for _, p := range promises()[chapter] {
			if p.zh == "" {
				mistakes = append(mistakes, "there is no Chinese for: "+p.en)
			}
			for _, name := range p.tests {
				if test, exists := known[name]; !exists || !test.chapters.has(chapter) || test.Needs.has(Alone) {
					mistakes = append(mistakes, fmt.Sprintf("chapter %d has no test %s, or it depends on timing", chapter, name))
				}
			}
		}
	}
	return mistakes
}
