#!/usr/bin/env bash
# Builds etcd, etcdctl and etcdutl of the versions in go.mod and etcd-3.7/go.mod, once, into a cache outside the
# checkout, and the benchmark's load program whenever its source has changed.
# Needs Go 1.27 and a module proxy. Takes two CPU minutes for each version.
set -euo pipefail
cd "$(dirname "$0")"
new=
trap 'rm -rf "$new"' EXIT

# Builds the etcd of the module in $1, and sets version and directory.
build_etcd() {
  version=$(sed -n 's|^.*go.etcd.io/etcd/server/v3 v\([0-9.]*\).*$|\1|p' "$1/go.mod")
  directory="${XDG_CACHE_HOME:-$HOME/.cache}/confetd-peers/$version"
  [ ! -x "$directory/etcd" ] || return 0
  mkdir -p "$(dirname "$directory")"
  new=$(mktemp -d "$directory.XXXXXX")
  # Debian's Go doesn't download newer toolchains by default.
  GOTOOLCHAIN=auto go -C "$1" build -trimpath -buildvcs=false -ldflags='-s -w' -o "$new/" tool
  mv "$new/server" "$new/etcd"
  chmod 755 "$new"
  # A concurrent build may have finished first, with the same result.
  mv -T "$new" "$directory" 2>/dev/null || [ -x "$directory/etcd" ]
  rm -rf "$new"
}

build_etcd etcd-3.7
build_etcd .
checksum=$(cat load/*.go | sha256sum)
if [ "$checksum" != "$(cat "$directory/etcd-load.sha256" 2>/dev/null)" ]; then
  GOTOOLCHAIN=auto go build -trimpath -buildvcs=false -ldflags='-s -w' -o "$directory/etcd-load.$$" ./load
  mv "$directory/etcd-load.$$" "$directory/etcd-load"
  echo "$checksum" >"$directory/etcd-load.sha256"
fi
echo "etcd $version is in $directory"
