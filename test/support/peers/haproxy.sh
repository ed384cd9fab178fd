#!/usr/bin/env bash
# haproxy.sh BRANCH: unpacks Debian's package of a branch of HAProxy, such as 3.4, with its libraries, once, into a cache
# outside the checkout, and prints the path of the program. Needs Debian 12 or newer, but not root: it downloads from the
# mirror that apt is configured with, and installs nothing.
set -euo pipefail
branch=$1
directory="${XDG_CACHE_HOME:-$HOME/.cache}/confetd-peers/haproxy-$branch"
work="$directory/apt"

# With package lists of its own, and as if no package were installed.
private_apt() {
  apt-get -qq -o "Dir::State=$work" -o Dir::State::status=/dev/null -o "Dir::Cache=$work" \
    -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=/dev/null \
    -o "APT::Sandbox::User=$(id -un)" -o APT::Install-Recommends=false -o Acquire::Languages=none "$@" >&2
}

# A branch moves from suite to suite. Those with only a few packages take the libraries from the suite after the comma.
download() {
  local mirror suites suite
  # shellcheck disable=SC2016
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  : "${mirror:?apt knows no mirror of Debian: run apt-get update}"
  for suites in bookworm trixie testing sid experimental,sid trixie-backports,trixie; do
    for suite in ${suites/,/ }; do
      printf 'deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg target=Packages] %s %s main\n' "$mirror" "$suite"
    done >"$work/sources.list"
    private_apt update --error-on=any
    if private_apt download --print-uris "haproxy=$branch.*" 2>/dev/null; then
      private_apt install --download-only "haproxy=$branch.*"
      return
    fi
  done
  printf 'Debian has no package of HAProxy %s\n' "$branch" >&2
  return 1
}

# The program runs with the loader of its own libraries. The process gets the name of the link to that, and at a reload it
# executes its argv[0] again.
write_launcher() {
  local loaders=("$directory"/tree/{usr/,}lib/*-linux-gnu/ld-linux*)
  local libraries=("$directory"/tree/{usr/,}lib/*-linux-gnu)
  ln -s "${loaders[0]}" "$directory/haproxy"
  cat >"$work/haproxy" <<SCRIPT
#!/bin/sh
exec '$directory/haproxy' --argv0 "\$0" --library-path '$(IFS=: && printf %s "${libraries[*]}")' '$directory/tree/usr/sbin/haproxy' "\$@"
SCRIPT
  install -D "$work/haproxy" "$directory/bin/haproxy"
}

mkdir -p "$(dirname "$directory")"
# Several test files may ask for the same branch at once.
exec 9>"$directory.lock"
flock 9
if [ ! -x "$directory/bin/haproxy" ]; then
  shopt -s nullglob
  rm -rf "$directory"
  mkdir -p "$work/lists/partial" "$work/archives/partial"
  download
  for package in "$work"/archives/*.deb; do dpkg-deb --extract "$package" "$directory/tree"; done
  write_launcher
  rm -r "$work"
fi
printf '%s\n' "$directory/bin/haproxy"
