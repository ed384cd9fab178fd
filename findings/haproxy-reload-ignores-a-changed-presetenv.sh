#!/usr/bin/env bash
# HAProxy 2.6 with a master: a reload ignores the new value of a `presetenv`, although it applies that of a `setenv`.
#
# Guess: a reload reads the file as a start does, so both variables get their new values.
# Seen in 2.6.12: the answer changes from "old old" to "new old". The master keeps the variables of the previous file in
# its own environment, and `presetenv` leaves a variable alone that is set.
#
# Needs Debian 12 with the libraries of haproxy, and curl. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'haproxy=2.6.*' >&2 2>/dev/null
dpkg --extract haproxy_*.deb package
package/usr/sbin/haproxy -v | sed -n 1p

configure() {
  cat >haproxy.cfg <<END
global
  setenv SET $1
  presetenv PRESET $1
frontend site
  mode http
  timeout client 1s
  bind unix@$directory/site
  http-request return status 200 content-type text/plain string "\$SET \$PRESET"
END
}

# Prints the first answer that begins with a word.
answer() {
  for _ in $(seq 100); do
    curl --silent --max-time 1 --unix-socket site http://site/ | grep "^$1" && return
    sleep 0.1
  done
}

configure old
package/usr/sbin/haproxy -q -W -f "$directory/haproxy.cfg" &
before=$(answer old)
configure new
# The master ignores the signal until it has finished its own start.
sleep 2
kill -USR2 $!
after=$(answer new)
echo "before the reload: $before; after it: $after"
[ "$before, $after" = 'old old, new old' ]
