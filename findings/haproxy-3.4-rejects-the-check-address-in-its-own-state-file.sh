#!/usr/bin/env bash
# HAProxy 3.4.7: the address of a health check can't be loaded from a server state file.
#
# Guess: HAProxy accepts the address that it has itself shown in `show servers state`, as 3.2.26 does.
# Seen: "server-state partially applied for server 'web/a', invalid addr '127.0.0.2'". With "-" in that column, there is no
# such warning, and the check has the address of the configuration.
#
# Needs Debian 12 or newer, and Python 3. Downloads Debian's packages of HAProxy 3.2 and 3.4. Fails if the behaviour changes.
set -euo pipefail
download=$(dirname "$0")/../test/support/peers/haproxy.sh
old=$("$download" 3.2)
new=$("$download" 3.4)
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"

cat >haproxy.cfg <<END
global
  maxconn 10
  stats socket unix@stats.sock
  server-state-file state
backend web
  timeout connect 1s
  timeout server 1s
  load-server-state-from-file global
  server a 127.0.0.1:81 check addr 127.0.0.2 inter 1h
END

# Starts this HAProxy, writes its messages to `log` and its state to `state`, and stops it.
start_and_save() {
  "$1" -D -p pid -f haproxy.cfg 2>log
  python3 -c '
import socket
stats = socket.socket(socket.AF_UNIX)
stats.connect("stats.sock")
stats.sendall(b"show servers state\n")
print(stats.makefile().read(), end="")' >state
  kill "$(cat pid)"
}

for haproxy in "$old" "$new"; do
  "$haproxy" -v | sed -n 1p
  echo 1 >state
  start_and_save "$haproxy"
  start_and_save "$haproxy"
  warnings=$(grep -c "invalid addr '127.0.0.2'" log || true)
  echo "warnings about the address: $warnings"
  [ "$warnings" = "$([ "$haproxy" = "$new" ] && echo 1 || echo 0)" ]
done

sed -i 's/127\.0\.0\.2/-/g' state
start_and_save "$new"
[ "$(grep -c 'invalid addr' log)" = 0 ]
grep ' a .* 127.0.0.2 ' state
