// Package units reads the sizes and durations that an operator writes, in settings and arguments.
// Every number is decimal.
package units

import (
	"fmt"
	"math"
	"regexp"
	"strings"

	"github.com/dustin/go-humanize"

	"gostore/common/service"
)

var (
	// vagueUnit matches 8G and 8gb, but not 8GB or 8GiB. For systemd, Docker and Elasticsearch such
	// units are powers of 1024, and for ParseSize of 1000. 8Gb may also mean bits.
	vagueUnit = regexp.MustCompile(`^([0-9.]+)\s*([kmgtpeKMGTPE])b?$`)

	// fractionOfByte matches 131.072, whose point may separate thousands.
	fractionOfByte = regexp.MustCompile(`^[0-9]*\.[0-9]*\s*[bB]?$`)
)

// ParseSize returns the bytes in a text such as "4096", "500GiB" or "1.5TB". Units with an i are
// powers of 1024, and the others of 1000. An error begins with the quoted text.
func ParseSize(text string) (int64, error) {
	if strings.Contains(text, ",") { // ParseBytes would read 1,5 as 15
		return 0, commaError(text)
	}
	if fractionOfByte.MatchString(text) {
		return 0, fmt.Errorf("%.40q is not a whole number of bytes: remove the point, or add a unit such as GiB", text)
	}

	size, err := humanize.ParseBytes(strings.TrimPrefix(text, "+"))
	if err != nil || size > math.MaxInt64 {
		return 0, fmt.Errorf("%.40q is not a size such as 500GiB or 1.5TB", text)
	}
	return int64(size), nil
}

// Size returns the bytes in a variable, or in fallback if it is not set. Its errors are in env.
func Size(env *service.Env, name, fallback string, minimum int64, usage string) int64 {
	text := read(env, name, fallback, usage)
	return checkedSize(env, name, text, minimum)
}

// Rate is like Size, for bytes per second. The size may end with /s.
func Rate(env *service.Env, name, fallback string, minimum int64, usage string) int64 {
	text := read(env, name, fallback, usage)
	return checkedSize(env, name, strings.TrimSuffix(text, "/s"), minimum)
}

// checkedSize is stricter than ParseSize. A command shows the size that it has understood, but
// nobody would notice that a setting was misread.
func checkedSize(env *service.Env, name, text string, minimum int64) int64 {
	size, err := ParseSize(text)
	vague := vagueUnit.FindStringSubmatch(text)

	switch {
	case err != nil:
		env.Invalidf("%s=%w", name, err)
	case vague != nil:
		start := vague[1] + strings.ToUpper(vague[2])
		env.Invalidf("%s=%.40q is ambiguous: write %siB for a power of 1024, or %sB for a power of 1000",
			name, text, start, start)
	case size < minimum:
		env.Invalidf("%s=%.40q is less than %s", name, text, humanize.IBytes(uint64(minimum)))
	}
	return size
}

func read(env *service.Env, name, fallback, usage string) string {
	return strings.TrimSpace(env.OrElse(name, fallback, usage))
}

func commaError(text string) error {
	return fmt.Errorf("%.40q has a comma, which is ambiguous: "+
		"write 1.5 for one and a half, and 1500 without a separator", text)
}
