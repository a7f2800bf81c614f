#!/usr/bin/env bash
# Builds this chapter and runs it until Ctrl-C: first RabbitMQ and Elasticsearch, if it needs them
# (those that RABBITMQ_SERVER and ES_SERVER name, otherwise embedded ones; STACK=docker: the real
# ones in containers), then its services. startup.sh -h lists the options.
set -eu
chapter=$(cd "$(dirname "$0")/.." && pwd)
cd "$chapter/.."

say() { case "${GOSTORE_LANG:-${LC_ALL:-${LC_MESSAGES:-${LANG:-}}}}" in zh*) echo "$2" ;; *) echo "$1" ;; esac }

[ -x .build/startup ] || say "The first start downloads and builds everything, which takes a minute or two." \
	"第一次启动要下载依赖并编译，大约一两分钟。"

export GO111MODULE=on GOWORK=auto # whatever other projects need
have=$(go version 2>&1 || true)   # from 1.21 on, Go fetches the version that go.work asks for
if ! grep -qE 'go version .*go1\.(2[7-9]|[3-9][0-9])' <<<"$have"; then
	say "error: go-store needs Go 1.27 or later. Get it at https://go.dev/dl/ and put it first in PATH." \
		"错误：go-store 需要 Go 1.27 或更高版本。请从 https://go.dev/dl/ 下载，并把它放在 PATH 的最前面。" >&2
	echo "$have" >&2
	exit 1
fi
GOFLAGS="$(go env GOFLAGS) -mod=readonly" && export GOFLAGS # a workspace refuses -mod=mod

# Several chapters may start at once, so each builds a file of its own. go build keeps a copy that is up to date.
cp .build/startup ".build/startup.$$" 2>/dev/null || true
go build -o ".build/startup.$$" ./tools/startup
mv ".build/startup.$$" .build/startup
cd "$OLDPWD"
exec "$chapter/../.build/startup" -chapter "$chapter" "$@"
