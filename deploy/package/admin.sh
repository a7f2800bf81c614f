#!/bin/sh
# The package installs this as gostore-admin. It runs the program with the settings of the services, and as their user.
set -e
program=/usr/lib/gostore/gostore-admin
settings=/etc/gostore/store.env

# Help, completion and the version need no settings, so they work for every user.
case ${1:-help} in
help | completion | __complete*) exec $program "$@" ;;
esac
for argument in "$@"; do
	case $argument in
	-h | -help | --help | -v | -version | --version) exec $program "$@" ;;
	esac
done

# This command reads the file that it is given.
case "$1 ${2:-}" in
"settings "* | "--json settings") exec $program "$@" ;;
esac

if [ ! -r $settings ]; then
	echo "error: cannot read $settings: it must exist, and you must be root or in the group gostore" >&2
	exit 1
fi

# Unlike sh, the program reads the file as systemd does. It also warns of the lines that systemd ignores.
exports=$($program settings $settings)
for disk_settings in "${settings%/*}"/[0-9]*.env; do
	if [ -r "$disk_settings" ]; then
		$program settings "$disk_settings" >/dev/null || true
	fi
done
eval "$exports"

# Only root can write into the directories of the servers.
case "$1 ${2:-}" in
"certificate "* | "--json certificate") exec $program "$@" ;;
esac

if [ "$(id -u)" = 0 ]; then
	exec setpriv --reuid gostore --regid gostore --init-groups $program "$@"
fi
exec $program "$@"
