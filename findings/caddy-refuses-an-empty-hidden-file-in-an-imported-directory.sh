#!/usr/bin/env bash
# Caddy 2.6.2: `import sites/*` loads hidden files too, and one that is empty makes the whole configuration invalid.
#
# Guess: as in a shell and in nginx, `*` skips a name that begins with a dot, and an empty file adds nothing.
# Seen: a site in a hidden file is part of the configuration. An empty file, such as a .gitkeep, fails with "Could not read
# tokens while importing", while one that has only a comment is accepted. Debian 12 and 13 have this version.
#
# Needs Debian 12. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
apt-get download --quiet 'caddy=2.6.2-*' >&2
dpkg-deb --extract caddy_*.deb package
export PATH=$directory/package/usr/bin:$PATH XDG_CONFIG_HOME=$directory XDG_DATA_HOME=$directory
caddy version

mkdir sites
echo 'import sites/*' >Caddyfile
printf ':18080 {\n respond visible\n}\n' >sites/site
printf ':18081 {\n respond hidden\n}\n' >sites/.site.orig
caddy adapt --config Caddyfile 2>/dev/null | grep -o '"body":"hidden"'

: >sites/.gitkeep
if caddy adapt --config Caddyfile 2>error; then exit 1; fi
grep -o 'Could not read tokens while importing' error
echo '# a comment' >sites/.gitkeep
caddy adapt --config Caddyfile 2>/dev/null | grep -o '"body":"visible"'
