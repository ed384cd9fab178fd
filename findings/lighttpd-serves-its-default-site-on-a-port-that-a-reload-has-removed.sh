#!/usr/bin/env bash
# lighttpd 1.4.69: a port that is removed from the configuration stays open after a graceful restart (SIGUSR1).
#
# Guess: the port is closed, just as one that is added is opened.
# Seen: it answers with the default site until lighttpd is stopped. 1.4.79 does the same.
#
# Needs Debian 12 with lighttpd's libraries, curl and the ports 18080 and 18081. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill "$server"; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'lighttpd=1.4.69-*' >&2
dpkg-deb --extract lighttpd_*.deb package
package/usr/sbin/lighttpd -v

mkdir default extra
echo default >default/name
echo extra >extra/name
configure() {
  printf 'server.document-root = "%s"\nserver.port = 18080\nserver.errorlog = "%s"\n%s\n' \
    "$directory/default" "$directory/log" "$1" >lighttpd.conf
}
get() { curl -sm 5 --retry 20 --retry-delay 1 --retry-connrefused 127.0.0.1:18081/name; }

configure "\$SERVER[\"socket\"] == \":18081\" { server.document-root = \"$directory/extra\" }"
package/usr/sbin/lighttpd -D -m "$directory/package/usr/lib/lighttpd" -f "$directory/lighttpd.conf" &
server=$!
get | grep -x extra

configure ''
kill -USR1 "$server"
for _ in $(seq 100); do [ "$(grep -c 'server started' log)" = 2 ] || sleep 0.1; done
get | grep -x default
