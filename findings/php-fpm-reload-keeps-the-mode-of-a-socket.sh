#!/usr/bin/env bash
# PHP-FPM 8.2: a reload doesn't apply a new listen.mode.
#
# Guess: SIGUSR2 executes PHP-FPM anew with the whole configuration, so the socket gets the mode in the file.
# Seen: the new master inherits the socket as it is, and logs "ready to handle connections" without a warning. The mode
# changes only with a restart, so a socket that was meant to be closed to other users stays open to them.
#
# Needs Debian 12 with the libraries of php8.2-fpm. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
master=
trap '[ -z "$master" ] || kill "$master"; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'php8.2-fpm=8.2.*' >&2 2>/dev/null
dpkg --extract php8.2-fpm_*.deb package
program=$directory/package/usr/sbin/php-fpm8.2
"$program" -n -v | sed -n 1p

configure() {
  cat >fpm.conf <<END
[global]
error_log = $directory/log
[site]
user = nobody
listen = $directory/site.sock
listen.mode = $1
pm = ondemand
pm.max_children = 1
END
}
start() {
  "$program" -n -F -y "$directory/fpm.conf" 2>/dev/null &
  master=$!
}
# expect WHEN COUNT MODE: waits until PHP-FPM has been ready COUNT times.
expect() {
  timeout 20 sh -c "until [ \"\$(grep -sc 'ready to handle' log)\" = $2 ]; do sleep 0.1; done"
  echo "$1: $(stat -c %a site.sock)"
  [ "$(stat -c %a site.sock)" = "$3" ]
}

configure 0666
start
expect 'started with 0666' 1 666
configure 0600
kill -USR2 "$master"
expect 'reloaded with 0600' 2 666
kill "$master"
wait "$master"
start
expect 'restarted with 0600' 3 600
