#!/usr/bin/env bash
# HAProxy 2.6: a soft stop that arrives during a reload is lost.
#
# Guess: a master that is reloading (SIGUSR2) handles a soft stop (SIGUSR1) afterwards.
# Seen in 2.6.12: the master keeps running, and its port stays open. A second SIGUSR1 stops it.
#
# Needs Debian 12 with the libraries of haproxy, Python 3, and the TCP port 18994. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null || true; wait; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'haproxy=2.6.*' >&2 2>/dev/null
dpkg --extract haproxy_*.deb package
package/usr/sbin/haproxy -v | sed -n 1p

cat >haproxy.cfg <<END
frontend web
  mode http
  timeout client 60s
  bind 127.0.0.1:18994
  http-request return status 200
END
"$directory/package/usr/sbin/haproxy" -W -q -f "$directory/haproxy.cfg" &
python3 - $! <<'END'
import os, signal, socket, sys, time

master = int(sys.argv[1])

def accepts():
    with socket.socket() as client:
        return client.connect_ex(("127.0.0.1", 18994)) == 0

def becomes(expected):
    for _ in range(100):
        if accepts() == expected:
            return True
        time.sleep(0.1)
    return False

assert becomes(True)
time.sleep(1)
os.kill(master, signal.SIGUSR2)
time.sleep(0.01)
os.kill(master, signal.SIGUSR1)
time.sleep(3)
assert accepts()
print("3 s after the soft stop: the port is open")
os.kill(master, signal.SIGUSR1)
assert becomes(False)
print("after a second one: the port is closed")
END
