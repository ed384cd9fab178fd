#!/usr/bin/env bash
# HAProxy 2.6, and also 3.2: `show stat NAME` selects only the frontend if a later backend has the same name.
#
# Guess: with the type 4, which asks for servers, the name means the backend, as it does in `show servers state`.
# Seen: no rows, and no error. The backend's numeric ID works.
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
frontend web
  bind unix@$directory/web
backend web
  id 7
  server a 127.0.0.1:2
END
package/usr/sbin/haproxy -q -f haproxy.cfg &
for _ in $(seq 100); do [ -S socket ] || sleep 0.1; done
echo 'show stat 7 4 -1' | socat - ./socket | grep -o '^web,a,'
[ "$(echo 'show stat web 4 -1' | socat - ./socket | cut -d , -f 1)" = '# pxname' ]
