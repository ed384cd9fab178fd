#!/usr/bin/env bash
# HAProxy 2.6: a server that is added at runtime gets health checks while it is still in maintenance.
#
# Guess: maintenance suspends health checks, as it does for a server that is `disabled` in the file.
# Seen: after `add server` and `enable health`, both servers have the status MAINT, but the added one is checked.
#
# Needs Debian 12 with the libraries of haproxy, Python 3, and the TCP port 18991. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'haproxy=2.6.*' >&2 2>/dev/null
dpkg --extract haproxy_*.deb package
package/usr/sbin/haproxy -v | sed -n 1p

cat >haproxy.cfg <<END
global
  stats socket $directory/socket level admin
defaults
  mode http
  timeout connect 1s
  timeout client 1s
  timeout server 1s
listen web
  bind unix@$directory/front
  option httpchk
  http-check send uri-lf /%[srv_name]
  server from-file 127.0.0.1:18991 check inter 100ms disabled
END
send() {
  python3 -c '
import socket, sys
s = socket.socket(socket.AF_UNIX)
s.connect("socket")
s.sendall(sys.argv[1].encode() + b"\n")
print(s.makefile().read().strip())' "$1"
}

touch from-file added
python3 -m http.server --bind 127.0.0.1 18991 >/dev/null 2>requests &
package/usr/sbin/haproxy -q -f haproxy.cfg &
for _ in $(seq 100); do [ -S socket ] || sleep 0.1; done
send 'add server web/added 127.0.0.1:18991 check inter 100ms; enable health web/added'
sleep 3
status=$(send 'show stat web 4 -1' | cut -d, -f18 | tail -n +2 | xargs)
from_file=$(grep -c /from-file requests || true) added=$(grep -c /added requests || true)
echo "status: $status; checks in 3 s: $from_file of the file's server, $added of the added one"
[ "$status" = 'MAINT MAINT' ]
[ "$from_file" = 0 ]
[ "$added" -gt 0 ]
