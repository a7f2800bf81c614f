#!/bin/bash
# Creates host1 to host3, and a bridge that connects them with the test.
set -euo pipefail

if [ $PPID != 1 ] || [ -z "${MACHINES_ISOLATED:-}" ]; then
	echo "error: this hides /run and /etc/hosts, so only the test may run it, in its own namespaces" >&2
	exit 1
fi

# connect NAMESPACE DEVICE ADDRESS gives a device an address in 127/8, which Linux normally keeps for lo.
connect() {
	nsenter --net="$1" sh -e <<-END
		ip link set lo up
		ip addr del 127.0.0.1/8 dev lo
		ip addr add 127.0.0.1/24 dev lo
		sysctl -qw net.ipv4.conf.all.route_localnet=1
		ip addr add $3/24 dev $2 scope global
		ip link set $2 up
	END
}

mount -t tmpfs -o mode=755 none /run
echo 127.0.0.1 localhost >/run/hosts
mount --bind /run/hosts /etc/hosts

ip link add br0 type bridge
connect /proc/self/ns/net br0 127.77.0.254

for n in 1 2 3; do
	host=host$n
	echo "127.77.0.$n $host" >>/run/hosts

	mkdir /run/$host
	touch /run/$host/uts
	unshare --uts=/run/$host/uts hostname $host

	ip netns add $host
	ip link add $host type veth peer name eth0 netns $host
	ip link set $host master br0 up
	connect /run/netns/$host eth0 127.77.0.$n
done
