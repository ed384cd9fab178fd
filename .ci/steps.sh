# shellcheck shell=bash
# Sourced by .ci/run and by each script in .ci/parts. Every step runs, even if an earlier one has failed.
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit
export CI=1
REPORTS=out/ci/$(basename "$0")
rm -rf "$REPORTS"
mkdir -p "$REPORTS"
touch "$REPORTS"/{passed,failed}-steps
export TEST_LEFT_RUNNING=$PWD/$REPORTS/left-running
MACHINE_NODE=$(command -v node)

# step NAME COMMAND…
step() {
  local name=$1 start=$SECONDS
  shift
  echo "::: $name: $*"
  if "$@"; then
    echo "::: $name: passed in $((SECONDS - start)) s"
    echo "$name" >>"$REPORTS/passed-steps"
  else
    echo "::: $name: FAILED after $((SECONDS - start)) s"
    echo "$name" >>"$REPORTS/failed-steps"
  fi
}

# tests NAME VITEST-ARGUMENT…
tests() {
  local name=$1
  shift
  # For the command that repeats a failed file.
  env | sed -nE '/^TEST_(NIGHTLY|SEED|E2E_PEER|EXECUTABLE|OLDEST_NODE|TIMING)=/p' | sort >"$REPORTS/$name.env"
  [ "$(command -v node)" = "$MACHINE_NODE" ] || echo "PATH=$(dirname "$(command -v node)"):\$PATH" >>"$REPORTS/$name.env"
  step "$name" npx vitest run --outputFile.json="$REPORTS/$name.json" "$@"
}

build() {
  step install npm ci
  step build npm run --silent build
}

# with_executable COMMAND…: has the command's tests start out/confetd instead of the npm package.
with_executable() {
  ln -sf confetd out/confetctl
  TEST_EXECUTABLE=$PWD/out/confetd "$@"
}

# Debian's packages that the unit tests use.
UNIT_PACKAGES=(acl attr haproxy nginx-light)
# Those that all tests use. Debian's etcd is the last one with the v2 API.
PACKAGES=(
  "${UNIT_PACKAGES[@]}"
  bind9-dnsutils bindfs certbot chromium curl debhelper debootstrap iproute2 jq pebble rsync shellcheck systemd-container
  etcd-client etcd-server patroni postgresql python3-dotenv python3-etcd python3-etcd3 python3-yaml redis-server
  apache2 bind9 bird2 caddy dnsmasq keepalived knot libfcgi-bin lighttpd mosquitto nsd openssh-server
  pgbouncer php-fpm prometheus rsyslog squid stunnel4 supervisor unbound varnish
  libnginx-mod-http-js libnginx-mod-http-lua
)

require_root() {
  if [ "$(id -u)" -ne 0 ]; then
    echo "$0 needs root: it installs packages, and tests with other accounts. Without root, run: npm run test:all" >&2
    exit 2
  fi
}

# install_packages PACKAGE…: installs those that are missing, and makes a test fail if its program is missing.
install_packages() {
  require_root
  export TEST_REQUIRE_PEERS=1
  local missing=() package
  for package in "$@"; do
    [ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
  done
  if [ ${#missing[@]} -gt 0 ]; then
    # The tests start the services themselves.
    local policy=/usr/sbin/policy-rc.d
    [ -e $policy ] || printf '#!/bin/sh\nexit 101\n' | install -m 755 /dev/stdin $policy
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"
  fi
}

# Builds the etcd that confetd is compared with. Needs Go.
install_etcd() {
  local built
  built=$(test/support/peers/build.sh)
  echo "$built"
  PATH="${built##* is in }:$PATH"
}

install_nodes() {
  NODES=$(test/support/peers/nodes.sh)
  export TEST_OLDEST_NODE=$NODES/oldest/bin/node
}

# Installs the programs that all tests use. Needs Go and micromamba.
install_peers() {
  install_packages "${PACKAGES[@]}"
  install_etcd
  test/support/peers/hashicorp.sh
  test/support/peers/nginx.sh
  test/support/peers/haproxy.sh 3.2
}

# Prints the failures and, as the last line, the total of all reports. Exits with 1 if a step has failed.
finish() {
  echo "::: $SECONDS s in all"
  node .ci/report.ts "$REPORTS" | tee "$REPORTS/summary"
  [ ! -s "$REPORTS/failed-steps" ]
  exit
}
