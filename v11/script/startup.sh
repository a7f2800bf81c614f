#!/usr/bin/env bash
# Builds this chapter and runs it until Ctrl-C: first RabbitMQ and Elasticsearch, if it needs them
# (those that RABBITMQ_SERVER and ES_SERVER name, otherwise embedded ones; STACK=docker: the real
# ones in containers), then its services. startup.sh -h lists the options.
set -eu
chapter=$(cd "$(dirname "$0")/.." && pwd)
command -v go >/dev/null || { echo "error: there is no go command: install Go first" >&2; exit 1; }
if [ ! -x "$chapter/../.build/startup" ]; then
	case "${LC_ALL:-${LC_MESSAGES:-${LANG:-}}}" in
	zh*) echo "第一次启动要下载依赖并编译，大约一两分钟。" ;;
	*) echo "The first start downloads and builds everything, which takes a minute or two." ;;
	esac
fi
cd "$chapter/.."
# Several chapters may start at once, so each builds a file of its own. go build keeps a copy that is up to date.
cp .build/startup ".build/startup.$$" 2>/dev/null || true
go build -o ".build/startup.$$" ./tools/startup
mv ".build/startup.$$" .build/startup
cd "$OLDPWD"
exec "$chapter/../.build/startup" -chapter "$chapter" "$@"
