// Command admin shows the state of a store, controls its maintenance, edits its accounts and recovers its metadata.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"gostore/chapter12/es"
	"gostore/common/metrics"
	"gostore/common/service"
)

const timeout = 10 * time.Second // for anything that should be quick

var errNo = errors.New("the answer is no") // and has been printed

// admin is what all commands share.
type admin struct {
	env              *service.Env
	certs            service.TLS
	log              *slog.Logger
	stdout, stderr   io.Writer
	json, hasPrinted bool
	hasStarted       bool   // the arguments are valid
	maintenance      string // its address
	everySecond      rate.Sometimes
}

func main() {
	env := service.NewEnv(os.Getenv)
	a := &admin{
		env:         env,
		certs:       env.TLS(), // commands that need them check env.Err
		log:         slog.New(slog.NewTextHandler(os.Stderr, nil)),
		stdout:      os.Stdout,
		stderr:      os.Stderr,
		everySecond: rate.Sometimes{Interval: time.Second},
	}
	root := a.root()
	root.SetArgs(withTwoDashes(os.Args[1:]))

	err := root.ExecuteContext(service.UntilSignal())
	if err == nil {
		return
	}
	if errors.Is(err, errNo) {
		os.Exit(1)
	}

	if a.json && !a.hasPrinted {
		_ = a.print(map[string]string{"error": err.Error()}) // standard error gets it too
	}
	if !a.hasStarted {
		service.Exit(2, err)
	}
	service.Exit(1, err)
}

// withTwoDashes lets -help and -version work as they do for the services. Cobra would read them as one flag per letter.
func withTwoDashes(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		if arg == "-help" || arg == "-version" {
			args[i] = "-" + arg
		}
	}
	return args
}

// start runs before each command, once cobra has accepted the arguments.
func (a *admin) start(cmd *cobra.Command, _ []string) error {
	if err := cmd.ValidateFlagGroups(); err != nil { // cobra checks these only later
		return err
	}

	a.hasStarted = true
	return nil
}

func (a *admin) root() *cobra.Command {
	root := &cobra.Command{Use: "admin", Version: service.Version(), SilenceUsage: true, SilenceErrors: true,
		DisableSuggestions: true, // an error has one line
		Long:               "Operates a store. Set ES_SERVER, ES_INDEX, RABBITMQ_SERVER and TLS_* as for its services."}
	root.PersistentPreRunE = a.start
	root.PersistentFlags().BoolVar(&a.json, "json", false, "print the result as JSON")
	root.PersistentFlags().StringVar(&a.maintenance, "maintenance", os.Getenv("MAINTENANCE_ADDRESS"),
		"`HOST:PORT` of maintenance, instead of MAINTENANCE_ADDRESS")
	root.AddCommand(a.recoverCommand())
	pause := command("pause [--for DURATION]", "Stop repairs, moves, removals and scans for a while", 0, a.order)
	pause.Flags().Duration("for", time.Hour, "how long, at most 24h")
	root.AddCommand(pause, command("resume", "End a pause", 0, a.order), a.accountCommand(),
		command("scan", "Verify all shards now", 0, a.order),
		command("usage", "Count objects and bytes by bucket", 0, a.usage),
		command("status", "Show health, space and work in progress; exit with 1 unless healthy", 0,
			a.question("healthy", "NOT HEALTHY", (*report).status)),
		command("ok-to-stop NAME", "May this data service (HOST:PORT) or domain be rebooted now? Exit with 1 if not", 1,
			a.question("yes; ask again before you stop another one", "no", (*report).okToStop)),
		command("at-risk", "List the objects that are lost or least safe; exit with 1 unless all are safe", 0,
			a.question("no object is at risk", "objects may be at risk", (*report).atRisk)))

	// For an unknown shell, cobra would print the help and succeed. It checks arguments only if a command can run.
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		if cmd.Name() == "completion" {
			cmd.Run = cmd.HelpFunc()
		}
	}
	return root
}

type action = func(cmd *cobra.Command, args []string) error

func command(use, short string, args int, run action) *cobra.Command {
	check := func(cmd *cobra.Command, got []string) error {
		if len(got) != args {
			return errors.New("usage: " + cmd.UseLine())
		}
		return nil
	}
	return &cobra.Command{Use: use, Short: short, RunE: run, Args: check, ValidArgsFunction: cobra.NoFileCompletions}
}

// metadata returns a client of the store's index. It also returns the errors of all settings that were read before.
func (a *admin) metadata() (*es.Client, error) {
	cfg := es.Config{Admin: true}
	cfg.URL = a.env.Required("ES_SERVER", "URL or host:port of Elasticsearch")
	cfg.Index = a.env.OrElse("ES_INDEX", "metadata", "index with the metadata")
	cfg.TLS = a.certs.Servers
	if err := a.env.Err(); err != nil {
		return nil, err
	}

	return es.New(cfg, metrics.New(), a.log)
}

// print prints result if --json is set, and otherwise lines of text. Tabs in the text separate columns.
func (a *admin) print(result any, lines ...string) error {
	if a.hasPrinted = true; a.json {
		return json.NewEncoder(a.stdout).Encode(result)
	}
	table := tabwriter.NewWriter(a.stdout, 0, 0, 2, ' ', 0)
	for _, line := range lines {
		_, _ = fmt.Fprintln(table, line) // Flush fails too
	}
	return table.Flush()
}

// progress prints a line to standard error, unless it has printed one in the last second.
func (a *admin) progress(format string, args ...any) {
	a.everySecond.Do(func() { _, _ = fmt.Fprintf(a.stderr, format+"\n", args...) })
}
