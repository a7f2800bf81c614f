package main

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/locale"
)

// TestWrongSolutions makes each mistake that a lab lists, and expects its tests to fail and to say
// why. If a wrong solution passes, a test is missing.
func TestWrongSolutions(t *testing.T) {
	t.Setenv("GOFLAGS", "-trimpath") // so that the copies share compiled packages
	eachCourse(t, func(t *testing.T, chapter string, c course) {
		ci.Only(t)
		t.Parallel()

		for _, l := range c.Labs {
			t.Run(l.Title.En, func(t *testing.T) {
				u, mine := startCopy(t, chapter)
				for _, other := range mine.Labs {
					require.NoError(t, mine.solve(other))
				}

				for _, m := range l.Wrong {
					t.Run(m.Name, func(t *testing.T) { requireRejected(t, u, mine, l, m) })
				}
			})
		}
	})
}

func requireRejected(t *testing.T, u *user, mine *workCopy, l lab, m mistake) {
	defer func() { require.NoError(t, mine.solve(l)) }()
	makeMistake(t, mine, l, m)

	passed, out, err := u.runLab(t.Context(), mine, l)
	require.NoError(t, err)
	require.False(t, passed, "the tests accept this wrong solution")

	explained := u.explain(mine, l, out)
	sentence, _, _ := strings.Cut(explained, "\n")
	t.Log(sentence)
	require.NotRegexp(t, `^ +(this test fails|the request gets|the code does not compile|the test did not end|panic)`, sentence,
		"the check that fails needs a message that says what is wrong:\n%s", explained)
}

// makeMistake changes the solved functions of a lab.
func makeMistake(t *testing.T, mine *workCopy, l lab, m mistake) {
	files, err := l.files(mine.dir)
	require.NoError(t, err)
	require.Zero(t, len(m.Replace)%2, "%s: replace has pairs", m.Name)

	found := map[string]int{}
	for file, names := range files {
		right, err := os.ReadFile(filepath.Join(mine.dir, file))
		require.NoError(t, err)
		s, err := parseSource(right)
		require.NoError(t, err)

		for _, name := range names {
			f := s.function(name)
			code := strings.ReplaceAll(s.code(name), "\n\n", "\n") // a new blank line must not break a replacement

			for pair := range slices.Chunk(m.Replace, 2) {
				found[pair[0]] += strings.Count(code, pair[0])
			}
			s.replace(f.Pos(), f.End(), strings.NewReplacer(m.Replace...).Replace(code))
		}

		wrong, err := adjustImports(s.changed(), right)
		require.NoError(t, err, m.Name)
		require.NoError(t, os.WriteFile(filepath.Join(mine.dir, file), wrong, 0o644))
	}

	for old, n := range found {
		assert.Equal(t, 1, n, "%s: %q must occur once in the functions of the lab", m.Name, old)
	}
}

// origin returns the directory of go-store from which a directory of the copy comes.
func origin(chapter string, c course, dir string) string {
	if dir == c.Common {
		return "common/" + dir
	}
	return path.Join(moduleOf(chapter), dir)
}

// functionsOf returns the functions of a lab as lessons name them:
// the file from the root of go-store, and the name.
func functionsOf(t *testing.T, chapter string, c course, l lab) (functions [][2]string) {
	for dir, names := range l.Write {
		for _, name := range names {
			file, err := fileOf(repository, origin(chapter, c, dir), name)
			require.NoError(t, err)
			functions = append(functions, [2]string{file, name})
		}
	}
	return functions
}

// checkTestComments checks that each test of a lab exists and has a comment.
func checkTestComments(t *testing.T, chapter string, c course, l lab) {
	for dir, tests := range l.Test {
		for _, test := range tests {
			comment := testComment(repository, filepath.Join(repository, origin(chapter, c, dir)), test)
			assert.NotEmpty(t, comment, "%s needs a comment: readers see it if a check without a message fails", test)
		}
	}
}

// TestLessonsKeepAnswers checks that a lesson shows at most two thirds of a function that a lab
// asks for. TestTwins checks that the Chinese lessons show the same.
func TestLessonsKeepAnswers(t *testing.T) {
	files, err := filepath.Glob(filepath.Join(repository, "docs/lessons/*.md"))
	require.NoError(t, err)
	require.NotEmpty(t, files)

	shown := map[[2]string]int{} // lines, by file and name
	for _, file := range files {
		lesson, err := os.ReadFile(file)
		require.NoError(t, err)
		quote := regexp.MustCompile("(?ms)^```go (\\S+) (?:in )?(\\S+)$(.*?)^```")
		for _, found := range quote.FindAllStringSubmatch(string(lesson), -1) {
			shown[[2]string{found[1], found[2]}] += statements(found[3])
		}
	}
	require.NotEmpty(t, shown)

	eachCourse(t, func(t *testing.T, chapter string, c course) {
		for _, l := range c.Labs {
			for _, function := range functionsOf(t, chapter, c, l) {
				content, err := os.ReadFile(filepath.Join(repository, function[0]))
				require.NoError(t, err)
				s, err := parseSource(content)
				require.NoError(t, err)
				assert.LessOrEqual(t, shown[function], statements(s.code(function[1]))*2/3,
					"a lesson shows too much of %s, the answer to a lab", function[1])
			}
		}
	})
}

// statements counts the indented lines of code that are more than a closing brace.
func statements(code string) int {
	return len(regexp.MustCompile(`(?m)^\t+[^\t\n/}]`).FindAllString(code, -1))
}

// TestLabsAreComplete checks what can be checked without running a lab: it has all its texts,
// and its wrong solutions still fit the code.
func TestLabsAreComplete(t *testing.T) {
	eachCourse(t, func(t *testing.T, chapter string, c course) {
		ci.Only(t)
		u, mine := startCopy(t, chapter)
		require.NoDirExists(t, filepath.Join(mine.dir, "tests"))

		for i, l := range c.Labs {
			t.Run(l.Title.En, func(t *testing.T) {
				requireTexts(t, l)
				checkTestComments(t, chapter, c, l)

				var out bytes.Buffer
				u.out = &out
				require.NoError(t, u.read(mine, i))
				assert.NotContains(t, out.String(), `panic("lab `, "a function to read is not written yet")

				for _, m := range l.Wrong {
					require.NoError(t, mine.solve(l))
					makeMistake(t, mine, l, m)
				}
				require.NoError(t, mine.solve(l))
			})
		}
	})
}

func requireTexts(t *testing.T, l lab) {
	assert.Positive(t, l.Minutes)
	assert.GreaterOrEqual(t, len(l.Task), 2, "the task must say what to write, and state the rules that are tested")
	assert.NotEmpty(t, l.Hints)
	assert.NotEmpty(t, l.Read)
	assert.GreaterOrEqual(t, len(l.Wrong), 2, "wrong solutions")

	numFunctions := 0
	for _, names := range l.Write {
		numFunctions += len(names)
	}
	assert.LessOrEqual(t, numFunctions, 4, "docs/README.md says that a lab has one to four functions")

	texts := slices.Concat([]locale.Text{l.Title}, l.Task, l.Hints)
	for _, r := range l.Read {
		texts = append(texts, r.Why)
	}
	for _, text := range texts {
		assert.True(t, text.En != "" && text.Zh != "", "a language is missing: %v", text)
	}
}
