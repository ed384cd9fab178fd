#!/usr/bin/env bash
# clients.sh [NAME…]: installs the clients that only the nightly run tests, by default all of clients.txt, each once, into
# a cache outside the checkout. Needs micromamba, Python with pip, and Maven.
set -euo pipefail
cd "$(dirname "$0")"
cache="${XDG_CACHE_HOME:-$HOME/.cache}/confetd-peers"
mkdir -p "$cache"
work=$(mktemp -d "$cache/new.XXXXXX")
trap 'rm -rf "$work"' EXIT

# conda_program DIRECTORY PACKAGE PROGRAM
conda_program() {
  micromamba create --yes --quiet --prefix "$work/$3" --channel conda-forge --no-deps "$2"
  install -D -t "$1" "$work/$3/bin/$3"
}

# Each of these installs a version into a directory: NAME DIRECTORY VERSION
etcd3gw() { python3 -m pip install --quiet --target "$1" "etcd3gw==$2"; }
grpcurl() { conda_program "$1" "grpcurl=$2" grpcurl; }
kube-apiserver() { conda_program "$1" "kubernetes-server=$2" kube-apiserver; }
kubectl() { conda_program "$1" "kubernetes-client=$2" kubectl; }
jetcd() {
  mvn --batch-mode --quiet --file jetcd.pom.xml -Djetcd.version="$2" -DoutputDirectory="$1" \
    org.apache.maven.plugins:maven-dependency-plugin:3.6.1:copy-dependencies
}

while read -r -u 3 name version; do
  [[ $# = 0 || " $* " = *" $name "* ]] || continue
  directory="$cache/$name-$version"
  if [ ! -d "$directory" ]; then
    "$name" "$work/$name-$version" "$version" >&2
    mv -T "$work/$name-$version" "$directory"
  fi
  echo "$name $version is in $directory"
done 3<clients.txt
