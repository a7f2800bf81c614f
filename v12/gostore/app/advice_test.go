package app

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"log/slog"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const lostIndex = `the metadata is missing: run "gostore-admin recover", but check ES_SERVER and ES_INDEX first: ` +
	`see "The metadata is lost" in docs/operations.md`

// TestAdviceFitsSource fails if a part gets a message that names gostore-admin and is not reworded, or if a
// message changes so that its rule no longer applies.
func TestAdviceFitsSource(t *testing.T) {
	a := adviserFor("/store")
	messages := messagesOfParts(t)

	for _, r := range a.rules {
		assert.True(t, slices.ContainsFunc(messages, r.advice.MatchString), "no message has %q", r.advice)
	}

	// These are not for the operator of this store, or are no advice.
	others := []string{
		"with gostore-admin account set", "or gostore-admin usage", "to run gostore-admin status", // for clients
		"a key from gostore-admin",
		"is neither a data service nor a domain", "repairs and moves are under way", // of ok-to-stop
		`"gostore-admin status" names it`, "Bring back their disks",
		"Written by gostore-admin", "records of gostore-admin",
	}
	for _, message := range messages {
		isExample := strings.HasPrefix(message, "  ") // see TestHelpFitsStore
		isOther := slices.ContainsFunc(others, func(text string) bool { return strings.Contains(message, text) })
		if !isExample && !isOther && message != "gostore-admin" {
			assert.NotContains(t, a.reword(message), "gostore-admin")
		}
	}
}

// messagesOfParts returns the strings in the source of the other programs. A sum of literals is one string, and a
// format's %s is an address.
func messagesOfParts(t *testing.T) []string {
	var messages []string
	collect := func(node ast.Node) bool {
		text, isString := stringIn(node)
		if isString {
			messages = append(messages, strings.ReplaceAll(text, "%s", innerAddress(1)))
		}
		return !isString
	}

	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == "gostore" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}

		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err == nil {
			ast.Inspect(file, collect)
		}
		return err
	})
	require.NoError(t, err)

	// Package space puts these together.
	const short = " have used most of their usable space: "
	require.True(t, slices.ContainsFunc(messages, func(text string) bool { return strings.Contains(text, short) }))
	return append(messages, "data services"+short, "Elasticsearch nodes"+short)
}

func stringIn(node ast.Node) (text string, isString bool) {
	switch node := node.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(node.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		left, isLeft := stringIn(node.X)
		right, isRight := stringIn(node.Y)
		return left + right, isLeft && isRight
	}
	return "", false
}

// TestAdviceLeavesNames checks that a key or a directory may look like advice.
func TestAdviceLeavesNames(t *testing.T) {
	const advice = `: "gostore-admin usage" lists the buckets`

	for _, name := range []string{
		"gostore-admin usage", advice, lostIndex, "on another machine, or run the command on another machine",
		`"`, `\`, "$1", "\xff",
	} {
		a := adviserFor("/" + name)
		before := fmt.Sprintf("usage: %s: there is no bucket %q", a.command, name)

		require.Equal(t, before+`: "`+a.command+` usage" lists the buckets`, a.reword(before+advice))
	}
}

// TestCommandSurvivesShell checks that a printed command names the same directory when it is pasted.
func TestCommandSurvivesShell(t *testing.T) {
	for _, path := range []string{"/plain", `/it's "a" $HOME`, "/照片 *", "/tab\t1'\\", "/line\n", "/\xff"} {
		word := strings.TrimPrefix(adviserFor(path).command, "gostore admin ")
		require.NotRegexp(t, "[\t\n\ufffd]", word)

		out, err := exec.CommandContext(t.Context(), "bash", "-c", "printf %s "+word).Output()
		require.NoError(t, err)
		require.Equal(t, path, string(out))
	}
}

// TestLogHasAdvice checks that the log rewords the cause of a warning, but not the name of an object.
func TestLogHasAdvice(t *testing.T) {
	const name = "x, or run the command on another machine"
	var out strings.Builder
	l := &logger{out: &out, adviser: adviserFor("/store")}
	log := slog.New(l.handler("api", slog.LevelInfo)).With("request_id", 1)

	log.Warn("request", "name", name, "error", errors.New(lostIndex))
	log.Info("waiting", "for", lostIndex)

	require.Equal(t, 2, strings.Count(out.String(), `run \"gostore admin /store recover\": see`), out.String())
	require.Contains(t, out.String(), `part=api request_id=1 name="`+name+`"`)
	require.NotContains(t, out.String(), "ES_SERVER")
}
