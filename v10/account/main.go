// Command account manages the accounts of the S3 API. API services notice a change within a second.
//
//	go run ./v10/account -f FILE                                list the accounts
//	go run ./v10/account -f FILE set alice photos:read backup   alice reads photos and writes backup
//	go run ./v10/account -f FILE set admin '*'                  admin may do everything
//	go run ./v10/account -f FILE remove alice
//
// set prints the secret when it creates an account, and never again.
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

var errUsage = errors.New("usage: account -f FILE [set KEY BUCKET[:read]… | remove KEY]")

func main() {
	file := flag.String("f", os.Getenv("S3_ACCOUNTS"), "file with the accounts")
	flag.Parse()
	if err := run(*file, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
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
			fmt.Printf("%s\treads %s\twrites %s\n", a.Key, strings.Join(a.Read, " "), strings.Join(a.Write, " "))
		}
		return nil
	case args[0] == "set" && len(args) > 2 && args[1] != "" && !slices.ContainsFunc(args[2:], isMalformed):
		return accounts.Write(file, set(list, args[1], args[2:]))
	case args[0] == "remove" && len(args) == 2:
		left := slices.DeleteFunc(list, func(a accounts.Account) bool { return a.Key == args[1] })
		if len(left) == len(list) {
			return fmt.Errorf("there is no account %q in %s", args[1], file)
		}
		return accounts.Write(file, left)
	}
	return errUsage
}

// isMalformed reports whether an argument is neither BUCKET nor BUCKET:read.
func isMalformed(arg string) bool { return strings.Contains(strings.TrimSuffix(arg, ":read"), ":") }

// set replaces the list of buckets that an account may use. It creates the account if there is none.
func set(list []accounts.Account, key string, buckets []string) []accounts.Account {
	i := slices.IndexFunc(list, func(a accounts.Account) bool { return a.Key == key })
	if i < 0 {
		secret := rand.Text()
		fmt.Println("secret:", secret)
		list, i = append(list, accounts.Account{Key: key, Secret: secret}), len(list)
	}
	a := &list[i]
	a.Read, a.Write = nil, nil
	for _, bucket := range buckets {
		if name, readOnly := strings.CutSuffix(bucket, ":read"); readOnly {
			a.Read = append(a.Read, name)
		} else {
			a.Write = append(a.Write, bucket)
		}
	}
	return list
}
