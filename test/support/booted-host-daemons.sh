#!/usr/bin/env bash
# booted-host-daemons.sh BASE TREE: fills TREE with a copy of BASE, and installs the daemon of every shipped recipe
# and the clients that the trials ask them with. No daemon is enabled. test/support/booted-host.ts runs this script in a
# mount namespace, and caches the result.
set -euo pipefail
base=$1 tree=$2
packages=(
  apache2 bind9 bird2 caddy dnsmasq keepalived knot lighttpd mosquitto nsd openssh-server pgbouncer php-fpm postgresql
  prometheus rsyslog squid stunnel4 supervisor unbound varnish
  apache2-utils bind9-dnsutils ca-certificates jq knot-dnsutils libfcgi-bin lighttpd-mod-openssl mosquitto-clients
  openssh-client openssl polkitd socat sudo
)

cp -a "$base/." "$tree"
mount -t proc proc "$tree/proc"
mount --bind /dev "$tree/dev"
cp /etc/hosts /etc/resolv.conf "$tree/etc/"
printf '#!/bin/sh\nexit 101\n' >"$tree/usr/sbin/policy-rc.d"
chmod +x "$tree/usr/sbin/policy-rc.d"
inside() { chroot "$tree" env LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive PATH=/usr/sbin:/usr/bin "$@"; }
inside apt-get update
inside apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io "${packages[@]}"
inside apt-get clean
rm -r "$tree/usr/sbin/policy-rc.d" "$tree"/var/lib/apt/lists/*

for link in "$tree"/etc/systemd/system/{multi-user,sockets,timers}.target.wants/*; do
  [[ $link == *remote-fs.target ]] || rm -f "$link"
done
# systemd would start a daemon that has only an init script.
for link in "$tree"/etc/rc[2-5].d/S*; do mv "$link" "${link%/*}/K${link##*/S}"; done
: >"$tree/etc/resolv.conf"
: >"$tree/etc/machine-id"
umount --lazy "$tree/proc" "$tree/dev"
