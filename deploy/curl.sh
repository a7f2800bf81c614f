# Prepares a shell of root for the manual's commands to Elasticsearch: ". /usr/share/gostore/curl.sh".
# ES_SERVER is then the first node, and curl shows this machine's certificate.
# shellcheck shell=sh

ES_SERVER=$(eval "$(gostore-admin settings /etc/gostore/store.env)" && echo "${ES_SERVER%%[, ]*}")

curl() {
	command curl --cacert /etc/gostore/ca.pem --cert /etc/gostore/cert.pem --key /etc/gostore/key.pem "$@"
}
