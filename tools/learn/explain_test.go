package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
)

// TestWrongCode checks what a reader is told about a wrong result, a panic,
// and code that does not compile.
func TestWrongCode(t *testing.T) {
	ci.Only(t)              // it runs the go command many times
	t.Setenv("GOFLAGS", "") // as for a reader: with -trimpath a stack has no directories

	var out bytes.Buffer
	u := &user{root: smallRepository(t), language: "en", out: &out}
	u.mine = filepath.Join(u.root, "mine")
	require.NoError(t, u.begin(t.Context(), "v1"))
	mine, err := u.open("v1")
	require.NoError(t, err)

	for _, test := range []struct{ code, sentence, place string }{
		{"return 2", "it is not 1", "some_test.go:7"},
		{`panic("three")`, "panic: three", "numbers.go:3"},
		{"return x", "the code does not compile: undefined: x", "numbers.go:3"},
		{
			"return rand.Int()",
			`the code does not compile: undefined: rand: if you mean the package, import "math/rand/v2"`,
			"numbers.go:3",
		},
	} {
		code := "package numbers\n\nfunc One() int { " + test.code + " }\nfunc Two() int { return 2 }\n"
		require.NoError(t, os.WriteFile(filepath.Join(mine.dir, "numbers/numbers.go"), []byte(code), 0o644))

		require.ErrorIs(t, u.test(t.Context(), mine), errRed)
		require.Equal(t, "    "+test.sentence+"\n    TestOne, mine/v1/numbers/"+test.place+"\n"+
			"    Only this test: cd mine/v1 && go test ./numbers -run TestOne -v\n", mine.Output)
	}
}

const racyNumbers = `package numbers

func One() int {
	n, done := 0, make(chan bool)
	go func() { n = 1; close(done) }()
	n = 1
	<-done
	return n
}

func Two() int { return 2 }
`

// TestDataRace checks that code with the right result and a data race is red, and that the reader
// is told both lines. Without the race detector it is green,
// and the reader is told what was not checked.
func TestDataRace(t *testing.T) {
	ci.Only(t) // it runs the go command many times
	t.Setenv("GOFLAGS", "-trimpath")

	var out bytes.Buffer
	u := &user{root: smallRepository(t), language: "en", out: &out}
	u.mine = filepath.Join(u.root, "mine")
	require.NoError(t, u.start(t.Context(), "v1"))
	mine, err := u.open("v1")
	require.NoError(t, err)

	require.NoError(t, os.WriteFile(filepath.Join(mine.dir, "numbers/numbers.go"), []byte(racyNumbers), 0o644))
	if !u.detectsRaces(t.Context(), mine) {
		ci.Missing(t, "the race detector does not work here")
	}

	require.ErrorIs(t, u.test(t.Context(), mine), errRed)
	require.Regexp(t, `^    data race: .* at mine/v1/numbers/numbers.go:[56] and at mine/v1/numbers/numbers.go:[56],.*\n`+
		`    TestOne\n.* -run TestOne -v -race\n$`, mine.Output)
	require.Equal(t, 1, strings.Count(out.String(), "The first time"))

	t.Run("without the detector", func(t *testing.T) {
		t.Setenv("GOARCH", "386")
		u.race = nil
		require.False(t, u.detectsRaces(t.Context(), mine))
	})
	require.NoError(t, u.test(t.Context(), mine))
	require.Equal(t, 1, strings.Count(out.String(), "Data races are not checked"))
}

