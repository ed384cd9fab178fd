#!/usr/bin/env bash
# booted-host-daemons.sh BASE TREE: fills TREE with a copy of BASE, and installs the daemon of every shipped recipe
# and the clients that the trials ask them with. No daemon is enabled. test/support/booted-host.ts runs this script in a
# mount namespace, and caches the result.
set -euo pipefail
base=$1 tree=$2
packages=(
  apache2 bind9 bird2 caddy dnsmasq keepalived knot lighttpd mosquitto nsd openssh-server pgbouncer php-fpm postgresql
  prometheus rsyslog squid stunnel4 supervisor unbound
  apache2-utils bind9-dnsutils ca-certificates jq knot-dnsutils libapache2-mod-fcgid libfcgi-bin libfcgi-perl
  lighttpd-mod-openssl mosquitto-clients openssh-client openssl polkitd socat sudo
)

cp -a "$base/." "$tree"
mount -t proc proc "$tree/proc"
mount --bind /dev "$tree/dev"
cp /etc/hosts /etc/resolv.conf "$tree/etc/"
printf '#!/bin/sh\nexit 101\n' >"$tree/usr/sbin/policy-rc.d"
chmod +x "$tree/usr/sbin/policy-rc.d"
inside() { chroot "$tree" env LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive PATH=/usr/sbin:/usr/bin "$@"; }
# The index of the unstable suite expires after a week, and a mirror may be older. Its signature is still verified.
inside apt-get -o Acquire::Check-Valid-Until=false update
# Varnish has a new name since version 9.
if inside apt-cache show vinyl-cache &>/dev/null; then packages+=(vinyl-cache); else packages+=(varnish); fi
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
