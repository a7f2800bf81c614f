package gosource

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// gap begins a comment that stands for omitted code.
const gap = "// …"

// Code returns a line of Go without its comment and without trailing space.
func Code(line string) string {
	return strings.TrimRight(regexp.MustCompile(`(^|\s)//.*`).ReplaceAllString(line, ""), " \t\n")
}

// Locate returns, for each line of an excerpt, its index in lines, or -1 if it has no code. Comments and empty lines
// are not compared, so a page can drop or translate them. The excerpt may skip code only at a comment that begins with
// "// …".
func Locate(lines, excerpt []string) ([]int, error) {
	at := slices.Repeat([]int{-1}, len(excerpt))
	code, index := codeIn(lines)
	for first, next := 0, 0; first < len(excerpt); {
		end := first + 1
		for end < len(excerpt) && !strings.HasPrefix(strings.TrimSpace(excerpt[end]), gap) {
			end++
		}
		run, shown := codeIn(excerpt[first:end])
		for next+len(run) <= len(code) && !slices.Equal(code[next:next+len(run)], run) {
			next++
		}
		if next+len(run) > len(code) {
			return nil, fmt.Errorf("the source does not have these lines in a row:\n%s", strings.Join(run, "\n"))
		}
		for i, line := range shown {
			at[first+line] = index[next+i]
		}
		first, next = end, next+len(run)
	}
	return at, nil
}

// codeIn returns the code of the lines that have any, and their indexes.
func codeIn(lines []string) (code []string, index []int) {
	for i, line := range lines {
		if line = Code(line); line != "" {
			code, index = append(code, line), append(index, i)
		}
	}
	return code, index
}
