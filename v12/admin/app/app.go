// Package app has the commands of gostore-admin.
package app

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/audit"
	"gostore/chapter12/trust"
	"gostore/common/metrics"
	"gostore/common/rabbitmq"
	"gostore/common/service"
)

// timeout limits anything that should be quick.
const timeout = 10 * time.Second

// errNo means that a command has printed "no" as its answer. Only the exit code is left to set.
var errNo = errors.New("the answer is no")

// admin is what all commands share.
type admin struct {
	env    *service.Env
	trust  *trust.Trust
	log    *slog.Logger
	stdout io.Writer
	stderr io.Writer
	single *Single // nil in a store of several programs

	// The global flags.
	asJSON             bool
	maintenanceAddress string

	record     audit.Record // of this command, for the log of maintenance
	isChanging bool         // the command may have changed the store, so its result is recorded

	hasStarted  bool           // the arguments are valid
	hasPrinted  bool           // the command has printed its result
	everySecond rate.Sometimes // limits the lines of progress
}

// Run runs the command in the arguments of sys, and returns its exit code.
func Run(ctx context.Context, sys service.System) int {
	return run(ctx, sys, nil)
}

func run(ctx context.Context, sys service.System, single *Single) int {
	if sys.Log == nil {
		sys.Log = slog.NewTextHandler(sys.Stderr, nil)
	}

	env := sys.NewEnv()
	a := &admin{
		env:         env,
		trust:       trust.Read(env), // commands that need it check env.Err
		log:         slog.New(sys.Log),
		stdout:      sys.Stdout,
		stderr:      sys.Stderr,
		single:      single,
		record:      newRecord(sys),
		everySecond: rate.Sometimes{Interval: time.Second},
	}

	root := a.root()
	root.SetArgs(withTwoDashes(sys.Args[1:]))
	root.SetIn(sys.Stdin)

	err := root.ExecuteContext(ctx)
	if err != nil && !errors.Is(err, errNo) && !errors.Is(err, a.unavailable()) {
		err = errors.New(a.reword(err.Error()))
	}

	a.endChange(ctx, err)
	if err == nil {
		return 0
	}
	if errors.Is(err, errNo) {
		return 1
	}

	if a.asJSON && !a.hasPrinted {
		_ = a.print(map[string]string{"error": err.Error()}) // standard error gets it too
	}
	sys.PrintError(err)
	if !a.hasStarted {
		return 2 // the exit code for invalid arguments
	}
	return 1
}

// CommandIn returns the name of the command in some arguments, such as "account" for "--json account
// set". It returns "" if they name none, have an invalid flag, or ask only for help.
func CommandIn(args []string) string {
	cmd, rest, err := (&admin{}).root().Find(withTwoDashes(args))
	if err != nil {
		return ""
	}

	cmd.InitDefaultHelpFlag()
	if cmd.ParseFlags(rest) != nil || cmd.Flag("help").Value.String() == "true" {
		return ""
	}
	return topName(cmd)
}

// topName returns the first word of a command, or "" for the root.
func topName(cmd *cobra.Command) string {
	if !cmd.HasParent() {
		return ""
	}

	for cmd.Parent().HasParent() {
		cmd = cmd.Parent()
	}
	return cmd.Name()
}

// withTwoDashes lets -help and -version work as they do for the services. Cobra would read them as
// one flag per letter.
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
	if a.maintenanceAddress != "" && !isHostAndPort(a.maintenanceAddress) {
		return errors.New("--maintenance needs HOST:PORT, such as localhost:12360, without http:// or a path")
	}

	a.hasStarted = true
	return a.checkAvailable(cmd)
}

// root returns the command admin, with its flags and all subcommands.
func (a *admin) root() *cobra.Command {
	root := &cobra.Command{
		Use:               programName,
		Annotations:       map[string]string{cobra.CommandDisplayNameAnnotation: a.command()},
		Long:              "Operates a store. Set ACCOUNTS_KEY, ES_*, RABBITMQ_* and TLS_* as for its services.",
		Version:           service.Version(),
		PersistentPreRunE: a.start,

		// Run prints an error itself, in one line.
		SilenceUsage:       true,
		SilenceErrors:      true,
		DisableSuggestions: true,
	}
	root.SetOut(a.stdout)
	root.SetErr(a.stderr)

	flags := root.PersistentFlags()
	flags.BoolVar(&a.asJSON, "json", false, "print the result as JSON")
	if a.single == nil {
		flags.StringVar(&a.maintenanceAddress, "maintenance", "",
			"ask the maintenance program at `HOST:PORT`, instead of the active one")
	}

	root.AddCommand(a.statusCommands()...)
	root.AddCommand(a.stopCommand())
	root.AddCommand(a.controlCommands()...)
	root.AddCommand(a.confirmCommands()...)
	root.AddCommand(a.usageCommand())
	root.AddCommand(a.quotaCommand())
	root.AddCommand(a.accountCommand())
	root.AddCommand(a.certificateCommand())
	root.AddCommand(a.settingsCommand())
	root.AddCommand(a.lockCommand())
	root.AddCommand(a.rewindCommand())
	root.AddCommand(a.repairCommand())
	root.AddCommand(a.recoverCommand())
	root.AddCommand(a.upgradeCommand())

	// For an unknown shell or topic, cobra would print the help and succeed.
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "completion":
			cmd.Run = cmd.HelpFunc() // cobra checks arguments only if a command can run
		case "help":
			cmd.Args = checkTopic
		}
	}

	if a.single != nil {
		a.single.adaptCommands(root)
	}
	return root
}

