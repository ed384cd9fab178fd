#!/usr/bin/env bash
# HAProxy: a `stats socket` takes its prefix from `unix-bind`, but not its mode.
#
# Guess: `unix-bind prefix DIRECTORY/ mode 660` applies as a whole to a socket, or not at all.
# Seen in 2.6.12 and 3.2.26: both sockets are created in that directory. That of `bind` has the mode 660, and the
# `stats socket` has 755, from the umask, so its group can't connect. There is no warning. The manual names only `bind`
# statements for `unix-bind`.
#
# Needs Debian 12 with the libraries of haproxy. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'haproxy=2.6.*' >&2 2>/dev/null
dpkg --extract haproxy_*.deb package
package/usr/sbin/haproxy -v | sed -n 1p

cat >haproxy.cfg <<END
global
  unix-bind prefix $directory/ mode 660
  stats socket unix@stats
frontend site
  timeout client 1s
  bind unix@site
END
umask 022
package/usr/sbin/haproxy -f haproxy.cfg &
for _ in $(seq 100); do
  if [ -S site ] && [ -S stats ]; then break; fi
  sleep 0.1
done
modes="bind $(stat --format %a site), stats socket $(stat --format %a stats)"
echo "$modes"
[ "$modes" = 'bind 660, stats socket 755' ]
