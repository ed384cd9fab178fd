#!/usr/bin/env bash
# Caddy 2.6.2: after a reload that fails because one address can't be opened, the rejected configuration is served on
# the addresses that were opened before it.
#
# Guess: a failed reload changes nothing, as the documentation of the endpoint /load says.
# Seen: `caddy reload` exits with 1, and the new site answers on its other address, also after the old configuration
# has been loaded again. Debian 12 and 13 have this version; 2.11.2 closes the address.
#
# Needs Debian 12, curl and the ports 12019, 18080 and 18081. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill "$server"; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'caddy=2.6.2-*' >&2
dpkg-deb --extract caddy_*.deb package
export PATH=$directory/package/usr/bin:$PATH XDG_CONFIG_HOME=$directory XDG_DATA_HOME=$directory
caddy version

printf '{\n admin 127.0.0.1:12019\n}\n:18080 {\n respond old\n}\n' >old
# No host has the address 192.0.2.1.
{ cat old; printf ':18081 {\n bind 127.0.0.1 192.0.2.1\n respond rejected\n}\n'; } >new
caddy run --adapter caddyfile --config old 2>log &
server=$!
curl -s --retry 20 --retry-delay 1 --retry-connrefused 127.0.0.1:18080 | grep -x old

if caddy reload --adapter caddyfile --config new 2>error; then exit 1; fi
grep -o 'cannot assign requested address' error
caddy reload --force --adapter caddyfile --config old 2>/dev/null
curl -sm 5 127.0.0.1:18081 | grep -x rejected
