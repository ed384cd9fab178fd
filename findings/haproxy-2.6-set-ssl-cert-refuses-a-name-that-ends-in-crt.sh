#!/usr/bin/env bash
# HAProxy 2.6.12: a certificate whose name ends in `.crt` can't be replaced under the name that `show ssl cert` lists.
#
# Guess: `set ssl cert site.crt` updates the certificate of `bind … ssl crt site.crt`, as it does in 3.0.11.
# Seen: "Can't replace a certificate which is not referenced by the configuration!". HAProxy takes `.crt` for the type
# of the payload and looks for `site`. With `set ssl cert site.crt.crt`, the update succeeds.
#
# Needs Debian 12 with its package lists, the libraries that its haproxy depends on, openssl and python3. Fails if the
# behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
process=
trap '[ -z "$process" ] || kill "$process"; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download -qq 'haproxy=2.6.12-*' 2>/dev/null
dpkg-deb -x haproxy_*.deb package
package/usr/sbin/haproxy -v | grep -F 'version 2.6.12'

issue() {
  openssl req -x509 -nodes -subj /CN=site -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout key -out crt 2>/dev/null
  cat crt key
}
issue > site.crt
cat > haproxy.cfg <<END
global
  stats socket unix@admin.sock level admin
frontend f
  timeout client 5s
  bind unix@tls.sock ssl crt site.crt
END
package/usr/sbin/haproxy -f haproxy.cfg &
process=$!
for _ in $(seq 100); do [ -S admin.sock ] || sleep 0.1; done

# expect TEXT REQUEST: prints the lines of the response that contain the text, and fails if there are none.
expect() {
  printf '%s\n\n' "$2" | python3 -c '
import socket, sys
client = socket.socket(socket.AF_UNIX)
client.connect("admin.sock")
client.sendall(sys.stdin.buffer.read())
print(client.makefile().read())' | grep -F "$1"
}

renewed=$(issue)
expect 'site.crt' 'show ssl cert'
expect 'not referenced by the configuration' "set ssl cert site.crt <<"$'\n'"$renewed"
expect 'Transaction created for certificate site.crt!' "set ssl cert site.crt.crt <<"$'\n'"$renewed"
expect 'Success!' 'commit ssl cert site.crt'
