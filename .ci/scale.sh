# The steps scale and idle of .ci/full. SEARCH_SERVERS and BROKER select other releases, and SEARCH_HEAP another heap:
# see servers.sh. BENCH_FLAGS selects other sizes, or another measurement of tools/bench. BENCH_CHAPTER is the
# directory of chapter 12 in another checkout.
# shellcheck shell=bash

source .ci/newer.sh # for start_server and the ports

test_scale() {
	local broker=${BROKER:-rabbitmq-4.2.5}
	local search_servers=${SEARCH_SERVERS:-elasticsearch-7.17.28 opensearch-3.6.0}
	local server status=0

	for server in $broker $search_servers; do # a missing tool shows before the first measurement
		.ci/servers.sh install "$server" >/dev/null
	done
	go build -o "$on_disk/bench" ./tools/bench

	export STACK=given
	export RABBITMQ_SERVER=amqp://guest:guest@127.0.0.1:$BROKER_PORT/
	export ES_SERVER=http://127.0.0.1:$SEARCH_PORT
	export SEARCH_HEAP=${SEARCH_HEAP:-1g}
	for server in $search_servers; do
		measure_on "$broker" "$server" || status=1
	done
	return $status
}

# measure_on BROKER SEARCH_SERVER measures chapter 12. It has a shell of its own, whose end stops the servers.
measure_on() (
	echo "--- $1, $2"
	trap 'jobs -pr | xargs -r kill; wait' EXIT
	start_server "$1" "$BROKER_PORT" 'Server startup complete' || exit
	start_server "$2" "$SEARCH_PORT" 'indices into cluster_state' || exit

	# shellcheck disable=SC2086 # one argument for each word
	"$on_disk/bench" -dir "$on_disk" ${BENCH_FLAGS:--scale 200000,2000000} "${BENCH_CHAPTER:-v12}"
)
