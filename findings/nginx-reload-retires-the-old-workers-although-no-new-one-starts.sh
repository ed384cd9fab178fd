#!/usr/bin/env bash
# nginx 1.22.1: a reload retires the running workers even if the master can't start a single new one.
#
# Guess: as with any other reload that fails, nginx keeps serving with the old configuration.
# Seen: the master logs an alert and stays, without workers. It needs two descriptors for each child, old workers
# included, so the usual limit of 1,024 open files allows about 500 of them. `worker_rlimit_nofile` doesn't raise that.
#
# Needs nginx and prlimit. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
cd "$directory"
nginx -v
echo 'daemon off; pid nginx.pid; error_log stderr; worker_rlimit_nofile 1024; events { worker_connections 8; }' > nginx.conf
nginx -p "$directory" -e stderr -c nginx.conf 2> log &
master=$!
trap 'kill "$master"; wait; rm -rf "$directory"' EXIT
sleep 1
[ "$(pgrep -c -P "$master")" = 1 ]

# One free descriptor is enough to read the configuration, but not for a socket pair.
free=0
while [ -e "/proc/$master/fd/$free" ]; do free=$((free + 1)); done
prlimit --pid "$master" --nofile="$((free + 1)):"
kill -HUP "$master"
sleep 1
grep 'failed while spawning' log
[ "$(pgrep -c -P "$master")" = 0 ]
echo 'the master has no workers'
