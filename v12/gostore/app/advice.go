package app

import (
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The parts write their messages for a store of many machines, and know nothing of this one. So the
// directory reaches neither a client nor the stored data. This file rewords those messages where the
// operator reads them: in the output of a command, and in the log. A test compares it with their source.

// mention matches a command in our advice. A client may call an object "gostore-admin status", so it
// also requires the words around it.
const mention = `(?:\brun|its log, and|paused, and|the pause, or|changes with|raise it with) "gostore-admin |` +
	`"gostore-admin [\w -]+" (?:lists|shows|brings|catches|writes) `

// rewordings returns regular expressions for the advice that does not fit, each with its replacement.
func rewordings() [][2]string {
	const (
		seeLog    = "see the server's log"
		seeIndex  = `: see "The index is lost" in docs/server.md`
		restart   = "restart the server with this release"
		shortDisk = "the disk has used most of its usable space: " + `see "The disk is full" in docs/server.md`
	)

	return [][2]string{
		// There are no servers to choose, and no programs to start.
		{`, but check ES_SERVER and ES_INDEX first: see "[^"]*" in docs/operations.md`, seeIndex},
		{`check ES_SERVER and ES_INDEX, or recover into an empty Elasticsearch`,
			"stop the server, move index/ out of its directory, and run this again"},
		{`the data services with ES_INDEX=\S+ belong to the stores`, "the directories in disks/ belong to the stores"},
		{`check that setting, or choose one with --store`, "they must all come from one"},
		{`if the store is new, start an API service first; otherwise `, ""},
		{`if the active program is down, start it or wait for a standby`, seeLog},
		{`no program holds the lease: start maintenance, or read its log`, "it has not started yet: " + seeLog},
		{`has not seen it yet: is it running\?`, "has not seen it yet: " + seeLog},
		{`are waiting for maintenance: start it`, "are waiting for maintenance: " + seeLog},
		{`start the missing data services and try again`, "check the directories in disks/, and try again"},
		{`are the data services running\?`, "check the directories in disks/"},
		{`start the data services that are down, and correct the clocks`, "correct the clock"},
		{`stop the API services, and try again`, "stop the server, and try again"},
		{`unless this is a rehearsal, stop maintenance on the old servers, and recover again`, "recover again"},
		{`, so delete it only after the owners have checked their data`, ""},
		{`, or run the command on another machine`, ""},
		{`MAX_COMPLIANCE_DAYS on all machines`, "MAX_COMPLIANCE_DAYS for the server and for this command"},
		{`: renew it, and restart .*`, ": renew it, and restart the server"},
		{`ACCOUNTS_KEY is wrong, or their document`, "the store's key is wrong, or their document"},

		// All parts have one release.
		{`, or "gostore-admin recover" if you have restored a snapshot: see "Upgrade" in docs/operations.md`, ""},
		{`now: start its programs`, "now"},
		{`Stop the programs of that release first`, "Restart the server with this release first"},
		{`these data services run another release: install this one there, or stop them: .*`, restart},
		{`stop these programs of another release: .*`, restart},
		{`, such as \S+: install this one there`, ": " + restart},
		{`install one release on all machines`, restart},

		// The data services are six directories on one disk, and their addresses are sockets.
		{`^data services that may fail: (\S+)`, "damaged shards that each object survives: $1; all are on one disk"},
		{`^(\S+ of \S+) data services are up`, "$1 directories in disks/ work"},
		{`^data services with space:`, "directories with space:"},
		{`^data services compared: \S+`, "one machine"},
		{`^a PUT needs \S+ data services with space, and finds \S+`, "the disk has no space for a PUT"},
		{`^data services have used most of their usable space: .*`, shortDisk},
		{`^Elasticsearch nodes have used most of their usable space: .*`, shortDisk},
		{`^127\.0\.0\.1:([1-6]) (is down|is full|cannot read|keeps restarting|has not)`, "disks/$1 $2"},
		{`^API service \S+ (is not ready|keeps answering|has just failed)`, "the API service $1"},
		{`write of API service \S+ has failed`, "write has failed"},
		{`, but is not dead: see "[^"]*" in docs/operations.md`, ": check its permissions, and the kernel's log"},
		{`^empty disks need STORE_ID to join: .*`, "an empty directory in disks/ has not joined the store"},
		{`^empty disks are waiting: .*`, "an empty directory in disks/ has not joined the store"},
		{` A disk that has left the store may have more\.`, ""},
		{`remove a version or erase a disk,`, "remove a version,"},

		// The help.
		{`^Operates a store\. Set .*`, `Operates the store that "gostore server" has in a directory. ` +
			"While the server is stopped,\nonly account, certificate, recover and settings work."},
		{`; needs ACCOUNTS_KEY$`, ""},
		{`with the first key in ACCOUNTS_KEY$`, "with the store's key"},
		{`if ACCOUNTS_KEY cannot open them$`, "if the store's key cannot open them"},
		{`cert\.pem and key\.pem for this machine's servers$`,
			"cert.pem and key.pem for HTTPS, from the store's own CA"},
		{`certificate /etc/gostore /etc/rabbitmq /etc/elasticsearch$`, "certificate --name s3.example.com tls"},
		{`a file like store\.env`, "a file like server.env"},
		{`^(  eval ".*)/store\.env`, "$1/server.env"},
	}
}

// adviser rewords messages for one store. It is safe for concurrent use.
type adviser struct {
	command string // how the operator's commands begin
	rules   []rule
	mention *regexp.Regexp
}

type rule struct {
	advice      *regexp.Regexp
	replacement string
}

// adviserFor returns the adviser of the store in a directory, which need not exist.
func adviserFor(path string) *adviser {
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	return newAdviser("gostore admin " + printableWord(path))
}

// printableWord is like shellWord, but the result survives a table, a line of an error, and JSON. Those
// would change a tab, a line break, and bytes that are not UTF-8.
func printableWord(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl) {
		return shellWord(text)
	}

	var escaped strings.Builder
	for _, b := range []byte(text) {
		if b < ' ' || b > '~' || b == '\'' || b == '\\' {
			fmt.Fprintf(&escaped, `\%03o`, b)
		} else {
			escaped.WriteByte(b)
		}
	}
	return "$'" + escaped.String() + "'"
}

