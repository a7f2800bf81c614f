#!/bin/bash
# Boots systemd in namespaces of its own, as a machine without a network. What it changes in /etc, /run, /srv,
# /usr, /var/cache, /var/lib and /var/log stays in its memory. It needs root.
#
#	machine.sh HOSTNAME    prints the process ID for nsenter, and runs until its input ends
set -euo pipefail
umask 022 # or the services could not enter the directories that are mounted here

start() {
	# systemd takes over the control group that it starts in, so it needs a new one.
	group=$(findmnt -nt cgroup2 -o TARGET | head -n 1)$(sed -n 's/^0:://p' /proc/self/cgroup)/gostore-$$
	mkdir "$group"
	(
		echo $BASHPID >"$group/cgroup.procs"
		exec unshare --kill-child --pid --mount --uts --ipc --net --cgroup "$0" "$1"
	) &
	exec >&- # so that the caller notices if the boot fails
	trap 'kill -9 $!; until find "$group" -depth -type d -delete; do sleep 0.1; done 2>/dev/null' EXIT
	cat >/dev/null
}

boot() {
	read -r pid _ </proc/self/stat # still the /proc of the real machine
	mount -t proc proc /proc
	mount -t tmpfs none /sys/fs/cgroup # Linux refuses to mount cgroup2 directly on cgroup2
	mount -t cgroup2 none /sys/fs/cgroup
	mount -t tmpfs -o mode=755 none /run
	for dir in /etc /srv /usr /var/cache /var/lib /var/log; do
		mkdir -p /run/changes$dir /run/work$dir
		mount -t overlay -o lowerdir=$dir,upperdir=/run/changes$dir,workdir=/run/work$dir none $dir
	done
	mount -t tmpfs -o mode=755 none /etc/systemd/system
	mount --make-rshared /
	echo "$1" >/etc/hostname
	echo "127.0.0.1 localhost $1" >/etc/hosts
	ip link set lo up

	# The only unit of the real machine is the journal: others might touch its hardware.
	mkdir /run/units
	cp /lib/systemd/system/systemd-journald{.service,.socket,-dev-log.socket} /run/units
	for target in sysinit basic network-online multi-user; do echo '[Unit]' >/run/units/$target.target; done
	echo 'Wants=systemd-journald.service' >>/run/units/multi-user.target
	mount --bind /run/units /usr/lib/systemd/system
	echo "$pid"
	exec env -i container=gostore SYSTEMD_GENERATOR_PATH=/run/none \
		SYSTEMD_UNIT_PATH=/etc/systemd/system:/usr/lib/systemd/system \
		/lib/systemd/systemd --unit=multi-user.target >&2
}

if [ $$ = 1 ]; then boot "$1"; else start "$1"; fi
