package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gostore/chapter12/apiservice/accounts"
)

func (a *admin) accountCommand() *cobra.Command {
	list := command("account [set|rotate|revoke|remove]", "List or edit the accounts", 0, a.account)
	list.PersistentFlags().StringP("file", "f", os.Getenv("S3_ACCOUNTS"), "accounts file, instead of S3_ACCOUNTS")
	set := command("set KEY BUCKET[:read|:admin]...", "Create an account, or replace its rights", 2, a.account)
	set.Args, set.Example = cobra.MinimumNArgs(2), "  admin account set alice photos:read backup\n"+
		"  admin account set root '*:admin'"
	list.AddCommand(set, command("rotate KEY", "Add a second secret", 1, a.account),
		command("revoke KEY", "Remove the older secret", 1, a.account),
		command("remove KEY", "Remove an account", 1, a.account))
	return list
}

// account runs all account commands. A secret is printed when it is created, and never again.
func (a *admin) account(cmd *cobra.Command, args []string) error {
	file, secret := cmd.Flag("file").Value.String(), rand.Text()
	list, err := accounts.Read(file)
	switch {
	case file == "":
		return errors.New("name the accounts file with -f or S3_ACCOUNTS")
	case err != nil:
		return err
	case len(args) == 0:
		return a.printAccounts(list)
	case cmd.Name() == "set":
		list, err = set(list, args[0], args[1:], secret)
	default:
		list, err = change(list, cmd.Name(), args[0], secret)
	}
	if err != nil {
		return err
	}
	if err := accounts.Write(file, list); err != nil {
		return err
	}
	if slices.ContainsFunc(list, func(a accounts.Account) bool { return a.Secret == secret }) {
		return a.print(map[string]string{"key": args[0], "secret": secret}, "secret: "+secret)
	}
	return a.print(map[string]string{"key": args[0]})
}

func (a *admin) printAccounts(list []accounts.Account) error {
	result, lines := []any{}, []string{"KEY\tREADS\tWRITES\tADMINISTERS\tSECRETS"}
	for _, c := range list {
		n := 1 + min(len(c.OldSecret), 1)
		result = append(result, map[string]any{"key": c.Key, "read": c.Read, "write": c.Write, "admin": c.Admin,
			"secrets": n})
		lines = append(lines, fmt.Sprintf("%s\t%s\t%s\t%s\t%d", c.Key, c.Read, c.Write, c.Admin, n))
	}
	return a.print(result, lines...)
}

// set replaces the list of buckets that an account may use. It creates the account if there is none.
func set(list []accounts.Account, key string, buckets []string, secret string) ([]accounts.Account, error) {
	i := slices.IndexFunc(list, func(a accounts.Account) bool { return a.Key == key })
	if i < 0 {
		list, i = append(list, accounts.Account{Key: key, Secret: secret}), len(list)
	}
	rights := map[string][]string{}
	for _, arg := range buckets {
		bucket, right, hasRight := strings.Cut(arg, ":")
		if key == "" || hasRight && right != "read" && right != "admin" {
			return nil, fmt.Errorf("%q %q is not KEY BUCKET[:read|:admin]", key, arg)
		}
		rights[right] = append(rights[right], bucket)
	}
	list[i].Read, list[i].Write, list[i].Admin = rights["read"], rights[""], rights["admin"]
	return list, nil
}

// change applies a command to an account that exists.
func change(list []accounts.Account, command, key, secret string) ([]accounts.Account, error) {
	i := slices.IndexFunc(list, func(a accounts.Account) bool { return a.Key == key })
	switch {
	case i < 0:
		return nil, fmt.Errorf("there is no account %q", key)
	case command == "remove":
		return slices.Delete(list, i, i+1), nil
	case command == "rotate" && list[i].OldSecret != "":
		return nil, fmt.Errorf("%s has two secrets: revoke the older one first", key)
	case command == "rotate":
		list[i].Secret, list[i].OldSecret = secret, list[i].Secret
	case list[i].OldSecret == "":
		return nil, fmt.Errorf("%s has only one secret: rotate it first, or remove the account", key)
	default:
		list[i].OldSecret = ""
	}
	return list, nil
}
