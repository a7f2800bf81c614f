// Command account manages the accounts of a store. Set ES_SERVER, ES_INDEX and ACCOUNTS_KEY as for
// its API services, which notice a change within about a second.
//
// A random secret is printed when it is created, and never again.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"gostore/chapter10/apiservice/accounts"
	"gostore/chapter10/es"
	"gostore/common/metrics"
	"gostore/common/service"
)

const usage = `usage: account [COMMAND]

Lists or changes the accounts. Set ES_SERVER, ES_INDEX and ACCOUNTS_KEY as for the API services.

  set [--secret-stdin] KEY BUCKET[:read|:admin]...
              create an account, or replace its rights; BUCKET may end in *
  rotate KEY  add a second secret
  revoke KEY  remove the older secret
  remove KEY  remove an account
  reseal      seal the accounts with the first key in ACCOUNTS_KEY
  reset       discard all accounts, if ACCOUNTS_KEY cannot open them`

var errUsage = errors.New("unknown command, or wrong number of arguments: see account -help")

func main() {
	flag.Usage = func() { fmt.Fprintln(os.Stderr, usage) }
	flag.Parse()

	err := run(service.UntilSignal(), flag.Args())
	if errors.Is(err, errUsage) {
		service.Exit(2, err)
	}
	if err != nil {
		service.Exit(1, err)
	}
}

// run applies the command in args to the accounts. Without a command, it lists them.
func run(ctx context.Context, args []string) error {
	env := service.NewEnv(os.Getenv)
	cfg := accounts.CommandConfig(env)

	metadata, err := openMetadata(env)
	if err != nil {
		return err
	}
	defer metadata.Close()

	vault := accounts.NewVault(metadata, cfg)
	if len(args) == 0 {
		return list(ctx, vault)
	}

	newSecret, err := change(ctx, vault, args[0], args[1:])
	if err != nil {
		return err
	}
	if newSecret != "" {
		fmt.Println("secret:", newSecret)
	}
	return nil
}

// openMetadata returns a client of the store's index. It also returns the errors of all settings
// that were read before.
func openMetadata(env *service.Env) (*es.Client, error) {
	var cfg es.Config
	cfg.URL = env.Required("ES_SERVER", "URL or host:port of Elasticsearch")
	cfg.Index = env.OrElse("ES_INDEX", "metadata", "index with the metadata")
	cfg.TLS = env.TLS().Servers
	if err := env.Err(); err != nil {
		return nil, err
	}

	return es.New(cfg, metrics.New(), slog.Default())
}

// change runs a command, and returns the secret that it has created, if any.
func change(ctx context.Context, vault *accounts.Vault, command string, args []string) (string, error) {
	switch {
	case command == "set":
		return set(ctx, vault, args)
	case command == "rotate" && len(args) == 1:
		return vault.Rotate(ctx, args[0])
	case command == "revoke" && len(args) == 1:
		return "", vault.Revoke(ctx, args[0])
	case command == "remove" && len(args) == 1:
		return "", vault.Remove(ctx, args[0])
	case command == "reseal" && len(args) == 0:
		return "", vault.Reseal(ctx)
	case command == "reset" && len(args) == 0:
		return "", vault.Reset(ctx)
	default:
		return "", errUsage
	}
}

// set runs the command set. A secret is never an argument, because other users can see those.
func set(ctx context.Context, vault *accounts.Vault, args []string) (string, error) {
	flagIndex := slices.Index(args, "--secret-stdin")
	if flagIndex >= 0 {
		args = slices.Delete(args, flagIndex, flagIndex+1)
	}
	if len(args) < 2 {
		return "", errUsage
	}

	account, err := accounts.Parse(args[0], args[1:])
	if err != nil {
		return "", err
	}
	if flagIndex >= 0 {
		account.Secret, err = accounts.ReadSecret(os.Stdin)
		if err != nil {
			return "", err
		}
	}

	return vault.Set(ctx, account)
}

func list(ctx context.Context, vault *accounts.Vault) error {
	all, err := vault.Load(ctx)
	if err != nil {
		return err
	}

	for _, account := range all {
		fmt.Println(describe(account))
	}
	return nil
}

// describe returns a line with the rights of an account, but not its secrets.
func describe(account accounts.Account) string {
	line := account.Key
	line += "\treads " + strings.Join(account.Read, " ")
	line += "\twrites " + strings.Join(account.Write, " ")
	line += "\tadministers " + strings.Join(account.Admin, " ")
	if account.OldSecret != "" {
		line += "\thas two secrets"
	}
	return line
}
