# What .ci/run and .ci/full share. They source it in the root of the repository.
# shellcheck shell=bash

# prepare installs what all tests need, and sets their environment.
prepare() {
	need git:git gcc:build-essential curl:curl openssl:openssl pgrep:procps cmp:diffutils strace:strace \
		ip:iproute2 jq:jq mkfs.ext4:e2fsprogs

	docker_was_running=false
	if docker info >/dev/null 2>&1; then
		docker_was_running=true
	fi

	# The tests sync thousands of files, which is much faster in memory.
	on_disk=$(mktemp -d /var/tmp/gostore-XXXX) # /tmp may be in memory
	export TMPDIR=$on_disk
	if [ "$(df --output=avail -BG /dev/shm | tr -dc 0-9)" -ge 8 ]; then
		TMPDIR=$(mktemp -d /dev/shm/gostore-XXXX)
	fi
	trap clean_up EXIT
	chmod go+x "$on_disk" "$TMPDIR" # some tests run programs as other users

	# Without the directory and the commit in what it builds, Go's build cache works for a new clone too.
	GOFLAGS="$(go env GOFLAGS) -trimpath -buildvcs=false"
	export GOFLAGS
	export CI=true # slow tests run, in full size, and a missing tool is a failure: see tools/ci
	export STACK=embedded

	GOBIN=$on_disk GOWORK=off go install gotest.tools/gotestsum@v1.13.0
}

clean_up() {
	rm -rf "$on_disk" "$TMPDIR"
	if ! $docker_was_running; then
		.ci/docker.sh stop
	fi
}

# need PROGRAM:PACKAGE... installs the Debian packages of the programs that are missing.
need() {
	local pair missing=()
	for pair in "$@"; do
		command -v "${pair%:*}" >/dev/null || missing+=("${pair#*:}")
	done

	if [ ${#missing[@]} -gt 0 ]; then
		apt_install "${missing[@]}"
	fi
}

apt_install() {
	echo "installing $*"
	apt-get update -qq
	DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null
}

# use_real_servers makes the following tests use RabbitMQ and Elasticsearch in Docker.
use_real_servers() {
	local settings
	settings=$(TMPDIR=/tmp .ci/docker.sh)
	eval "$settings"
	export STACK=docker

	go build -tags docker -o /dev/null ./tools/servers # or the first test compiles it within its deadline
}

# as_reader COMMAND... runs a command without the slow tests, and with temporary files on a real disk.
as_reader() {
	env -u CI TMPDIR="$on_disk" "$@"
}

# tests ARGUMENT... is go test, one package at a time, and without cached results.
tests() {
	go test -count=1 -p 1 -vet=off -timeout 50m "$@"
}

# suite CHAPTER [GO FLAG...] -args SUITE FLAG... runs a whole suite. A failed test runs once more, alone. Its first
# failure is printed at the end, even if it passes then.
suite() {
	local chapter=$1
	local log=$on_disk/suite.json
	local status=0
	shift

	"$on_disk/gotestsum" --format pkgname --hide-summary skipped --jsonfile "$log" \
		--rerun-fails=1 --packages "./$chapter" -- -count=1 -vet=off -timeout 2h "$@" || status=$?

	# A failed test shows only the last warnings, and clean_up removes the file with the other lines.
	sed -n 's/.*The logs are in \(.*\.log\).*/\1/p' "$log" | sort -u | xargs -r tail -v -n 500

	# gotestsum overlooks these in the log of a service. A program exits with 66 after a data race.
	if grep -E 'DATA RACE|exit status 66|panic: |panic serving|fatal error: ' "$log"; then
		echo "error: a data race or a panic gets no second chance" >&2
		return 1
	fi
	return $status
}

# since START prints the time since $SECONDS was START.
since() {
	local seconds=$((SECONDS - $1))
	echo "$((seconds / 60)) min $((seconds % 60)) s"
}
