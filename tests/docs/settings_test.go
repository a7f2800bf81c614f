package docs

import (
	"context"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gostore/tools/ci"
	"gostore/tools/cluster"
)

// These tests read only the English page. TestTwins compares the Chinese one with it.
const settingsPage = "docs/settings.md"

// setting is a row of a table on that page.
type setting struct {
	ifUnset string   // the text in the column "default"
	readers []string // such as "API" and "admin"
}

// TestSettingsInSource fails if the code reads a variable that the page does not have, or the other way round.
// gostore-admin reads its settings only when a command needs them, so its help cannot list them.
func TestSettingsInSource(t *testing.T) {
	settings, _ := settingsOnPage(t)

	inPrograms := slices.DeleteFunc(slices.Collect(maps.Keys(settings)), func(name string) bool {
		return slices.Contains(settings[name].readers, "units")
	})
	inSource := variablesIn(t, "v12", "common/service")
	inSource["STORE_ROOT_MUST_EXIST"] = "" // Env.Directory puts that name together
	assert.ElementsMatch(t, inPrograms, slices.Collect(maps.Keys(inSource)), "A is the page, and B the code")

	ofAdmin := variablesIn(t, "v12/admin", "v12/trust", "v12/lock")
	ofAdmin["S3_ROOT_KEY"], ofAdmin["S3_ACCOUNTS"] = "", "" // in accounts.CommandConfig
	assert.ElementsMatch(t, readBy(settings, "admin"), slices.Collect(maps.Keys(ofAdmin)),
		"A is the page, and B the code of gostore-admin")

	for name, fallback := range ofAdmin {
		if fallback != "" {
			assert.Equal(t, "`"+fallback+"`", settings[name].ifUnset, "the default of %s in gostore-admin", name)
		}
	}
}

// TestSettingsOfUnits fails if the page does not say what the package's units set.
func TestSettingsOfUnits(t *testing.T) {
	units, err := fs.Glob(os.DirFS(repository), "deploy/*.service")
	require.NoError(t, err)

	inUnits := map[string][]string{}
	for _, unit := range units {
		name := strings.TrimSuffix(filepath.Base(unit), ".service")
		for line := range strings.Lines(read(t, unit)) {
			if assignments, ok := strings.CutPrefix(line, "Environment="); ok {
				inUnits[name] = append(inUnits[name], strings.Fields(assignments)...)
			}
		}
	}

	onPage := map[string][]string{}
	table := sectionOfSettings(t, "Where settings go").Tables[1]
	for _, row := range table.Rows[1:] {
		onPage[row[0][0]] = row[1]
	}
	assert.Equal(t, inUnits, onPage)

	settings, _ := settingsOnPage(t)
	all := slices.Concat(slices.Collect(maps.Values(inUnits))...)
	for _, assignment := range all {
		name, _, _ := strings.Cut(assignment, "=")
		assert.Contains(t, slices.Collect(maps.Keys(settings)), name)
	}
	for _, name := range readBy(settings, "units") {
		assert.Contains(t, all, name+"="+strings.Trim(settings[name].ifUnset, "`"))
	}
}

// TestSettingsOfPrograms fails if the programs have other settings or defaults than the page says.
func TestSettingsOfPrograms(t *testing.T) {
	ci.Only(t)
	watch(t, "v12", "common")

	root, err := filepath.EvalSymlinks(repository)
	require.NoError(t, err)
	chapter, err := filepath.Abs(filepath.Join(root, "v12"))
	require.NoError(t, err)
	programs := t.TempDir()
	require.NoError(t, cluster.Build(t.Context(), chapter, programs))

	services := map[string]string{"API": "apiservice", "data": "dataservice", "maintenance": "maintenance"}
	for reader, program := range services {
		t.Run(program, func(t *testing.T) { compareService(t, reader, filepath.Join(programs, program)) })
	}

	server := filepath.Join(programs, "gostore")
	t.Run("server's defaults", func(t *testing.T) { compareServer(t, server) })
	t.Run("server's refusals", func(t *testing.T) { compareRefusals(t, server) })
}

// compareService compares the page with the -help of a service, which lists whatever the service reads.
func compareService(t *testing.T, reader, program string) {
	settings, _ := settingsOnPage(t)
	entry := regexp.MustCompile(`(?m)^  ([A-Z]\w+) \((.*)\)\n(.*)`)

	var names []string
	for _, match := range entry.FindAllStringSubmatch(helpOf(t, program, "-help"), -1) {
		name, ifUnset, usage := match[1], match[2], match[3]
		names = append(names, name)

		onPage := settings[name].ifUnset
		assert.Equal(t, ifUnset, asInHelp(onPage), "the default of %s", name)
		if ifUnset == "optional" {
			assert.Subset(t, numbersIn(usage), numbersIn(onPage), "the default of %s", name)
		}
	}
	assert.ElementsMatch(t, readBy(settings, reader), names, "A is the page, and B the program")
}

// asInHelp returns how -help shows a default of the page. It calls one that needs words "optional".
func asInHelp(ifUnset string) string {
	switch {
	case ifUnset == "required":
		return ifUnset
	case strings.HasPrefix(ifUnset, "`"):
		return "default " + strings.Trim(ifUnset, "`")
	}
	return "optional"
}

