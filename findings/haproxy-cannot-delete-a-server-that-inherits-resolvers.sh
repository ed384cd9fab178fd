#!/usr/bin/env bash
# HAProxy 2.6, and also 3.0 to 3.4: a server with `resolvers` can't be deleted, even if it has no name to resolve.
#
# Guess: `default-server resolvers` has no effect on a server with an IP address.
# Seen: `del server` refuses, because of "other configuration elements pointing to it".
#
# Needs Debian 12 with the libraries of haproxy, and socat. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'haproxy=2.6.*' >&2 2>/dev/null
dpkg --extract haproxy_*.deb package

cat >haproxy.cfg <<END
global
  stats socket $directory/socket level admin
resolvers dns
  nameserver local 127.0.0.1:1
backend web
  server plain 127.0.0.1:2 disabled
  default-server resolvers dns
  server inherits 127.0.0.1:3 disabled
END
package/usr/sbin/haproxy -q -f haproxy.cfg &
for _ in $(seq 100); do [ -S socket ] || sleep 0.1; done
echo 'del server web/plain' | socat - ./socket | grep 'Server deleted'
echo 'del server web/inherits' | socat - ./socket | grep 'cannot be removed'
