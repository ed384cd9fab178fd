#!/usr/bin/env bash
# Installs the versions of Node.js that confetd supports, as nodes/package-lock.json pins them, into a cache outside the
# checkout. Prints the paths of their programs, oldest first and separated by colons, for TEST_NODES.
set -euo pipefail
pinned=$(dirname "$0")/nodes
directory="${XDG_CACHE_HOME:-$HOME/.cache}/confetd-peers/nodes"
if ! cmp -s "$pinned/package-lock.json" "$directory/installed"; then
  mkdir -p "$directory"
  cp "$pinned"/package{,-lock}.json "$directory"
  (cd "$directory" && npm ci --loglevel=error --no-audit --no-fund --ignore-scripts --no-bin-links >&2)
  cp "$pinned/package-lock.json" "$directory/installed"
fi
paths=("$directory"/node_modules/node-*/bin/node)
(IFS=: && echo "${paths[*]}")