// compareServer compares the page with the help of gostore server. That has each default in words, after a
// semicolon, so only their numbers and code spans can be compared.
func compareServer(t *testing.T, program string) {
	settings, differences := settingsOnPage(t)
	maps.Copy(settings, differences)
	entry := regexp.MustCompile(`(?m)^  ([A-Z][A-Z0-9_, ]+?)  [^;\n]*(.*)`)
	span := regexp.MustCompile("`(.*?)`")

	var names []string
	for _, match := range entry.FindAllStringSubmatch(helpOf(t, program, "server", "-help"), -1) {
		for name := range strings.SplitSeq(match[1], ", ") {
			names = append(names, name)

			inHelp, onPage := match[2], settings[name].ifUnset
			assert.NotEmpty(t, onPage, "the page has no %s", name)
			assert.Equal(t, numbersIn(inHelp), numbersIn(onPage), "the default of %s", name)
			for _, value := range span.FindAllStringSubmatch(onPage, -1) {
				assert.Contains(t, inHelp, value[1], "the default of %s", name)
			}
		}
	}
	assert.Subset(t, names, slices.Collect(maps.Keys(differences)), "the help must have each default that differs")
}

// compareRefusals starts gostore server with all settings, and compares those that it refuses with the page.
func compareRefusals(t *testing.T, program string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	cmd := exec.CommandContext(ctx, program, "server", t.TempDir())
	settings, _ := settingsOnPage(t)
	for name := range settings {
		cmd.Env = append(cmd.Env, name+"=1GiB") // Go itself aborts unless GOMEMLIMIT is a size
	}
	out, err := cmd.CombinedOutput()
	require.Error(t, err, "%s", out)

	var refused []string
	refusal := regexp.MustCompile(`(\w+) is for a store of several programs`)
	for _, match := range refusal.FindAllStringSubmatch(string(out), -1) {
		refused = append(refused, match[1])
	}
	assert.ElementsMatch(t, sectionOfSettings(t, "Settings that it refuses").Spans, refused, "%s", out)
}

func helpOf(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), program, args...).Output()
	require.NoError(t, err)
	return string(out)
}

func numbersIn(text string) []string {
	return regexp.MustCompile(`\b\d+`).FindAllString(text, -1)
}

// settingsOnPage returns all settings by name, and those that differ for gostore server.
func settingsOnPage(t *testing.T) (all, differences map[string]setting) {
	t.Helper()
	general, ofServer, found := strings.Cut(read(t, settingsPage), "\n## gostore server\n")
	require.True(t, found)

	return settingsIn(t, general), settingsIn(t, ofServer)
}

// settingsIn returns the rows that begin with a setting. Their readers are valid only if the table has that column.
func settingsIn(t *testing.T, text string) map[string]setting {
	t.Helper()
	row := regexp.MustCompile("(?m)^\\| `([A-Z][A-Z0-9_]+)` \\| (.*?) \\| (.*?) \\|")

	settings := map[string]setting{}
	for _, match := range row.FindAllStringSubmatch(text, -1) {
		name := match[1]
		require.Empty(t, settings[name], "the page has %s twice", name)

		readers := strings.ReplaceAll(match[3], "services", "API, data, maintenance")
		settings[name] = setting{ifUnset: match[2], readers: strings.Split(readers, ", ")}
	}
	require.NotEmpty(t, settings)
	return settings
}

// readBy returns the names of the settings that have a reader.
func readBy(settings map[string]setting, reader string) []string {
	var names []string
	for name, s := range settings {
		if slices.Contains(s.readers, reader) {
			names = append(names, name)
		}
	}
	return names
}

func sectionOfSettings(t *testing.T, heading string) *Section {
	t.Helper()
	sections := page(t, settingsPage).Sections
	i := slices.IndexFunc(sections, func(s *Section) bool { return s.Heading == heading })
	require.NotEqual(t, -1, i, "%s has no heading %q", settingsPage, heading)
	return sections[i]
}

// variablesIn returns the environment variables that the code below some directories reads. Each has the default
// that it gets from Env.OrElse, or "".
func variablesIn(t *testing.T, dirs ...string) map[string]string {
	t.Helper()
	call := regexp.MustCompile(`(?:[gG]etenv\(|\b(?:e|env)\.(\w+)\(|\(env, )"([A-Z][A-Z0-9_]+)"(?:, "([^"]*)")?`)

	variables := map[string]string{}
	for _, file := range sourcesBelow(t, dirs...) {
		for _, match := range call.FindAllStringSubmatch(read(t, file), -1) {
			method, name, nextArgument := match[1], match[2], match[3]

			fallback := variables[name] // from another call
			if method == "OrElse" {
				fallback = nextArgument
			}
			variables[name] = fallback
		}
	}

	for _, name := range []string{"SUDO_USER", "LOGNAME", "USER"} { // they only say who has run a command
		delete(variables, name)
	}
	return variables
}

// sourcesBelow returns the Go files below some directories, except for tests.
func sourcesBelow(t *testing.T, dirs ...string) []string {
	t.Helper()

	var files []string
	collect := func(file string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(file, ".go") && !strings.HasSuffix(file, "_test.go") {
			files = append(files, file)
		}
		return err
	}

	for _, dir := range dirs {
		require.NoError(t, fs.WalkDir(os.DirFS(repository), dir, collect))
	}
	return files
}
