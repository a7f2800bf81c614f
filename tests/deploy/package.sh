#!/bin/bash
# Installs, upgrades and removes a package. ".ci/full release" runs it on a machine of its own.
# TestManual checks that the installed store of several programs works.
#
#	package.sh deb|rpm OLD NEW    the files of 1.0.0-rc.1 and of 1.0.0
source ./lib.sh

format=$1
old=$2
new=$3
settings=/etc/gostore/store.env
store=/var/lib/gostore-server
separate=(gostore-api gostore-maintenance gostore-data@7001 gostore-data@7002)
units=(gostore-server "${separate[@]}")

main() {
	enter_machine

	local name
	for name in installation server_refusal server server_restarts server_losses server_settings admin settings \
		upgrade removal reinstallation without_systemd; do
		echo "--- $format: $name"
		systemctl reset-failed # or the starts of earlier tests count towards the limit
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

	# TestManualIsPackaged checks what manual.sh copies.
	expect "the manual" "" "$(diff -r manual /usr/share/gostore | grep -v '^Only in /usr/share/gostore: ' || true)"
	expect "unreadable files" "" "$(find /usr/share/gostore ! -perm -o=r -o ! -user root -o -perm /go=w)"
	cmp manual/docs/operations.md /usr/share/doc/gostore/docs/operations.md
}

# A first start that fails must not leave systemctl waiting for the store.
test_server_refusal() {
	echo RABBITMQ_SERVER=amqp://localhost:1/ >/etc/gostore/server.env

	expect "the start" "*failed*" "$(timeout 60 systemctl start gostore-server 2>&1 || true)"
	eventually has_logged RABBITMQ_SERVER

	systemctl stop gostore-server
	rm /etc/gostore/server.env
}

# One command must be enough, and no secret may reach the journal.
test_server() {
	local log
	systemctl enable --quiet --now gostore-server

	# shellcheck source=/dev/null
	source $store/credentials
	store_object
	expect_object
	eventually gostore admin $store status
	expect "the store" "gostore gostore 700" "$(stat -c '%U %G %a' $store)"
	expect "files of other users" "" "$(find $store ! -user gostore)"

	systemctl stop gostore-server
	expect "the result" success "$(server_property Result)"
	eventually has_logged "the journal has all changes"
	eventually has_logged "$store/credentials"

	log=$(journalctl --all)
	expect "lines with secrets" "" "$(grep -F -e "$AWS_SECRET_ACCESS_KEY" -f $store/key <<<"$log" || true)"
}

test_server_restarts() {
	systemctl start gostore-server
	expect_object

	kill -9 "$(server_property MainPID)"
	eventually server_has NRestarts 1
	expect_object

	systemctl restart 'gostore-*'
	expect_object
	expect "the other units" inactive "$(property ActiveState "${separate[@]}")"
}

# systemd must give up on a store that cannot start.
test_server_losses() {
	systemctl stop gostore-server
	mv $store/key key
	expect_no_start "key is missing"
	mv key $store/key

	rm -r $store/index
	expect_no_start "gostore admin $store recover"
	gostore admin $store recover >/dev/null

	systemctl start gostore-server
	expect_object
}

# From here on, the server leaves the default port to gostore-api.
test_server_settings() {
	echo S3_ADDRESS=localhost:9100 >/etc/gostore/server.env
	systemctl restart gostore-server

	AWS_ENDPOINT_URL=http://localhost:9100
	expect_object
	systemctl disable --quiet --now gostore-server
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
	systemctl enable --quiet --now "${separate[@]}"
	systemctl restart 'gostore-*'
	expect "the server, which is disabled" inactive "$(server_property ActiveState)"

	systemctl enable --quiet --now gostore-server
	before=$(property MainPID "${units[@]}")

	install_package "$new"

	expect_version 1.0.0
	expect_units active enabled
	expect "the processes" "$before" "$(property MainPID "${units[@]}")"
	expect "outdated units" no "$(property NeedDaemonReload "${units[@]}")"
	cmp $settings settings.copy
	expect_object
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

	systemctl start gostore-server
	expect_object
	systemctl stop gostore-server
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
	for program in gostore gostore-{apiservice,dataservice,maintenance,admin}; do
		expect "-version" "$program version $1 go*" "$(as nobody "$program" -version)"
	done
}

expect_units() {
	expect "the units" "$1 $2" "$(property ActiveState "${units[@]}") $(property UnitFileState "${units[@]}")"
}

# expect_no_start TEXT starts the server. It must log a text, and stay down in the end.
expect_no_start() {
	systemctl start gostore-server 2>/dev/null || true # it may return before the program fails
	eventually server_has ActiveState failed
	eventually has_logged "$1"
	systemctl reset-failed gostore-server
}

has_logged() {
	journalctl --output cat --unit gostore-server | grep -F "$1"
}

# server_has NAME VALUE
server_has() {
	[ "$(server_property "$1")" = "$2" ]
}

server_property() {
	property "$1" gostore-server
}

# property NAME UNIT... prints the different values that the units have.
property() {
	systemctl show --value --property "$@" | grep . | sort -u
}

main
