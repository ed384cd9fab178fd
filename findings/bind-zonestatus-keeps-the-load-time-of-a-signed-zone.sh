#!/usr/bin/env bash
# BIND 9.18: after a reload, `rndc zonestatus` keeps the old "last loaded" time of a zone with inline signing.
#
# Guess: "last loaded" is when named last read the zone's file, so it shows that a changed file has been loaded.
# Seen: that holds for a plain zone. The signed zone has the new serial, but still the time of named's start.
#
# Needs Debian 12 with the libraries of bind9, and the TCP and UDP ports 15353 and 19953. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; wait; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'bind9=1:9.18.*' 'bind9-utils=1:9.18.*' 'bind9-libs=1:9.18.*' >&2 2>/dev/null
for package in *.deb; do dpkg --extract "$package" package; done
LD_LIBRARY_PATH=$(echo "$directory"/package/usr/lib/*-linux-gnu)
export LD_LIBRARY_PATH
package/usr/sbin/named -v

write_zones() {
  printf '$TTL 60\n@ SOA ns hostmaster %s 60 60 60 60\n@ NS ns\nns A 192.0.2.1\n' "$1" | tee plain.zone >signed.zone
}
status() { package/usr/sbin/rndc -k key -p 19953 zonestatus "$1.test" 2>/dev/null | sed -n "s/^$2: //p"; }
wait_for_serial() {
  for _ in $(seq 100); do
    [ "$(status plain serial)$(status signed serial)" != "$1$1" ] || return 0
    sleep 0.1
  done
  return 1
}

echo "key control { algorithm hmac-sha256; secret \"$(head -c 16 /dev/urandom | base64)\"; };" >key
cat >named.conf <<END
include "$directory/key";
controls { inet 127.0.0.1 port 19953 allow { localhost; } keys { control; }; };
options {
  directory "$directory"; pid-file none; session-keyfile none; recursion no; dnssec-validation no;
  listen-on port 15353 { 127.0.0.1; }; listen-on-v6 { none; };
};
zone plain.test { type primary; file "plain.zone"; };
zone signed.test { type primary; file "signed.zone"; dnssec-policy default; inline-signing yes; };
END
write_zones 1
package/usr/sbin/named -g -c "$directory/named.conf" 2>log &
wait_for_serial 1
# The times are whole seconds.
sleep 2
plain=$(status plain 'last loaded') signed=$(status signed 'last loaded')
write_zones 5
package/usr/sbin/rndc -k key -p 19953 reload
wait_for_serial 5
sleep 2
echo "plain zone, serial 1 to 5: $plain, then $(status plain 'last loaded')"
echo "signed zone, serial 1 to 5: $signed, then $(status signed 'last loaded')"
[ "$(status plain 'last loaded')" != "$plain" ]
[ "$(status signed 'last loaded')" = "$signed" ]
