#!/usr/bin/env bash
# etcdctl 3.4.23, API 2: `exec-watch KEY -- COMMAND` watches the last word of the command instead of the key.
#
# Guess: `exec-watch /foo -- echo changed` watches /foo, as the usage says.
# Seen: it watches /changed, and prints no warning. With `--recursive` directly before the key, it watches /foo.
#
# Needs Debian 12's etcd-server and etcd-client, and the TCP ports 12379 and 12380. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
url=http://127.0.0.1:12379
etcd --data-dir "$directory" --enable-v2 --listen-client-urls $url --advertise-client-urls $url \
  --listen-peer-urls http://127.0.0.1:12380 2>/dev/null &
trap 'kill $!; wait; rm -rf "$directory"' EXIT
export ETCDCTL_API=2 ETCDCTL_ENDPOINTS=$url
timeout 30 sh -c 'until etcdctl set /foo 1 >/dev/null 2>&1; do sleep 0.2; done'

requests() { timeout 3 etcdctl --debug exec-watch "$@" 2>&1 || true; }
requests /foo -- echo changed | grep -F '/v2/keys/changed?'
requests --recursive /foo -- echo changed | grep -F '/v2/keys/foo?'
