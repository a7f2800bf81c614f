package envfile

import "strings"

const (
	blanks   = " \t"
	lineEnds = "\r\n"
)

// scanner reads the names and values in a file.
type scanner struct {
	rest string // what is left to read
	line int    // the number of the line on which rest begins
}

// name reads up to the = or the end of the line. There must be something left to read.
func (s *scanner) name() string {
	first := s.take(1) // even if it is a =
	others := s.until("=" + lineEnds)
	return strings.TrimRight(first+others, blanks)
}

// value reads any number of parts in quotes, and then the rest of the line. It also returns that
// rest as it is written.
func (s *scanner) value() (text, afterQuotes string) {
	var value strings.Builder
	for {
		start := s.rest
		s.skip(blanks)

		switch {
		case s.accept('\''):
			value.WriteString(s.until("'"))
			s.accept('\'')
		case s.accept('"'):
			value.WriteString(s.doubleQuoted())
		default:
			value.WriteString(s.unquoted())
			return value.String(), strings.TrimSuffix(start, s.rest)
		}
	}
}

// doubleQuoted reads through the closing quote. A backslash escapes the same characters as in a
// shell.
func (s *scanner) doubleQuoted() string {
	var text strings.Builder
	for {
		text.WriteString(s.until(`"\`))
		if !s.accept('\\') {
			s.accept('"')
			return text.String()
		}

		switch escaped := s.take(1); escaped {
		case "\n", "":
		case `"`, `\`, "`", "$":
			text.WriteString(escaped)
		default:
			text.WriteString(`\` + escaped)
		}
	}
}

// unquoted reads to the end of the line, and drops the blanks there. A backslash escapes any
// character, or continues the line. Quotes and # have no meaning.
func (s *scanner) unquoted() string {
	var text strings.Builder
	for {
		plain := s.until(`\` + lineEnds)
		if !s.accept('\\') {
			return text.String() + strings.TrimRight(plain, blanks)
		}
		text.WriteString(plain)

		escaped := s.take(1)
		text.WriteString(strings.Trim(escaped, lineEnds))
	}
}

// isAt reports whether the next byte is in set.
func (s *scanner) isAt(set string) bool {
	return s.rest != "" && strings.IndexByte(set, s.rest[0]) >= 0
}

// accept reads the next byte if it is b.
func (s *scanner) accept(b byte) bool {
	if !s.isAt(string(b)) {
		return false
	}

	s.take(1)
	return true
}

// skip reads as long as the bytes are in set.
func (s *scanner) skip(set string) {
	for s.isAt(set) {
		s.take(1)
	}
}

// until reads up to the first byte that is in set, or to the end.
func (s *scanner) until(set string) string {
	n := strings.IndexAny(s.rest, set)
	if n < 0 {
		n = len(s.rest)
	}
	return s.take(n)
}

// take reads n bytes, or all that are left.
func (s *scanner) take(n int) string {
	n = min(n, len(s.rest))
	taken := s.rest[:n]
	s.rest = s.rest[n:]
	s.line += strings.Count(taken, "\n")
	return taken
}
