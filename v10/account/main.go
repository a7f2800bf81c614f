// Command account manages the accounts of the S3 API. API services notice a change within a second.
//
//	go run ./v10/account -f FILE                                list the accounts
//	go run ./v10/account -f FILE set alice photos:read backup   alice reads photos and writes backup
//	go run ./v10/account -f FILE set root '*:admin'             root may do everything
//	go run ./v10/account -f FILE rotate alice                   add a second secret
//	go run ./v10/account -f FILE revoke alice                   remove the older secret
//	go run ./v10/account -f FILE remove alice
//
// A secret is printed when it is created, and never again.
package main

import (
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"

	"gostore/chapter10/apiservice/accounts"
)

var errUsage = errors.New(
	"usage: account -f FILE [set KEY BUCKET[:read|:admin]… | rotate KEY | revoke KEY | remove KEY]")

func main() {
	file := flag.String("f", os.Getenv("S3_ACCOUNTS"), "file with the accounts")
	flag.Parse()

	if err := run(*file, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		if errors.Is(err, errUsage) {
			os.Exit(2)
		}
		os.Exit(1)
	}
}

// run applies the command in args to the accounts in a file. Without a command, it lists them.
func run(file string, args []string) error {
	if file == "" {
		return errUsage
	}

	list, err := accounts.Read(file)
	if err != nil {
		return err
	}
	if len(args) == 0 {
		for _, account := range list {
			fmt.Println(describe(account))
		}
		return nil
	}

	secret := rand.Text() // in case the command needs a new one
	list, err = applyCommand(list, args, secret)
	if err != nil {
		return err
	}
	if err := accounts.Write(file, list); err != nil {
		return err
	}

	// Print a new secret only once it is saved, or the operator might hand out an invalid one.
	for _, account := range list {
		if account.Secret == secret {
			fmt.Println("secret:", secret)
		}
	}
	return nil
}

// applyCommand returns the accounts as the command in args leaves them. An account that is created
// or rotated gets secret.
func applyCommand(list []accounts.Account, args []string, secret string) ([]accounts.Account, error) {
	if len(args) < 2 {
		return nil, errUsage
	}
	command := args[0]
	key := args[1]
	buckets := args[2:]

	switch command {
	case "set":
		if key == "" || len(buckets) == 0 || slices.ContainsFunc(buckets, isMalformed) {
			return nil, errUsage
		}
		return setRights(list, key, buckets, secret), nil

	case "rotate", "revoke", "remove":
		if len(buckets) > 0 {
			return nil, errUsage
		}
		return changeAccount(list, command, key, secret)

	default:
		return nil, errUsage
	}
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

// isMalformed reports whether an argument is not BUCKET, BUCKET:read or BUCKET:admin.
func isMalformed(arg string) bool {
	_, right, hasRight := strings.Cut(arg, ":")
	return hasRight && right != "read" && right != "admin"
}

// setRights replaces the list of buckets that an account may use. It creates the account if there
// is none.
func setRights(list []accounts.Account, key string, buckets []string, secret string) []accounts.Account {
	bucketsByRight := map[string][]string{}
	for _, arg := range buckets {
		bucket, right, _ := strings.Cut(arg, ":")
		bucketsByRight[right] = append(bucketsByRight[right], bucket)
	}

	i := indexOf(list, key)
	if i < 0 {
		i = len(list)
		list = append(list, accounts.Account{Key: key, Secret: secret})
	}

	list[i].Read = bucketsByRight["read"]
	list[i].Write = bucketsByRight[""]
	list[i].Admin = bucketsByRight["admin"]
	return list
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
