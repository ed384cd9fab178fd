#!/usr/bin/env bash
# Builds consul-template and installs the Consul that it needs, once, into a cache outside the checkout.
# Needs Go with a module proxy, and micromamba.
set -euo pipefail
directory="${XDG_CACHE_HOME:-$HOME/.cache}/confetd-peers/consul"
if [ ! -x "$directory/consul-template" ]; then
  GOTOOLCHAIN=auto GOBIN="$directory" go install -trimpath -ldflags='-s -w' \
    github.com/hashicorp/consul-template@v0.41.1
fi
if [ ! -x "$directory/consul" ]; then
  new=$(mktemp -d)
  trap 'rm -rf "$new"' EXIT
  micromamba create --yes --quiet --prefix "$new" --channel conda-forge consul=1.7.3 >&2
  install "$new/bin/consul" "$directory/consul"
fi
echo "consul-template and consul are in $directory"
