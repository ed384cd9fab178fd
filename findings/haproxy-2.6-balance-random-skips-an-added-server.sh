#!/usr/bin/env bash
# HAProxy 2.6: with `balance random`, a server that is added at runtime can get no requests, though it is up.
#
# Guess: four servers of equal weight get a quarter of the requests each, whether they come from the file or were added.
# Seen in 2.6.12: of three added servers, the second gets none of 400 requests, and the file's server gets about half.
# With `balance roundrobin`, each gets 100.
#
# Needs Debian 12 with the libraries of haproxy, Python 3, and the TCP port 18992. Fails if the behaviour changes.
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
listen upstream
  bind 127.0.0.1:18992
  http-request return status 200 content-type text/plain lf-string %[req.hdr(x-name)]
END
for algorithm in random roundrobin; do
  cat >>haproxy.cfg <<END
listen $algorithm
  bind unix@$directory/$algorithm
  balance $algorithm
  http-send-name-header x-name
  server a 127.0.0.1:18992 weight 10
END
done

package/usr/sbin/haproxy -q -f haproxy.cfg &
for _ in $(seq 100); do [ -S socket ] || sleep 0.1; done
python3 - <<'END'
import collections, socket

def send(path, text):
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(path)
        s.sendall(text.encode())
        return s.makefile().read()

counts = {}
for backend in ("random", "roundrobin"):
    for name in "bcd":
        server = f"{backend}/{name}"
        send("socket", f"add server {server} 127.0.0.1:18992 weight 10; set server {server} state ready\n")
    counts[backend] = collections.Counter(send(backend, "GET / HTTP/1.0\r\n\r\n")[-1] for _ in range(400))
    status = [row.split(",")[17] for row in send("socket", f"show stat {backend} 4 -1\n").strip().splitlines()[1:]]
    print(backend, {name: counts[backend][name] for name in "abcd"}, status)
    assert status == ["no check"] * 4
assert sorted(counts["random"]) == ["a", "b", "d"]
assert list(counts["roundrobin"].values()) == [100] * 4
END
