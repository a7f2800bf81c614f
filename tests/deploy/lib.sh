# What package.sh and program.sh share.
# shellcheck shell=bash
set -Eeuo pipefail
trap 'echo "error: ${BASH_SOURCE[0]}:$LINENO: $BASH_COMMAND" >&2' ERR

# enter_machine waits for the boot, and hides the directory in CHECKOUT: an installed program must not need it.
enter_machine() {
	until systemctl is-system-running >/dev/null 2>&1; do sleep 0.1; done
	expect "the machine" package-test "$(uname -n)" # never a real one

	mount -t tmpfs none "$CHECKOUT"
}

# store_object stores a file of two pieces. It needs the variables of a store's credentials.
store_object() {
	head -c 9M /dev/urandom >object
	s3 photos -X PUT
	s3 photos/object -T object
}

expect_object() {
	rm -f fetched
	s3 photos/object -o fetched --retry 30 --retry-delay 1 --retry-connrefused --no-show-error
	cmp object fetched
}

# s3 PATH ARGUMENT...
s3() {
	curl -fsS --aws-sigv4 "aws:amz:$AWS_DEFAULT_REGION:s3" -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" \
		-H x-amz-content-sha256:UNSIGNED-PAYLOAD "$AWS_ENDPOINT_URL/$1" "${@:2}"
}

# eventually COMMAND... repeats a command until it succeeds.
eventually() {
	local deadline=$((SECONDS + 180))
	until "$@" >last.out 2>&1; do
		if [ $SECONDS -ge $deadline ]; then
			echo "error: still failing: $*" >&2
			cat last.out >&2
			exit 1
		fi
		sleep 0.2
	done
}

# as USER COMMAND...
as() {
	setpriv --reuid "$1" --regid "$(id -g "$1")" --clear-groups "${@:2}"
}

# expect WHAT PATTERN VALUE
expect() {
	# shellcheck disable=SC2053 # it is a pattern
	if [[ $3 != $2 ]]; then
		echo "error: $1: got '$3', want '$2'" >&2
		exit 1
	fi
}
