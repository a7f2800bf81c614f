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

	"gostore/chapter11/apiservice/accounts"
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

func run(file string, args []string) error {
	if file == "" {
		return errUsage
	}
	list, err := accounts.Read(file)
	if err != nil {
		return err
	}
	switch {
	case len(args) == 0:
		for _, a := range list {
			fmt.Println(describe(a))
		}
		return nil
	case args[0] == "set" && len(args) > 2 && args[1] != "" && !slices.ContainsFunc(args[2:], isMalformed):
		list = set(list, args[1], args[2:])
	case len(args) == 2:
		list, err = change(list, args[0], args[1])
	default:
		err = errUsage
	}
	if err != nil {
		return err
	}
	return accounts.Write(file, list)
}

func describe(a accounts.Account) string {
	line := fmt.Sprintf("%s\treads %s\twrites %s\tadministers %s", a.Key,
		strings.Join(a.Read, " "), strings.Join(a.Write, " "), strings.Join(a.Admin, " "))
	if a.OldSecret != "" {
		line += "\thas two secrets"
	}
	return line
}

// isMalformed reports whether an argument is not BUCKET, BUCKET:read or BUCKET:admin.
func isMalformed(arg string) bool {
	_, right, hasRight := strings.Cut(arg, ":")
	return hasRight && right != "read" && right != "admin"
}

// set replaces the list of buckets that an account may use. It creates the account if there is none.
func set(list []accounts.Account, key string, buckets []string) []accounts.Account {
	i := slices.IndexFunc(list, func(a accounts.Account) bool { return a.Key == key })
	if i < 0 {
		list, i = append(list, accounts.Account{Key: key, Secret: newSecret()}), len(list)
	}
	rights := map[string][]string{}
	for _, arg := range buckets {
		bucket, right, _ := strings.Cut(arg, ":")
		rights[right] = append(rights[right], bucket)
	}
	list[i].Read, list[i].Write, list[i].Admin = rights["read"], rights[""], rights["admin"]
	return list
}

// change applies a command to an account that exists.
func change(list []accounts.Account, command, key string) ([]accounts.Account, error) {
	i := slices.IndexFunc(list, func(a accounts.Account) bool { return a.Key == key })
	switch {
	case command != "remove" && command != "rotate" && command != "revoke":
		return nil, errUsage
	case i < 0:
		return nil, fmt.Errorf("there is no account %q", key)
	case command == "remove":
		return slices.Delete(list, i, i+1), nil
	case command == "rotate" && list[i].OldSecret != "":
		return nil, fmt.Errorf("%s has two secrets: revoke the older one first", key)
	case command == "rotate":
		list[i].Secret, list[i].OldSecret = newSecret(), list[i].Secret
	case list[i].OldSecret == "":
		return nil, fmt.Errorf("%s has only one secret: rotate it first, or remove the account", key)
	default:
		list[i].OldSecret = ""
	}
	return list, nil
}

func newSecret() string {
	secret := rand.Text()
	fmt.Println("secret:", secret)
	return secret
}
