#!/usr/bin/env bash
# etcd 3.6: the only member of a cluster waits for a random part of its election timeout at each restart.
#
# Guess: it needs nobody's vote and logs "started as single-node; fast-forwarding election ticks", so it elects itself
# at once or after one tick, and the time of a restart tells how much work etcd has to do.
# Seen: it skips 9 ticks of a timeout that Raft draws from 10 to 19 ticks. With the default of 100 ms a tick, it is
# idle for 0.1 to 1 s before the election, although it has no keys to load.
#
# Needs Go, python3, and the TCP ports 12379 and 12380. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
export GOTOOLCHAIN=auto
go mod init finding
go get go.etcd.io/etcd/server/v3@v3.6.17 2>/dev/null
go build -trimpath -o etcd go.etcd.io/etcd/server/v3
./etcd --version | sed -n 1p

python3 - <<'END'
import subprocess, time

def start():
    """Returns the milliseconds from the skipped ticks to the election."""
    etcd = subprocess.Popen(
        ['timeout', '30', './etcd', '--data-dir=data',
         '--listen-client-urls=http://127.0.0.1:12379', '--advertise-client-urls=http://127.0.0.1:12379',
         '--listen-peer-urls=http://127.0.0.1:12380'],
        stderr=subprocess.PIPE, text=True)
    skipped = election = None
    for line in etcd.stderr:
        if 'fast-forwarding election ticks' in line:
            skipped = time.monotonic()
        if 'is starting a new election' in line:
            election = time.monotonic()
        if 'serving client traffic' in line:
            break
    etcd.terminate()
    etcd.communicate()
    return round((election - skipped) * 1000)

start()
waits = sorted(start() for _ in range(15))
print('ms before the election, in 15 restarts:', *waits)
assert waits[-1] - waits[0] > 350
END
