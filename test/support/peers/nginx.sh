#!/usr/bin/env bash
# Installs the newest nginx that the tests run, once, into a cache outside the checkout, and prints its directory.
# Needs micromamba.
set -euo pipefail
version=1.31.1
directory="${XDG_CACHE_HOME:-$HOME/.cache}/confetd-peers/nginx-$version"
[ -x "$directory/bin/nginx" ] || micromamba create --yes --quiet --prefix "$directory" --channel conda-forge "nginx=$version" >&2
echo "$directory"
