package service

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"gostore/common/httpd"
)

// checkHealth asks the service with the same environment whether it is ready. Containers use it as their health
// check, because they have no shell.
func checkHealth(env *Env) error {
	address := env.advertised(env.Address("LISTEN_ADDRESS", ""))
	secure := env.TLS().Peers
	if err := env.Err(); err != nil {
		return err
	}
	address.host = cmp.Or(address.host, "localhost")

	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{TLSClientConfig: secure}}
	response, err := client.Get(httpd.Scheme(secure) + "://" + address.String() + "/healthz")
	if err != nil {
		return err
	}
	defer response.Body.Close() // only read

	line, err := io.ReadAll(io.LimitReader(response.Body, 1<<10))
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(line)))
	}
	return nil
}
