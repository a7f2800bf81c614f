package app

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"
)

// maxExamples is how many names a tally shows.
const maxExamples = 3

// listing prints the result of a command for many keys, without keeping their names in memory. In
// JSON, that is one object: first a list with all names, and then the fields of a summary. As text,
// it has only the names with a problem.
type listing struct {
	*admin
	field    string // of the list
	numItems int
}

// add prints an item in JSON. As text, it prints only the problem, unless that is "".
func (l *listing) add(item any, problem string) error {
	if !l.asJSON {
		if problem == "" {
			return nil
		}
		_, err := fmt.Fprintln(l.stdout, problem)
		return err
	}

	encoded, err := json.Marshal(item)
	if err != nil {
		return err
	}

	before := ","
	if l.numItems == 0 {
		before = l.opening()
	}
	l.numItems++
	l.hasPrinted = true

	_, err = fmt.Fprintf(l.stdout, "%s\n%s", before, encoded)
	return err
}

func (l *listing) opening() string { return fmt.Sprintf("{%q:[", l.field) }

// end prints summary, which must be a struct, if --json is set. Otherwise it prints the lines.
func (l *listing) end(summary any, lines ...string) error {
	if !l.asJSON {
		return l.print(summary, lines...)
	}

	encoded, err := json.Marshal(summary)
	if err != nil {
		return err
	}
	fields := strings.TrimPrefix(string(encoded), "{")

	before := "\n"
	if l.numItems == 0 {
		before = l.opening()
	}
	l.hasPrinted = true

	_, err = fmt.Fprintf(l.stdout, "%s],%s\n", before, fields)
	return err
}

// announce prints a line that the operator must have even if the command is killed. With --json it
// goes to standard error.
func (a *admin) announce(line string) error {
	out := a.stdout
	if a.asJSON {
		out = a.stderr
	}

	_, err := fmt.Fprintln(out, line)
	return err
}

// tally counts keys or versions, and their bytes.
type tally struct {
	Count int64 `json:"count"`
	Bytes int64 `json:"bytes"`

	examples []string
}

func (t *tally) add(key string, size int64) {
	t.Count++
	t.Bytes += max(size, 0)

	if len(t.examples) < maxExamples {
		t.examples = append(t.examples, fmt.Sprintf("%.80q", key))
	}
}

// String returns a text such as `1,200 (3.5 GiB), such as "a", "b", "c"`.
func (t tally) String() string {
	if t.Count == 0 {
		return "0"
	}
	return fmt.Sprintf("%s (%s), such as %s",
		humanize.Comma(t.Count), humanize.IBytes(uint64(t.Bytes)), strings.Join(t.examples, ", "))
}

// keyOf returns the name of an object without its bucket.
func keyOf(name string) string {
	_, key, _ := strings.Cut(name, "/")
	return key
}

// asWarnings returns the lines of text for some warnings.
func asWarnings(warnings []string) []string {
	var lines []string
	for _, warning := range warnings {
		lines = append(lines, "warning: "+warning)
	}
	return lines
}
