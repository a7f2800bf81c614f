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

const (
	healthTimeout  = 5 * time.Second
	maxHealthBytes = 1 << 10 // the response is one line
)

// checkHealth asks the service with the same environment whether it is ready. Containers use it as
// their health check, because they have no shell.
func checkHealth(env *Env) error {
	listen := env.Address("LISTEN_ADDRESS", "")
	address := env.advertised(listen)
	secure := env.TLS().Peers
	if err := env.Err(); err != nil {
		return err
	}
	address.host = cmp.Or(address.host, "localhost")

	client := http.Client{Timeout: healthTimeout, Transport: &http.Transport{TLSClientConfig: secure}}
	response, err := client.Get(httpd.Scheme(secure) + "://" + address.String() + "/healthz")
	if err != nil {
		return err
	}
	defer response.Body.Close() // only read

	line, err := io.ReadAll(io.LimitReader(response.Body, maxHealthBytes))
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", response.Status, strings.TrimSpace(string(line)))
	}
	return nil
}
