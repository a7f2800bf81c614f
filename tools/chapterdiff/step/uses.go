package step

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// firstUsed returns the packages of common, such as common/hash,
// that chapter to needs and chapter from does not.
func firstUsed(root, from, to string) ([]string, error) {
	before, err := needs(root, from)
	if err != nil {
		return nil, err
	}
	after, err := needs(root, to)
	if err != nil {
		return nil, err
	}

	neededBefore := func(name string) bool { return slices.Contains(before, name) }
	return slices.DeleteFunc(after, neededBefore), nil
}

// needs returns the packages of common that a chapter imports,
// directly or through another package of common.
func needs(root, chapter string) ([]string, error) {
	if chapter == Nothing {
		return nil, nil
	}

	dirs := []string{chapter}
	for i := 0; i < len(dirs); i++ { // dirs grows
		packages, err := importsCommon(filepath.Join(root, dirs[i]))
		if err != nil {
			return nil, err
		}

		for _, name := range packages {
			if !slices.Contains(dirs, name) {
				dirs = append(dirs, name)
			}
		}
	}
	return dirs[1:], nil
}

// importsCommon returns the packages of common that the code below dir imports. Tests do not count.
func importsCommon(dir string) (packages []string, err error) {
	paths, err := walk(dir)
	if err != nil {
		return nil, err
	}

	imported := regexp.MustCompile(`"gostore/(common/[\w/]+)"`)
	for _, path := range paths {
		if kindOf(path) != Code {
			continue
		}

		content, err := os.ReadFile(filepath.Join(dir, path))
		if err != nil {
			return nil, err
		}
		for _, found := range imported.FindAllSubmatch(content, -1) {
			packages = append(packages, string(found[1]))
		}
	}
	return packages, nil
}
