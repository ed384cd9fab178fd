#!/usr/bin/env bash
# Knot DNS 3.2: with `zonefile-load: difference`, only the first edit of a zone file without a new serial is served.
#
# Guess: Knot either always raises the serial by itself, or always refuses such an edit.
# Seen in 3.2.6 with `zonefile-sync: -1`: it raises the serial for the first edit. It ignores the second one, logs that
# it can't apply its journal, and `knotc --blocking zone-reload` still prints OK and exits with 0.
#
# Needs Debian 12 with the libraries of knot, and the TCP and UDP port 15354. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'knot=3.2.*' >&2 2>/dev/null
dpkg --extract knot_*.deb package
package/usr/sbin/knotd --version

cat >knot.conf <<END
server:
  rundir: $directory
  listen: 127.0.0.1@15354
database:
  storage: $directory
zone:
  - domain: a.test
    file: $directory/a.zone
    zonefile-load: difference
    zonefile-sync: -1
END
control() { package/usr/sbin/knotc -c knot.conf --blocking "$@"; }
write_zone() { printf '$TTL 60\n@ SOA ns hostmaster 1 60 60 60 60\n@ NS ns\nns A 192.0.2.1\n%s TXT x\n' "$1" >a.zone; }
served() { control zone-read a.test 2>/dev/null | awk '$4 == "TXT" { print $2 }'; }

write_zone original
package/usr/sbin/knotd -c knot.conf >log 2>&1 &
for _ in $(seq 100); do [ -z "$(served)" ] || break; sleep 0.1; done
for edit in first second; do
  write_zone $edit
  answer=$(control zone-reload a.test)
  echo "$edit edit: $answer, and Knot serves $(served)"
  [ "$(served)" = first.a.test. ]
done
grep -m1 -o 'failed to apply journal.*' log
