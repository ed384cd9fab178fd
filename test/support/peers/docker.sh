#!/usr/bin/env bash
# Installs a current client for Docker, with the plugins Compose and Buildx, which Debian 12 lacks, once, into a cache
# outside the checkout. Prints its directory, which is also the client's DOCKER_CONFIG. Needs micromamba.
set -euo pipefail
client=29.5.2 compose=5.5.1 buildx=0.34.1
directory="${XDG_CACHE_HOME:-$HOME/.cache}/confetd-peers/docker-$client-$compose-$buildx"
plugins=$directory/cli-plugins
if [ ! -x "$plugins/docker-buildx" ]; then
  micromamba create --yes --quiet --prefix "$directory" --channel conda-forge \
    "docker-cli=$client" "docker-compose=$compose" "docker-buildx=$buildx" >&2
  mkdir -p "$plugins"
  ln -sf ../bin/docker-compose "$plugins"
  # This build of Buildx reports the version 0.0.0, which Compose refuses as too old.
  install -m 755 /dev/stdin "$plugins/docker-buildx" <<SCRIPT
#!/bin/sh
[ "\$1" = docker-cli-plugin-metadata ] || exec '$directory/bin/docker-buildx' "\$@"
'$directory/bin/docker-buildx' "\$@" | sed 's/v0.0.0+unknown/v$buildx/'
SCRIPT
fi
echo "$directory"
