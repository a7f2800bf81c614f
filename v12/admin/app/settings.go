package app

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gostore/chapter12/admin/envfile"
)

// settingsCommand returns the command settings. The package's scripts get their variables from it.
func (a *admin) settingsCommand() *cobra.Command {
	run := func(_ *cobra.Command, args []string) error { return a.printSettings(args[0]) }

	cmd := newCommand("settings FILE", "Print what systemd reads from a file like store.env, for a shell", oneArg, run)
	cmd.ValidArgsFunction = nil // complete file names
	cmd.Example = `  eval "$(gostore-admin settings /etc/gostore/store.env)"`
	return cmd
}

func (a *admin) printSettings(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}

	file, err := envfile.Parse(string(text))
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for _, warning := range file.Warnings {
		_, _ = fmt.Fprintf(a.stderr, "warning: %s: %s\n", path, warning) // there is no other place to report a failure
	}

	if a.asJSON {
		return a.print(file.Settings)
	}

	// a.print would replace the tabs in a value.
	for _, name := range slices.Sorted(maps.Keys(file.Settings)) {
		if _, err := fmt.Fprintf(a.stdout, "export %s=%s\n", name, shellQuoted(file.Settings[name])); err != nil {
			return err
		}
	}
	return nil
}

// shellQuoted returns text as one word of sh, in which no character has a meaning.
func shellQuoted(text string) string {
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
