#!/usr/bin/env bash
# etcd 3.7: a range with `keys_only` says that a key has no lease, although it has one.
#
# Guess: the option leaves out the values and nothing else, as in 3.6. So a client can list the owners of locks or
# registrations without reading their values.
# Seen: 3.6.17 returns the lease with the key. 3.7.5 returns the revisions and the version, but no lease, which reads as
# the lease 0. Without `keys_only`, both return it.
#
# Needs Go, python3, and the TCP ports 12379 and 12380. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
export GOTOOLCHAIN=auto
for version in 3.6.17 3.7.5; do
  mkdir "$directory/$version"
  cd "$directory/$version"
  go mod init finding
  go get "go.etcd.io/etcd/server/v3@v$version" 2>/dev/null
  go build -trimpath -o etcd go.etcd.io/etcd/server/v3
done
cd "$directory"

python3 - <<'END'
import json, subprocess, urllib.request

def call(path, **request):
    with urllib.request.urlopen(f'http://127.0.0.1:12379/v3/{path}', json.dumps(request).encode()) as response:
        return json.load(response)

def leases(version):
    """Returns the lease of a key in a plain range, and in one with keys_only."""
    etcd = subprocess.Popen(
        ['timeout', '60', f'{version}/etcd', f'--data-dir={version}/data',
         '--listen-client-urls=http://127.0.0.1:12379', '--advertise-client-urls=http://127.0.0.1:12379',
         '--listen-peer-urls=http://127.0.0.1:12380'],
        stderr=subprocess.PIPE, text=True)
    try:
        next(line for line in etcd.stderr if 'serving client traffic' in line)
        call('lease/grant', ID=7, TTL=60)
        call('kv/put', key='YQ==', value='YQ==', lease=7)
        pairs = [call('kv/range', key='YQ==', keys_only=keys_only)['kvs'][0] for keys_only in (False, True)]
        print(version, 'with keys_only:', pairs[1])
        return [pair.get('lease') for pair in pairs]
    finally:
        etcd.terminate()
        etcd.communicate()

assert leases('3.6.17') == ['7', '7']
assert leases('3.7.5') == ['7', None]
END