func newAdviser(command string) *adviser {
	a := &adviser{command: command, mention: regexp.MustCompile(mention)}
	for _, pair := range rewordings() {
		a.rules = append(a.rules, rule{advice: regexp.MustCompile(pair[0]), replacement: pair[1]})
	}
	return a
}

// reword returns a message with advice that fits this store. Names in quotation marks stay as they are.
func (a *adviser) reword(text string) string {
	for _, r := range a.rules {
		text = a.replace(text, r.advice, func(match string) string {
			return r.advice.ReplaceAllString(match, r.replacement)
		})
	}

	return a.replace(text, a.mention, func(match string) string {
		return strings.Replace(match, "gostore-admin", a.command, 1)
	})
}

// rewordError is like reword. nil stays nil.
func (a *adviser) rewordError(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(a.reword(err.Error()))
}

// replace replaces the matches of a pattern, except those that begin inside a name.
func (a *adviser) replace(text string, pattern *regexp.Regexp, change func(match string) string) string {
	for _, match := range slices.Backward(pattern.FindAllStringIndex(text, -1)) {
		start, end := match[0], match[1]
		if !a.isInName(text, start) {
			text = text[:start] + change(text[start:end]) + text[end:]
		}
	}
	return text
}

// isInName reports whether a position is after the first byte of a name, and before its end.
func (a *adviser) isInName(text string, position int) bool {
	next := 0
	for next < position {
		next += max(len(a.nameAtStart(text[next:])), 1)
	}
	return next > position
}

// nameAtStart returns a string in Go's quotation marks, or the command with its directory, or "".
func (a *adviser) nameAtStart(text string) string {
	if strings.HasPrefix(text, a.command) {
		return a.command
	}
	if !strings.HasPrefix(text, `"`) {
		return ""
	}

	quoted, _ := strconv.QuotedPrefix(text) // "" if it does not end
	return quoted
}
