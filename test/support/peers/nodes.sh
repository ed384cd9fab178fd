#!/usr/bin/env bash
# Installs the Node.js that nodes/package-lock.json pins, into a cache outside the checkout. Prints the
# directory that has its package.
set -euo pipefail
pinned=$(dirname "$0")/nodes
directory="${XDG_CACHE_HOME:-$HOME/.cache}/confetd-peers/nodes"
if ! cmp -s "$pinned/package-lock.json" "$directory/installed"; then
  mkdir -p "$directory"
  cp "$pinned"/package{,-lock}.json "$directory"
  (cd "$directory" && npm ci --loglevel=error --no-audit --no-fund --ignore-scripts --no-bin-links >&2)
  cp "$pinned/package-lock.json" "$directory/installed"
fi
echo "$directory/node_modules"
