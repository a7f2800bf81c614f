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

// accountCommand returns the command account, with its subcommands.
func (a *admin) accountCommand() *cobra.Command {
	set := newCommand("set KEY BUCKET[:read|:admin]...",
		"Create an account, or replace its rights", twoArgs, a.runAccount)
	set.Args = cobra.MinimumNArgs(2)
	set.Example = "  admin account set alice photos:read backup\n" +
		"  admin account set root '*:admin'"

	rotate := newCommand("rotate KEY", "Add a second secret", oneArg, a.runAccount)
	revoke := newCommand("revoke KEY", "Remove the older secret", oneArg, a.runAccount)
	remove := newCommand("remove KEY", "Remove an account", oneArg, a.runAccount)

	account := newCommand("account [set|rotate|revoke|remove]", "List or edit the accounts", noArgs, a.runAccount)
	account.PersistentFlags().StringP("file", "f", os.Getenv("S3_ACCOUNTS"), "accounts file, instead of S3_ACCOUNTS")
	account.AddCommand(set, rotate, revoke, remove)
	return account
}

// runAccount runs all account commands. A secret is printed when it is created, and never again.
func (a *admin) runAccount(cmd *cobra.Command, args []string) error {
	file := cmd.Flag("file").Value.String()
	if file == "" {
		return errors.New("name the accounts file with -f or S3_ACCOUNTS")
	}

	list, err := accounts.Read(file)
	if err != nil {
		return err
	}
	if len(args) == 0 {
		return a.printAccounts(list)
	}

	key := args[0]
	secret := rand.Text() // in case the command needs a new one
	if cmd.Name() == "set" {
		list, err = setRights(list, key, args[1:], secret)
	} else {
		list, err = changeAccount(list, cmd.Name(), key, secret)
	}
	if err != nil {
		return err
	}

	if err := accounts.Write(file, list); err != nil {
		return err
	}

	if i := indexOf(list, key); i >= 0 && list[i].Secret == secret {
		return a.print(map[string]string{"key": key, "secret": secret}, "secret: "+secret)
	}
	return a.print(map[string]string{"key": key})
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

// isMalformed reports whether an argument is not BUCKET, BUCKET:read or BUCKET:admin.
func isMalformed(arg string) bool {
	_, right, hasRight := strings.Cut(arg, ":")
	return hasRight && right != "read" && right != "admin"
}

// setRights replaces the list of buckets that an account may use. If there is no such account, it
// creates one with this secret.
func setRights(list []accounts.Account, key string, buckets []string, secret string) ([]accounts.Account, error) {
	bucketsByRight := map[string][]string{}
	for _, arg := range buckets {
		if key == "" || isMalformed(arg) {
			return nil, fmt.Errorf("%q %q is not KEY BUCKET[:read|:admin]", key, arg)
		}
		bucket, right, _ := strings.Cut(arg, ":")
		bucketsByRight[right] = append(bucketsByRight[right], bucket)
	}

	i := indexOf(list, key)
	if i < 0 {
		i = len(list)
		list = append(list, accounts.Account{Key: key, Secret: secret})
	}

	list[i].Read = bucketsByRight["read"]
	list[i].Write = bucketsByRight[""] // a bucket without a suffix
	list[i].Admin = bucketsByRight["admin"]
	return list, nil
}

// changeAccount applies the command rotate, revoke or remove to an account that exists.
func changeAccount(list []accounts.Account, command, key, secret string) ([]accounts.Account, error) {
	i := indexOf(list, key)
	if i < 0 {
		return nil, fmt.Errorf("there is no account %q", key)
	}
	account := &list[i]

	switch command {
	case "rotate":
		if account.OldSecret != "" {
			return nil, fmt.Errorf("%s has two secrets: revoke the older one first", key)
		}
		account.OldSecret = account.Secret
		account.Secret = secret

	case "revoke":
		if account.OldSecret == "" {
			return nil, fmt.Errorf("%s has only one secret: rotate it first, or remove the account", key)
		}
		account.OldSecret = ""

	case "remove":
		list = slices.Delete(list, i, i+1)
	}
	return list, nil
}

// indexOf returns the position of the account with a key, or -1.
func indexOf(list []accounts.Account, key string) int {
	return slices.IndexFunc(list, func(account accounts.Account) bool { return account.Key == key })
}
