#!/bin/bash
# Installs, upgrades and removes a package. ".ci/full release" runs it on a machine of its own.
# TestManual checks that the installed store works.
#
#	package.sh deb|rpm OLD NEW    the files of 1.0.0-rc.1 and of 1.0.0
set -Eeuo pipefail
trap 'echo "error: package.sh:$LINENO: $BASH_COMMAND" >&2' ERR

format=$1
old=$2
new=$3
settings=/etc/gostore/store.env
units=(gostore-api gostore-maintenance gostore-data@7001 gostore-data@7002)

main() {
	until systemctl is-system-running >/dev/null 2>&1; do sleep 0.1; done
	expect "the machine" package-test "$(uname -n)" # never a real one

	local name
	for name in installation admin settings upgrade removal reinstallation without_systemd; do
		echo "--- $format: $name"
		"test_$name"
	done
}

test_installation() {
	(umask 077 && install_package "$old")

	expect "the settings" "root gostore 640" "$(stat -c '%U %G %a' $settings)"
	expect "their directory" "root 755" "$(stat -c '%U %a' /etc/gostore)"
	expect "the units' warnings" "" "$(systemd-analyze verify /usr/lib/systemd/system/gostore-* 2>&1)"
	ls /usr/share/gostore/{alerts.yml,grafana.json,elasticsearch.yml,rabbitmq.conf} >/dev/null
	expect_version 1.0.0-rc.1
	expect_units inactive disabled
}

test_admin() {
	# There are no servers. The services keep trying to connect.
	cat >$settings <<-END
		RABBITMQ_SERVER='amqp://localhost:1/'
		ES_SERVER='http://localhost:4321'
		ACCOUNTS_KEY=$(openssl rand -hex 32)
	END
	cp $settings settings.copy

	expect "help" "*gostore-admin account*" "$(as nobody gostore-admin account -h)"
	expect "another user" "error: cannot read $settings*" "$(as nobody gostore-admin status 2>&1 || true)"
	expect "root" "*:4321*" "$(gostore-admin account 2>&1 || true)"
	expect "the services' user" "*:4321*" "$(as gostore gostore-admin account 2>&1 || true)"
}

# gostore-admin must get from a file what systemd gets, and report the lines that it drops.
test_settings() {
	sed 's/$/\r/' >odd.env <<-'END'
		A = spaces around
		B=https://a.example, https://b.example # no comment
		C='single $HOME \" ' "double \$ \" \n"
		D=$(touch ran);`touch ran`\ x
		export E=secret
		F: secret
	END

	cat >/etc/systemd/system/print-settings.service <<-END
		[Service]
		Type=oneshot
		EnvironmentFile=$PWD/odd.env
		ExecStart=env
		StandardOutput=truncate:$PWD/systemd.out
	END
	systemctl daemon-reload
	systemctl start print-settings

	(eval "$(gostore-admin settings odd.env 2>/dev/null)" && env) >admin.out
	diff <(grep '^[A-F]=' systemd.out | sort) <(grep '^[A-F]=' admin.out | sort)
	expect "the settings" 4 "$(grep -c '^[A-F]=' admin.out)"
	test ! -e ran

	sed 's/=/ = /; s/$/\r/' settings.copy | cat - odd.env >$settings
	echo "export WEIGHT=0" >/etc/gostore/7001.env
	expect "the warnings" "*store.env: line 8 *export*store.env: line 9 *7001.env: line 1 *:4321*" \
		"$(gostore-admin account 2>&1 || true)"

	rm /etc/gostore/7001.env
	cp settings.copy $settings
}

# If an upgrade restarted the services, an upgrade of all machines would stop the store.
test_upgrade() {
	local before
	install -d -o gostore /srv/gostore/{7001,7002}/store
	systemctl enable --quiet --now "${units[@]}"
	before=$(property MainPID)

	install_package "$new"

	expect_version 1.0.0
	expect_units active enabled
	expect "the processes" "$before" "$(property MainPID)"
	expect "outdated units" no "$(property NeedDaemonReload)"
	cmp $settings settings.copy
}

test_removal() {
	echo shard >/srv/gostore/7001/store/file

	purge_package

	expect "the processes" "" "$(pgrep -a -u gostore || true)"
	expect "the files" "" "$(find /usr/{bin,lib,share} /etc/systemd -maxdepth 3 -name 'gostore*')"
	expect "the data" shard "$(cat /srv/gostore/7001/store/file)"
	expect "its owner" gostore "$(stat -c %U /srv/gostore/7001/store)"
	cmp $settings settings.copy
}

test_reinstallation() {
	install_package "$new"

	expect_units inactive disabled
	cmp $settings settings.copy
}

# No systemd runs while the image of a machine is built.
test_without_systemd() {
	mount -t tmpfs none /run/systemd

	purge_package
	install_package "$new"

	expect_version 1.0.0
}

install_package() {
	case $format in
	deb) dpkg --refuse-downgrade --install "$1" >/dev/null ;;
	rpm) run_rpm --upgrade "$1" ;;
	esac
}

purge_package() {
	case $format in
	deb) dpkg --purge gostore >/dev/null ;;
	rpm) run_rpm --erase gostore ;;
	esac
}

# On Debian, rpm knows no other packages. It reports a failed script only as a warning.
run_rpm() {
	expect "rpm $1" "" "$(rpm --dbpath /var/lib/rpm --force-debian --nodeps "$@" 2>&1)"
}

expect_version() {
	local program
	for program in gostore-{apiservice,dataservice,maintenance,admin}; do
		expect "-version" "$program version $1 go*" "$(as nobody "$program" -version)"
	done
}

expect_units() {
	expect "the units" "$1 $2" "$(property ActiveState) $(property UnitFileState)"
}

# property NAME prints the different values that the units have.
property() {
	systemctl show --value --property "$1" "${units[@]}" | grep . | sort -u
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

main