// logOfPanic is the shortened output of a test whose API service has panicked.
// The test itself only sees EOF.
const logOfPanic = `=== RUN   TestChapter
=== RUN   TestChapter/shared
    store.go:183: stack: embedded
=== RUN   TestChapter/shared/SixShards
    Promise of chapter 5: Six shards on six data services take one and a half times the space.
    redundancy.go:18: 
        	Error Trace:	/store/tests/suite/client.go:108
        	            				/store/tests/suite/redundancy.go:18
        	Error:      	EOF
        	Test:       	TestChapter/shared/SixShards
    The log of apiservice-1 reports a bug:
    http: panic serving 127.0.0.1: nil
    goroutine 9:
    	/go/panic.go:8 +0x1
    	/store/mine/v5/rs/stripe.go:31
    	/store/mine/v5/apiservice/main.go:60 +0x1"
    The logs are in /tmp/gostore-failure-1.log
--- FAIL: TestChapter (4.62s)
    --- FAIL: TestChapter/shared (2.55s)
        --- FAIL: TestChapter/shared/SixShards (0.03s)
`

func TestPanicOfAService(t *testing.T) {
	mine := &workCopy{dir: "/store/mine/v5", chapter: "v5"}
	l := lab{Test: map[string][]string{".": {"TestChapter/shared/WrongBody", "TestChapter/shared/SixShards"}}}
	alone := "    Only this test: cd mine/v5 && go test . -run TestChapter/shared/SixShards -v\n"
	u := &user{root: "/store", language: "en"}

	require.Equal(t, "    panic: nil\n    TestChapter/shared/SixShards, mine/v5/rs/stripe.go:31\n"+
		"            \tError:      \tEOF\n"+alone, u.explain(mine, l, logOfPanic))

	withoutPanic := strings.Replace(logOfPanic, "panic serving", "served", 1)
	require.Contains(t, u.explain(mine, l, withoutPanic), "SixShards, tests/suite/redundancy.go:18\n")

	trimmed := strings.ReplaceAll(withoutPanic, "/store/tests/", "gostore/tests/")
	require.Contains(t, u.explain(mine, l, trimmed), "SixShards, tests/suite/redundancy.go:18\n")
}

// TestPanicAfterFailure checks that a later panic hides the first failure only if it may be its
// cause.
func TestPanicAfterFailure(t *testing.T) {
	u := &user{root: "/store", language: "en"}
	mine := &workCopy{dir: "/store/mine/v5", chapter: "v5"}
	l := lab{Test: map[string][]string{".": {"TestSecond", "TestFirst"}}}

	const failure = "=== RUN   TestFirst\n  \tError Trace:\ta_test.go:7\n  \tMessages:   \tshard 3 is missing\n"
	const end = "--- FAIL: TestFirst (0.00s)\n"
	const second = "=== RUN   TestSecond\n--- FAIL: TestSecond (0.00s)\n"
	const service = "    The log of apiservice-1 reports a bug:\n    "
	const crash = "panic: nil\n\ngoroutine 9:\n"

	require.Regexp(t, "^ +shard 3 is missing\n +TestFirst", u.explain(mine, l, failure+end+crash))
	require.Regexp(t, "^ +shard 3 is missing\n +TestFirst", u.explain(mine, l, failure+end+second+crash))
	require.Regexp(t, "^ +panic: nil\n +TestFirst", u.explain(mine, l, failure+service+crash+end))
}

// TestSentence checks what a reader is told first: the message of the check,
// or else what the test is about.
func TestSentence(t *testing.T) {
	u := &user{root: rootOfRepository(t), language: "en"}
	mine := &workCopy{dir: filepath.Join(u.root, "v5"), chapter: "v5"}
	l := lab{Test: map[string][]string{".": {"TestChapter/shared/SixShards"}}}

	const comment = "this test fails: sixShards checks that a PUT leaves one shard on each data service"
	for said, want := range map[string]string{
		"EOF\n        \tMessages:   \tshard 3 is missing":               "shard 3 is missing\n",
		"Received unexpected error:\n   \t  \tPUT photo: 503 try again": "PUT photo: 503 try again\n",
		"EOF\n        \tMessages:   \tshard 3":                          comment,
		"Not equal:":                                                    comment,
	} {
		output := strings.NewReplacer("panic serving", "served", "EOF", said).Replace(logOfPanic)
		got := u.explain(mine, l, output)
		require.True(t, strings.HasPrefix(got, "    "+want), got)
	}
}
