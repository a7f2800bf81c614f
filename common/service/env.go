package service

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"gostore/common/httpd"
)

// Env reads settings from environment variables. An empty variable counts as not set. The methods
// return no errors: Err reports all of them together. Their parameter usage is the text that -help
// prints.
type Env struct {
	// Network is where the addresses from this Env listen. Set it before they are read, or leave it
	// empty for the real network.
	Network Network

	lookup    func(name string) string
	settings  []setting // all that were read
	addresses []Address // those of them that the service listens on
	expiries  []Expiry  // of the certificates that they name
	missing   []string
	invalid   []error

	connections *httpd.Connections // the limit that all addresses share
	memory      int64              // see System
}

// setting describes a variable for -help.
type setting struct {
	name    string
	ifUnset string // "required", "optional", or the default
	usage   string
}

// NewEnv returns an Env that gets its variables from lookup, such as os.Getenv.
func NewEnv(lookup func(name string) string) *Env {
	return &Env{lookup: lookup, connections: newConnections()}
}

// Required returns a variable that must be set.
func (e *Env) Required(name, usage string) string {
	value := e.read(name, "required", usage)
	if value == "" {
		e.missing = append(e.missing, name)
	}
	return value
}

// Optional returns a variable, or "" if it is not set.
func (e *Env) Optional(name, usage string) string {
	return e.read(name, "optional", usage)
}

// OrElse returns a variable, or fallback if it is not set.
func (e *Env) OrElse(name, fallback, usage string) string {
	value := e.read(name, "default "+fallback, usage)
	return cmp.Or(value, fallback)
}

// List returns the items of an optional variable, or nil if it is not set. Commas separate the
// items, and may have spaces around them. The error does not show the value, which may be a secret.
func (e *Env) List(name, usage string) []string {
	text := e.Optional(name, usage+", separated by commas")

	items, err := SplitList(text)
	if err != nil {
		e.Invalidf("%s: %w", name, err)
	}
	return items
}

// SplitList returns the items of a list that is written as for [Env.List].
func SplitList(text string) ([]string, error) {
	if text == "" {
		return nil, nil
	}

	var items []string
	for item := range strings.SplitSeq(text, ",") {
		words := strings.Fields(item)
		if len(words) != 1 {
			return nil, fmt.Errorf("item %d is empty or contains a space: write a list as a,b,c", len(items)+1)
		}
		items = append(items, words[0])
	}
	return items, nil
}

// Duration returns a variable that must be a positive duration, such as 24h, or fallback if it is
// not set.
func (e *Env) Duration(name string, fallback time.Duration, usage string) time.Duration {
	text := e.OrElse(name, fallback.String(), usage)

	duration, err := time.ParseDuration(text)
	if err != nil || duration <= 0 {
		e.Invalidf("%s=%.40q is not a duration, such as 24h or 90m", name, text)
	}
	return duration
}

// Number returns a variable that must be a whole number of at least minimum, or fallback if it is
// not set. A fallback below the minimum stands for "not set", so -help does not show it.
func (e *Env) Number(name string, fallback, minimum int64, usage string) int64 {
	ifUnset := fmt.Sprint("default ", fallback)
	if fallback < minimum {
		ifUnset = "optional"
	}

	text := e.read(name, ifUnset, usage)
	if text == "" {
		return fallback
	}

	number, err := strconv.ParseInt(text, 10, 64)
	if err != nil || number < minimum {
		e.Invalidf("%s=%.40q is not a whole number of at least %d", name, text, minimum)
	}
	return number
}

// Directory returns a path from a variable that must be set. If NAME_MUST_EXIST is 1, the
// directory must exist. Without that setting, a service whose disk is not mounted would create an
// empty directory.
func (e *Env) Directory(name, usage string) string {
	path := e.Required(name, usage)
	mustExist := e.OrElse(name+"_MUST_EXIST", "0", "1: refuse to start if the directory is missing")
	if mustExist != "0" && mustExist != "1" {
		e.Invalidf("%s_MUST_EXIST=%.40q is neither 0 nor 1", name, mustExist)
	}
	if path == "" || mustExist != "1" {
		return path
	}

	info, err := os.Stat(path)
	if err != nil || !info.IsDir() {
		e.Invalidf("%s=%s is not an existing directory, and %s_MUST_EXIST is set: is its disk mounted?",
			name, path, name)
	}
	return path
}

// Invalidf records that a setting is invalid. The message should name the variable.
func (e *Env) Invalidf(format string, args ...any) {
	e.invalid = append(e.invalid, fmt.Errorf(format, args...))
}

// Err returns an error that names all missing and invalid settings, or nil if there are none.
func (e *Env) Err() error {
	var all []error
	if len(e.missing) > 0 {
		all = append(all, fmt.Errorf("not set in the environment: %s", strings.Join(e.missing, ", ")))
	}
	all = append(all, e.invalid...)

	return errors.Join(all...)
}

func (e *Env) read(name, ifUnset, usage string) string {
	e.settings = append(e.settings, setting{name: name, ifUnset: ifUnset, usage: usage})
	return e.lookup(name)
}
