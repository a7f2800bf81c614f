#!/usr/bin/env bash
# Copies the pages that the archives and packages have into a directory. They keep the paths that they have in the
# repository, because messages and links use those. Links to the code lead nowhere.
#
#	manual.sh DIR
set -euo pipefail
umask 022

mkdir -p "$1/deploy"
out=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."

cp -R docs CHANGELOG.md SECURITY.md SECURITY.zh.md "$out"
# Not all of deploy: a clone may have files with secrets there.
cp deploy/gostore-*.{service,timer} deploy/{Containerfile,compose.yaml,store.env.example,curl.sh} \
	deploy/{elasticsearch.yml,opensearch.yml,rabbitmq.conf,rabbitmq-env.conf,rabbitmq-tls.config} \
	deploy/{nginx.conf,alerts.yml,prometheus.yml,grafana.json} "$out/deploy"

chmod -R u=rwX,go=rX "$out" # the modes in a clone depend on the umask
