#!/usr/bin/env bash
# Installs the Consul and the Vault that the tests of their backends run, once, into a cache outside the checkout.
# Needs micromamba.
set -euo pipefail
directory="${XDG_CACHE_HOME:-$HOME/.cache}/confetd-peers/hashicorp"
if [ ! -x "$directory/vault" ]; then
  new=$(mktemp -d)
  trap 'rm -rf "$new"' EXIT
  micromamba create --yes --quiet --prefix "$new/env" --channel conda-forge consul=1.7.3 vault=2.0.1 >&2
  install -D -t "$directory" "$new/env/bin/consul" "$new/env/bin/vault"
fi
echo "consul and vault are in $directory"
