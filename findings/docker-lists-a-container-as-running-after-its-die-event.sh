#!/usr/bin/env bash
# Docker 20.10.24 (Debian 12's docker.io).
# Guess: a list of containers that is requested after the event "die" no longer has that container.
# Seen: the container is listed as running until its network is removed, for 0.1 to 0.2 s. A request that inspects the
# container waits for that, so a list after such a request is right.
# Needs root, curl, docker.io and busybox-static. The daemon runs in namespaces of its own.
set -euo pipefail
[ "${1:-}" = inside ] || exec unshare --mount --net bash "$0" inside
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /etc/docker
export DOCKER_HOST=unix:///run/docker.sock
dockerd --data-root=/run/images --storage-driver=vfs &> /dev/null &
daemon=$!
trap 'kill $daemon; wait $daemon' EXIT
timeout 60 sh -c 'until docker ps; do sleep 0.5; done' &> /dev/null
tar -C /bin -c busybox | docker import - busybox > /dev/null
get() { curl -sS --unix-socket /run/docker.sock "http://localhost/containers/$1"; }

exec 3< <(docker events --filter event=die 2> /dev/null)
docker run --detach --name short --publish 80 busybox /busybox sleep 2 > /dev/null
read -r -u 3 -t 30
[[ $(get json) == *'"State":"running"'* ]]
get short/json > /dev/null
[[ $(get json) == '[]' ]]
echo 'listed as running after "die", and gone after an inspection'
