#!/usr/bin/env bash
# PgBouncer 1.18.0: a second [pgbouncer] header, as at the top of an included file, resets the settings above it.
#
# Guess: a repeated section continues the first one, so an included file only changes what it sets.
# Seen: settings that have a default get it back, without a message. Here the port goes from 16432 to 6432. Without the
# header in the included file, the port stays.
#
# Needs Debian 12 with the libraries of pgbouncer, and setpriv if it runs as root. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'pgbouncer=1.18.0-*' >&2 2>/dev/null
dpkg --extract pgbouncer_*.deb package
program=(package/usr/sbin/pgbouncer)
if [ "$(id -u)" = 0 ]; then
  chown nobody .
  program=(setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups "${program[@]}")
fi
"${program[@]}" --version | sed -n 1p

cat >main.ini <<END
[pgbouncer]
listen_port = 16432
unix_socket_dir = $directory
%include $directory/limits.ini
END
expect() {
  printf '%b' "$1" >limits.ini
  seen=$(timeout 2 "${program[@]}" main.ini 2>&1 | grep -o 'PGSQL\.[0-9]*' || true)
  echo "with $1: $seen"
  [ "$seen" = "PGSQL.$2" ]
}
expect 'max_client_conn = 50\n' 16432
expect '[pgbouncer]\nmax_client_conn = 50\n' 6432
