// Package app runs the programs of the store as parts of one process, beside the embedded RabbitMQ
// and Elasticsearch. It only connects them: they are the same as in a store of many machines.
//
// Reading order: server.go, store.go, parts.go and network.go; then admin.go.
package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"gostore/common/service"
)

// help returns the text for --help.
func help() string {
	const format = `Usage:
  gostore server DIR           create a store in DIR or open it, and serve S3
  gostore admin DIR COMMAND    operate that store; "gostore admin --help" lists the commands
  gostore --version

The server reads its settings from the environment. None is required:
  S3_ADDRESS                   host:port for S3; %s if not set
  TLS_CERT, TLS_KEY            PEM files, for HTTPS
  S3_ROOT_KEY, S3_ROOT_SECRET  an account with all rights; if not set, the first start creates one
  ACCOUNTS_KEY                 the store's key; the file DIR/key if not set
  LISTEN_ADDRESS               host:port for the native API and tus; none if not set
  DEBUG_ADDRESS                loopback host:port for metrics; none if not set
  GOMEMLIMIT                   memory for the whole process; 1GiB, or half of the machine if less
  DISK_RESERVE                 space that clients must leave free; %d%% of the disk, from %dMiB to %dGiB
  SPOOL_DIR                    directory for uploads that are arriving; DIR/spool if not set

docs/settings.md has the others.
`
	return fmt.Sprintf(format, defaultS3Address, reservePercent, minReserve>>20, maxReserve>>30)
}

// Run runs the command in the arguments of sys until ctx is done, and returns its exit code.
func Run(ctx context.Context, sys service.System) int {
	args := sys.Args[1:]
	if len(args) == 0 {
		_, _ = io.WriteString(sys.Stderr, help()) // there is no other place to report a failure
		return 2
	}

	switch args[0] {
	case "server":
		return runServer(ctx, sys, args[1:])
	case "admin":
		return runAdmin(ctx, sys, args[1:])
	case "help", "-h", "-help", "--help":
		return printText(sys, help())
	case "version", "-version", "--version":
		return printText(sys, "gostore version "+service.Version()+"\n")
	}
	return refuseArguments(sys)
}

func printText(sys service.System, text string) int {
	_, err := io.WriteString(sys.Stdout, text)
	return exitCode(sys, err)
}

func refuseArguments(sys service.System) int {
	sys.PrintError(errors.New("usage: gostore server DIR, or gostore admin DIR COMMAND; see gostore --help"))
	return 2
}

// exitCode prints an error, if there is one.
func exitCode(sys service.System, err error) int {
	if err != nil {
		sys.PrintError(err)
		return 1
	}
	return 0
}

// isDirectory is false for a flag, and for the empty argument that a variable leaves if it is not set.
func isDirectory(arg string) bool { return arg != "" && !strings.HasPrefix(arg, "-") }

func isHelpFlag(arg string) bool { return arg == "-h" || arg == "-help" || arg == "--help" }
