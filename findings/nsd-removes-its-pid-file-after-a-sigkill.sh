#!/usr/bin/env bash
# NSD 4.6: after a SIGKILL of the process that its PID file names, the file is removed as after a clean stop.
#
# Guess: a killed daemon can't clean up, so a PID file that is left behind tells a crash from a stop on purpose.
# Seen: the file names "nsd: xfrd". When that is killed, its child "nsd: main" logs "signal received, shutting down"
# and removes the file. The file stays only if "nsd: main" is killed instead.
#
# Needs Debian 12 with the libraries of nsd, and the TCP and UDP port 15353. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'pkill -KILL -f "$directory/nsd.conf" || true; rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'nsd=4.6.*' >&2 2>/dev/null
dpkg --extract nsd_*.deb package
package/usr/sbin/nsd -v 2>&1 | sed -n 1p

cat >nsd.conf <<END
server:
  ip-address: 127.0.0.1@15353
  username: ""
  database: ""
  zonesdir: "$directory"
  xfrdir: "$directory"
  xfrdfile: "$directory/xfrd.state"
  zonelistfile: "$directory/zone.list"
  pidfile: "$directory/nsd.pid"
  logfile: "$directory/nsd.log"
remote-control:
  control-enable: no
END

wait_until() {
  for _ in $(seq 100); do
    ! "$@" >/dev/null 2>&1 || return 0
    sleep 0.1
  done
  return 1
}
has_exited() { ! pgrep -f "$directory/nsd.conf"; }
start() {
  rm -f nsd.log
  package/usr/sbin/nsd -c "$directory/nsd.conf"
  wait_until grep 'nsd started' nsd.log
}
# kill_process PID: prints what has become of the PID file.
kill_process() {
  kill -KILL "$1"
  wait_until has_exited
  if [ -e nsd.pid ]; then echo stays; else echo removed; fi
}

start
name=$(cat "/proc/$(cat nsd.pid)/comm")
named=$(kill_process "$(cat nsd.pid)")
echo "SIGKILL of '$name', which the PID file names: the file is $named; $(tail -n 1 nsd.log)"
start
child=$(kill_process "$(pgrep --parent "$(cat nsd.pid)" 'nsd: main')")
echo "SIGKILL of 'nsd: main': the file $child"
[ "$name/$named/$child" = 'nsd: xfrd/removed/stays' ]
