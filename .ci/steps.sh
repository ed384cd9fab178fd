# Sourced by .ci/run and .ci/nightly. Every step runs, even if an earlier one has failed.
cd "$(dirname "${BASH_SOURCE[0]}")/.."
export CI=1
rm -rf out/ci
mkdir -p out/ci
: >out/ci/failed-steps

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

# Debian's packages that the tests use. Its etcd is the last one with the v2 API.
PACKAGES=(
  acl attr bindfs chromium curl debhelper debootstrap iproute2 systemd-container
  etcd-client etcd-server patroni postgresql python3-etcd python3-etcd3 redis-server
  apache2 bind9 bird2 caddy dnsmasq haproxy keepalived knot libfcgi-bin lighttpd mosquitto nginx-light nsd openssh-server
  pgbouncer php-fpm prometheus rsyslog squid stunnel4 supervisor unbound varnish
)

# install_peers [PACKAGE…]: installs the programs that the tests use, and makes a test fail if its program is missing.
install_peers() {
  if [ "$(id -u)" -ne 0 ]; then
    echo "$0 needs root: it installs packages, and tests with other accounts. Without root, run: npm run test:all" >&2
    exit 2
  fi
  export TEST_REQUIRE_PEERS=1
  local missing=() package
  for package in "${PACKAGES[@]}" "$@"; do
    [ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
  done
  if [ ${#missing[@]} -gt 0 ]; then
    # The tests start the services themselves.
    local policy=/usr/sbin/policy-rc.d
    [ -e $policy ] || printf '#!/bin/sh\nexit 101\n' | install -m 755 /dev/stdin $policy
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"
  fi
  local built
  built=$(test/support/peers/build.sh)
  echo "$built"
  PATH="${built##* is in }:$PATH"
  test/support/peers/hashicorp.sh
  TEST_NODES=$(test/support/peers/nodes.sh)
  export TEST_NODES
}

# Prints the total of all reports as the last line, and exits.
finish() {
  local failed_steps
  mapfile -t failed_steps <out/ci/failed-steps
  echo "::: $SECONDS s in all"
  node .ci/report.mjs "${failed_steps[@]}"
  [ ${#failed_steps[@]} -eq 0 ]
  exit
}
