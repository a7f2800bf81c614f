package app

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"gostore/chapter12/es"
	"gostore/chapter12/tenants/accounts"
	"gostore/chapter12/trust"
)

// accountCommand returns the command account, with its subcommands.
func (a *admin) accountCommand() *cobra.Command {
	set := newCommand("set KEY BUCKET[:read|:admin]...",
		"Create an account, or replace its rights", twoArgs, a.runAccount)
	set.Args = cobra.MinimumNArgs(2)
	set.Flags().Bool("secret-stdin", false, "read the account's only secret from standard input")
	set.Example = "  gostore-admin account set alice photos:read backup 'app*'\n" +
		"  gostore-admin account set --secret-stdin bob '*:admin' < secret.txt"

	reseal := newCommand("reseal", "Seal the accounts with the first key in ACCOUNTS_KEY", noArgs, a.runAccount)
	reseal.Flags().Bool("old-key-stdin", false, "read an earlier key that opens them from standard input")

	account := newCommand("account [COMMAND]", "List or edit the accounts; needs ACCOUNTS_KEY", noArgs, a.runAccount)
	account.AddCommand(
		set,
		newCommand("rotate KEY", "Add a second secret", oneArg, a.runAccount),
		newCommand("revoke KEY", "Remove the older secret", oneArg, a.runAccount),
		newCommand("remove KEY", "Remove an account", oneArg, a.runAccount),
		reseal,
		newCommand("reset", "Start without accounts, if ACCOUNTS_KEY cannot open them", noArgs, a.runAccount),
	)
	return account
}

// runAccount runs all account commands.
func (a *admin) runAccount(cmd *cobra.Command, args []string) error {
	cfg := accounts.CommandConfig(a.env, a.trust.Keys)
	metadata, err := a.openMetadata()
	if err != nil {
		return err
	}
	defer metadata.Close()

	err = a.checkBeforeChange(cmd.Context(), metadata)
	if errors.Is(err, es.ErrLost) {
		return fmt.Errorf("if the store is new, start an API service first; otherwise %w", err)
	}
	if err != nil {
		return err
	}

	vault := accounts.NewVault(metadata, cfg)
	if cmd.Name() == "account" {
		list, err := vault.Load(cmd.Context())
		if err != nil {
			return err
		}
		return a.printAccounts(list)
	}
	if cmd.Name() == "reset" {
		return a.resetAccounts(cmd.Context(), vault)
	}

	newSecret, err := a.changeAccounts(cmd, vault, args)
	if err != nil {
		return err
	}
	return a.printChange(args, newSecret)
}

// resetAccounts runs the subcommand reset, and says where the old accounts are.
func (a *admin) resetAccounts(ctx context.Context, vault *accounts.Vault) error {
	a.beginChange(ctx)
	copyID, err := vault.Reset(ctx)
	if err != nil {
		return err
	}

	kept := "the old accounts are kept, still sealed, as the document " + copyID
	if err := a.withdraw(ctx, nil); err != nil {
		return fmt.Errorf("%s; %w", kept, err)
	}
	return a.print(map[string]string{"copy": copyID}, kept)
}

// changeAccounts runs any other subcommand, and returns the secret that it has created, if any.
func (a *admin) changeAccounts(cmd *cobra.Command, vault *accounts.Vault, args []string) (string, error) {
	ctx := cmd.Context()

	if cmd.Name() == "set" {
		return a.setAccount(cmd, vault, args)
	}

	if err := a.beginAccountChange(ctx, vault, args); err != nil {
		return "", err
	}

	switch cmd.Name() {
	case "rotate":
		return vault.Rotate(ctx, args[0])
	case "revoke":
		return "", a.withdraw(ctx, vault.Revoke(ctx, args[0]))
	case "remove":
		return "", a.withdraw(ctx, vault.Remove(ctx, args[0]))
	default:
		return "", a.withdraw(ctx, reseal(cmd, vault))
	}
}

// beginAccountChange records the command, unless it names an account that does not exist. That name
// may be a misplaced secret.
func (a *admin) beginAccountChange(ctx context.Context, vault *accounts.Vault, args []string) error {
	if len(args) > 0 {
		list, err := vault.Load(ctx)
		if err != nil {
			return err
		}

		isNamed := func(account accounts.Account) bool { return account.Key == args[0] }
		if !slices.ContainsFunc(list, isNamed) {
			return nil
		}
	}

	a.beginChange(ctx)
	return nil
}

// reseal runs the subcommand of that name. An earlier key is no setting, because it must admit no
// connection.
func reseal(cmd *cobra.Command, vault *accounts.Vault) error {
	if cmd.Flag("old-key-stdin").Value.String() != "true" {
		return vault.Reseal(cmd.Context())
	}

	oldKey, err := trust.ReadKey(cmd.InOrStdin())
	if err != nil {
		return fmt.Errorf("the old key: %w", err)
	}
	return vault.WithOldKey(oldKey).Reseal(cmd.Context())
}

// setAccount runs the subcommand set. A secret is never an argument, because other users can see
// those.
func (a *admin) setAccount(cmd *cobra.Command, vault *accounts.Vault, args []string) (string, error) {
	account, err := accounts.Parse(args[0], args[1:])
	if err != nil {
		return "", err
	}

	if cmd.Flag("secret-stdin").Value.String() == "true" {
		account.Secret, err = accounts.ReadSecret(cmd.InOrStdin())
		if err != nil {
			return "", err
		}
	}

	a.beginChange(cmd.Context())
	newSecret, existed, err := vault.Set(cmd.Context(), account)
	if existed { // it may have lost a right or a secret, perhaps by an earlier attempt
		return "", a.withdraw(cmd.Context(), err)
	}
	return newSecret, err
}

// printChange prints the result of a subcommand. A new secret is printed now, and never again.
func (a *admin) printChange(args []string, newSecret string) error {
	result := map[string]string{}
	if len(args) > 0 {
		result["key"] = args[0]
	}
	if newSecret == "" {
		return a.print(result)
	}

	result["secret"] = newSecret
	return a.print(result, "secret: "+newSecret)
}

// printAccounts prints the rights of each account, but not its secrets.
func (a *admin) printAccounts(list []accounts.Account) error {
	result := []any{}
	lines := []string{"KEY\tREADS\tWRITES\tADMINISTERS\tSECRETS"}

	for _, account := range list {
		numSecrets := 1
		if account.OldSecret != "" {
			numSecrets = 2
		}

		result = append(result, map[string]any{
			"key":     account.Key,
			"read":    account.Read,
			"write":   account.Write,
			"admin":   account.Admin,
			"secrets": numSecrets,
		})
		line := fmt.Sprintf("%s\t%s\t%s\t%s\t%d", account.Key, account.Read, account.Write, account.Admin, numSecrets)
		lines = append(lines, line)
	}

	return a.print(result, lines...)
}
