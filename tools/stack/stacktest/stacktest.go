// Package stacktest gives all tests of a package the same servers, which take longer to start than
// most tests:
//
//	func TestMain(m *testing.M) { stacktest.Main(m) }
package stacktest

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"gostore/tools/stack"
)

const (
	startTimeout = 2 * time.Minute

	// urlVariable is the environment variable in which Main passes the URL of Elasticsearch on.
	urlVariable = "TEST_ES_SERVER"
)

// Main runs the tests while the servers are up. If there are none, it prints the cause and exits.
func Main(m *testing.M) {
	if err := runWithServers(m); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

func runWithServers(m *testing.M) error {
	request := stack.Request{
		Ways: stack.ForTests(),
		Log:  func(line string) { fmt.Println(line) },
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	servers, err := stack.Acquire(ctx, request)
	cancel()
	if err != nil {
		return err
	}

	if err := os.Setenv(urlVariable, servers.URLs().Elasticsearch); err != nil {
		return err
	}

	m.Run() // the testing package exits with its result when TestMain returns
	return servers.Close(context.Background())
}

// ElasticsearchURL returns the address of the Elasticsearch that Main has acquired.
func ElasticsearchURL() string {
	stack.ShowSettings() // the go command has not seen Main read them
	return os.Getenv(urlVariable)
}
