#!/bin/sh
# Stops and disables the services before a removal. The data, the settings and the user stay.
set -e

# An upgrade runs this too. For a removal, dpkg passes "remove", and rpm passes 0.
if [ "$1" != remove ] && [ "$1" != 0 ]; then
	exit 0
fi

# The journal's last round follows the last write, and needs the disks.
if [ -d /run/systemd/system ]; then
	systemctl stop 'gostore-extend@*'
	systemctl stop gostore-server.service gostore-api.service
	systemctl stop gostore-maintenance.service
	systemctl stop 'gostore-data@*.service'
fi

if command -v systemctl >/dev/null; then
	systemctl disable --quiet gostore-server.service gostore-api.service gostore-maintenance.service \
		gostore-data@.service gostore-extend@.timer
fi
