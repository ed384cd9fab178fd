# Sourced by .ci/run and .ci/nightly. Every step runs, whatever became of the ones before it.
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export CI=1
rm -rf out/ci
mkdir -p out/ci
: >out/ci/failed-steps
: >out/ci/background.log

# step NAME COMMAND…
step() {
  local name=$1 start=$SECONDS
  shift
  echo "::: $name: $*"
  if "$@"; then
    echo "::: $name: passed in $((SECONDS - start)) s"
  else
    echo "::: $name: FAILED after $((SECONDS - start)) s"
    echo "$name" >>out/ci/failed-steps
  fi
}

# tests NAME VITEST-ARGUMENT…
tests() {
  local name=$1
  shift
  step "$name" npx vitest run --outputFile.json="out/ci/$name.json" "$@"
}

# Runs a step beside the following ones. `finish` waits for it and prints its output.
in_background() {
  "$@" >>out/ci/background.log 2>&1 &
}

# Programs that the tests use, as far as they are missing. Each step that needs one fails without it.
install_peers() {
  export TEST_REQUIRE_PEERS=1
  local packages=() sudo=() package
  [ "$(id -u)" -eq 0 ] || sudo=(sudo)
  command -v nginx >/dev/null || packages+=(nginx-light)
  command -v haproxy >/dev/null || packages+=(haproxy)
  # A current etcd needs Go; without it, Debian's has to do.
  local built
  if command -v go >/dev/null && built=$(test/peers/build.sh); then
    echo "$built"
    export PATH="${built##* is in }:$PATH"
  else
    command -v etcd >/dev/null || packages+=(etcd-server)
    command -v etcdctl >/dev/null || packages+=(etcd-client)
  fi
  for package in "$@"; do
    [ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || packages+=("$package")
  done
  [ ${#packages[@]} -eq 0 ] && return
  # The tests start the services themselves.
  local policy=/usr/sbin/policy-rc.d
  [ -e $policy ] || printf '#!/bin/sh\nexit 101\n' | "${sudo[@]}" install -m 755 /dev/stdin $policy
  "${sudo[@]}" apt-get update -qq
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${packages[@]}"
}

# Prints the total of all reports as the last line, and exits.
finish() {
  wait
  cat out/ci/background.log
  local failed_steps
  mapfile -t failed_steps <out/ci/failed-steps
  echo "::: $SECONDS s in all"
  node .ci/report.mjs "${failed_steps[@]}"
  [ ${#failed_steps[@]} -eq 0 ]
  exit
}
