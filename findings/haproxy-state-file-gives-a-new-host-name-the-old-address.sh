#!/usr/bin/env bash
# HAProxy 2.6.12. Needs haproxy and socat.
# Guess: a server whose host name has changed is resolved again, since the state file records the previous name.
# Seen: the server shows the new name with the address of the old one, without a warning.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"

state_with() {
  cat >haproxy.cfg <<END
global
  maxconn 10
  stats socket unix@$1.sock
  server-state-file state
backend web
  timeout connect 1s
  timeout server 1s
  load-server-state-from-file global
  server a $1:80
END
  haproxy -D -p pid -f haproxy.cfg
  echo 'show servers state' | socat -t 5 - "unix:$1.sock" >state
  kill "$(cat pid)"
}

echo 1 >state
# HAProxy takes 127.2 for a host name, which resolves to 127.0.0.2.
state_with 127.2
state_with 127.3
grep ' a 127.0.0.2 .* 127.3 80 ' state
