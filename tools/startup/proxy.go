package main

import (
	"cmp"
	"os"
	"slices"
	"strings"

	"gostore/tools/cluster"
	"gostore/tools/locale"
)

// bypassProxy handles a proxy in the environment: unlike Go, curl and aws send even requests for
// localhost there. It sets no_proxy for the commands that the page runs,
// and returns advice for the reader's own terminals, or "".
func bypassProxy() (advice string, err error) {
	if !isAnySet("http_proxy", "HTTP_PROXY", "all_proxy", "ALL_PROXY") {
		return "", nil
	}

	except := cmp.Or(os.Getenv("no_proxy"), os.Getenv("NO_PROXY"))
	hosts := strings.FieldsFunc(except, func(r rune) bool { return r == ',' || r == ' ' })
	if except == "*" || slices.Contains(hosts, "localhost") {
		return "", nil
	}

	hosts = append(hosts, "localhost", "127.0.0.1")
	except = strings.Join(hosts, ",")
	if err := os.Setenv("no_proxy", except); err != nil {
		return "", err
	}

	advice = locale.Say(
		"A proxy is set, and curl would send its requests there. In your other terminals, first run:\n  %s",
		"环境变量里设置了代理，curl 会把请求发给它。请先在其他终端里运行：\n  %s",
		"export no_proxy="+cluster.Quote(except))
	return advice, nil
}
