#!/bin/bash
# Runs a store with nothing but the program gostore, as an ordinary user. ".ci/full release" runs it on a machine of
# its own.
#
#	program.sh FILE VERSION    the program, and what it must say that it is
source ./lib.sh

enter_machine
echo "--- $1"
install "$1" /usr/bin/gostore
install -d -o nobody /srv/home
store=/srv/home/store

expect "--version" "gostore version $2 go*" "$(as nobody gostore --version)"

: >server.log
setpriv --reuid nobody --regid nogroup --clear-groups gostore server $store >>server.log 2>&1 &
server=$!
trap 'cat server.log >&2' EXIT
eventually grep "go-store is ready" server.log

# shellcheck source=/dev/null
source $store/credentials
store_object
expect_object
eventually as nobody gostore admin $store status

kill $server
wait $server
trap - EXIT