// checkTopic returns an error unless the arguments of "admin help" name a command.
func checkTopic(help *cobra.Command, args []string) error {
	_, rest, err := help.Root().Find(args)
	if err != nil || len(rest) > 0 {
		return fmt.Errorf("unknown help topic %q", strings.Join(args, " "))
	}
	return nil
}

// How many arguments a command takes, for newCommand.
const (
	noArgs    = 0
	oneArg    = 1
	twoArgs   = 2
	threeArgs = 3
)

// action is the function that runs a command.
type action = func(cmd *cobra.Command, args []string) error

// newCommand returns a command that takes exactly numArgs arguments. use and short are its syntax
// and its description in the help.
func newCommand(use, short string, numArgs int, run action) *cobra.Command {
	checkArgs := func(cmd *cobra.Command, args []string) error {
		if len(args) != numArgs {
			return errors.New("usage: " + cmd.UseLine())
		}
		return nil
	}

	return &cobra.Command{
		Use:               use,
		Short:             short,
		RunE:              run,
		Args:              checkArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
	}
}

// knowsMetadata reports whether the settings say where the store's index is.
func (a *admin) knowsMetadata() bool {
	return a.env.Optional("ES_SERVER", "") != ""
}

// openMetadata returns a client of the store's index. It also returns the errors of all settings
// that were read before.
func (a *admin) openMetadata() (*es.Client, error) {
	return a.openMetadataWith(a.readMetadataConfig())
}

func (a *admin) readMetadataConfig() es.Config {
	cfg := es.Config{Admin: true}
	cfg.URL = a.env.Required("ES_SERVER", "Elasticsearch nodes (URL or host:port), separated by commas")
	cfg.Index = a.env.OrElse("ES_INDEX", "metadata", "index with the metadata")
	cfg.TLS = a.trust.Servers
	cfg.Explain = a.trust.Explain
	cfg.Network = a.env.Network
	return cfg
}

func (a *admin) openMetadataWith(cfg es.Config) (*es.Client, error) {
	if err := a.env.Err(); err != nil {
		return nil, err
	}
	return es.New(cfg, metrics.New(), a.log)
}

// openBroker returns a client of the store's broker, which does not run yet. It also returns the errors
// of all settings that were read before.
func (a *admin) openBroker() (*rabbitmq.Client, error) {
	url := a.env.Required("RABBITMQ_SERVER", "URL of the broker")
	prefix := a.env.Optional("RABBITMQ_PREFIX", "prefix of exchange names")
	if err := a.env.Err(); err != nil {
		return nil, err
	}

	broker, err := rabbitmq.New(url, prefix, a.trust.Servers, metrics.New(), slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	broker.Network = a.env.Network
	broker.Explain = a.trust.Explain
	return broker, nil
}

// print prints result if --json is set, and otherwise lines of text. Tabs in the text separate
// columns.
func (a *admin) print(result any, lines ...string) error {
	a.hasPrinted = true
	if a.asJSON {
		return json.NewEncoder(a.stdout).Encode(result)
	}

	const (
		minWidth             = 0
		tabWidth             = 0
		spacesBetweenColumns = 2
		noFlags              = 0
	)
	table := tabwriter.NewWriter(a.stdout, minWidth, tabWidth, spacesBetweenColumns, ' ', noFlags)
	for _, line := range lines {
		_, _ = fmt.Fprintln(table, line) // if this fails, Flush fails too
	}
	return table.Flush()
}

// progress prints a line to standard error, unless it has printed one in the last second.
func (a *admin) progress(format string, args ...any) {
	a.everySecond.Do(func() { _, _ = fmt.Fprintf(a.stderr, format+"\n", args...) })
}
