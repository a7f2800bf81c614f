# The step newer-servers of .ci/full. SEARCH_SERVERS and BROKER select other releases: see servers.sh.
# shellcheck shell=bash

readonly BROKER_PORT=9310 SEARCH_PORT=9320

test_newer_servers() {
	local broker=${BROKER:-rabbitmq-4.2.5}
	local search_servers=${SEARCH_SERVERS:-elasticsearch-9.2.0 opensearch-3.6.0}
	local server

	for server in $broker $search_servers; do # a missing tool shows before the first test
		.ci/servers.sh install "$server" >/dev/null
	done

	export STACK=given
	export RABBITMQ_SERVER=amqp://guest:guest@127.0.0.1:$BROKER_PORT/
	export ES_SERVER=http://127.0.0.1:$SEARCH_PORT
	for server in $search_servers; do
		test_on "$broker" "$server"
	done
}

# test_on BROKER SEARCH_SERVER tests chapters 5 and 12. It has a shell of its own, whose end stops the servers.
test_on() (
	echo "--- $1, $2"
	trap 'jobs -pr | xargs -r kill; wait' EXIT
	start_server "$1" $BROKER_PORT 'Server startup complete'
	start_server "$2" $SEARCH_PORT 'indices into cluster_state'

	tests ./v5/es ./v12/es

	# These are the tests of `go test`, except that those which stop a server are skipped.
	suite v5 -args
	suite v12 -args

	must_pass v5 LostIndex
	must_pass v12 LostIndex IndexForUploads shared/S3Listing shared/S3Multipart S3DamagedListing \
		KeepVersions UploadsAreFreed StaleSearchesRemoveNothing RecoveryAfterSplit AdminSeesDeadNodes AdminSeesBlockedIndex \
		shared/AccountsChangeAtOnce AccountsAreRecovered S3ManyBuckets
	tests ./tests/docs -run '^Test(Split|Restore)$/^v12$' # the manual's commands
)

# start_server SERVER PORT TEXT starts a server in the background, and waits for a text in its log.
start_server() {
	local log=$on_disk/$1.log
	local deadline=$((SECONDS + 300))

	: >"$log"
	.ci/servers.sh run "$1" "$2" >>"$log" 2>&1 &
	until grep -q "$3" "$log"; do
		if ! kill -0 $! 2>/dev/null || [ $SECONDS -ge $deadline ]; then
			tail -n 30 "$log"
			echo "error: $1 did not start" >&2
			return 1
		fi
		sleep 0.5
	done
}

# must_pass CHAPTER TEST... runs tests of the suite. One that is skipped, or no longer exists, is a failure.
must_pass() {
	local chapter=$1 name pattern passed
	shift

	pattern=$(printf '|^TestChapter$/^%s$' "$@")
	suite "$chapter" "-run=${pattern#|}" -args

	passed=$(jq -r 'select(.Action == "pass") | .Test' "$on_disk/suite.json")
	for name in "$@"; do
		if ! grep -qx "TestChapter/$name" <<<"$passed"; then
			echo "error: $name did not run in $chapter" >&2
			return 1
		fi
	done
}
