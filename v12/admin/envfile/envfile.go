// Package envfile reads a file of settings as systemd reads an EnvironmentFile, so that
// gostore-admin gets the same values as the services. systemd.exec(5) describes the syntax. Unlike
// that of a shell, it allows spaces and CRLF, and has neither export nor $NAME.
package envfile

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"
)

var (
	validName     = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
	inlineComment = regexp.MustCompile(`[ \t]#`)
)

// File is what systemd makes of a file. Its warnings and errors show no value, which may be secret.
type File struct {
	Settings map[string]string
	Warnings []string // about lines that do not do what they seem to
}

// Parse returns the settings in a file. It fails if systemd would not start a service with it.
func Parse(text string) (File, error) {
	if strings.Contains(text, "\x00") {
		return File{}, errors.New("systemd cannot read a file with NUL bytes: save it as UTF-8, not as UTF-16")
	}

	file := File{Settings: map[string]string{}}
	s := &scanner{rest: text, line: 1}
	for s.skip(blanks + lineEnds); s.rest != ""; s.skip(blanks + lineEnds) {
		if err := file.readLine(s); err != nil {
			return File{}, err
		}
	}
	return file, nil
}

// readLine reads a comment or a setting. The latter may continue on further lines.
func (f *File) readLine(s *scanner) error {
	line := s.line

	if s.isAt("#;") {
		comment := s.until(lineEnds)
		if strings.HasSuffix(comment, `\`) {
			f.warn(line, "ends with a backslash, so systemd before version 254 may ignore the next line")
		}
		return nil
	}

	name := s.name()
	if !s.accept('=') {
		f.warn(line, "is ignored: "+whyIgnored(name))
		return nil
	}

	value, afterQuotes := s.value()
	if !utf8.ValidString(name) || !utf8.ValidString(value) {
		return fmt.Errorf("line %d is not UTF-8, so systemd cannot read the file", line)
	}
	if strings.ContainsAny(value, lineEnds) {
		f.warn(line, "opens a quote that includes the next lines: check that it is closed")
	}
	if inlineComment.MatchString(afterQuotes) {
		f.warn(line, "has a # that systemd takes as part of the value: put a comment on a line of its own")
	}

	if !validName.MatchString(name) {
		f.warn(line, "is ignored: "+whyIgnored(name))
		return nil
	}
	f.Settings[name] = value
	return nil
}

func (f *File) warn(line int, problem string) {
	f.Warnings = append(f.Warnings, fmt.Sprintf("line %d %s", line, problem))
}

// whyIgnored explains why a line that begins with this text is not a setting. The text may be a
// secret, if the = is missing.
func whyIgnored(start string) string {
	switch {
	case strings.HasPrefix(start, "\uFEFF"):
		return "it begins with a byte order mark. Save the file without one"
	case strings.HasPrefix(start, "export "), strings.HasPrefix(start, "export\t"):
		return `systemd does not know "export". Delete that word`
	default:
		return "write NAME=VALUE, with only letters, digits and _ in the name"
	}
}
