#!/usr/bin/env bash
# HAProxy 2.6: `set map` gives the answer of a success, but changes nothing, if the map's converter can't use the value.
#
# Guess: it refuses the value as `add map` does, with "unable to parse".
# Seen in 2.6.12, for a host name in a map that `map_str_ip` reads: `add map` refuses it. `set map` answers with an empty
# line, as it does for an address, and the entry keeps its previous value. By hand, 3.4.7 refused it in both commands.
#
# Needs Debian 12 with the libraries of haproxy, and Python 3. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'haproxy=2.6.*' >&2 2>/dev/null
dpkg --extract haproxy_*.deb package
package/usr/sbin/haproxy -v | sed -n 1p

echo 'shop 192.0.2.1' >targets.map
cat >haproxy.cfg <<END
global
  stats socket $directory/socket level admin
frontend web
  mode http
  timeout client 1s
  bind unix@$directory/web
  http-request set-dst req.hdr(host),map_str_ip(targets.map)
END
package/usr/sbin/haproxy -q -f haproxy.cfg &
for _ in $(seq 100); do [ -S socket ] || sleep 0.1; done

python3 - <<'END'
import socket

def ask(command):
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect('socket')
        connection.sendall(f'{command}\n'.encode())
        answer = connection.makefile().read().strip()
    print(f'{command}: {answer!r}')
    return answer

assert ask('set map targets.map shop 192.0.2.2') == ''
assert 'unable to parse' in ask('add map targets.map blog blog.example')
assert ask('set map targets.map shop shop.example') == ''
assert ask('show map targets.map').endswith('shop 192.0.2.2')
END
