#!/usr/bin/env bash
# PostgreSQL 17.6: pg_settings.pending_restart stays true after the line that caused it has been removed again.
#
# Guess: when the file is as it was at the start, and has been reloaded, no restart is pending.
# Seen: after a line for max_files_per_process is added and removed, each with a reload, the flag is still set, in new
# sessions too. pg_file_settings has no error by then. A tool that goes by the flag asks for a needless restart.
#
# Needs micromamba, and setpriv if it runs as root. Fails if the behaviour changes.
set -euo pipefail
directory=$(mktemp -d)
as=()
[ "$(id -u)" != 0 ] || as=(setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups)
control() { "${as[@]}" env/bin/pg_ctl --silent --pgdata data "$@"; }
trap 'control stop --mode immediate || true; rm -rf "$directory"' EXIT
cd "$directory"
micromamba create --yes --quiet --prefix ./env --channel conda-forge postgresql=17.6 >&2
[ "$(id -u)" != 0 ] || chown nobody .
env/bin/postgres --version
"${as[@]}" env/bin/initdb --pgdata data --username postgres --auth trust --no-sync --no-locale >/dev/null
control start --log log --options "-k $directory -h ''"

ask() { env/bin/psql -XAt -h "$directory" -U postgres -c "$1"; }
reload() {
  local before
  before=$(ask 'select pg_conf_load_time()')
  control reload
  while [ "$(ask 'select pg_conf_load_time()')" = "$before" ]; do sleep 0.1; done
}
expect() {
  local seen
  seen=$(ask "select 'pending_restart=' || pending_restart || ' errors=' || (select count(error) from pg_file_settings)
    from pg_settings where name = 'max_files_per_process'")
  echo "$1: $seen"
  [ "$seen" = "$2" ]
}

expect 'at the start' 'pending_restart=false errors=0'
echo 'max_files_per_process = 999' >>data/postgresql.conf
reload
expect 'with the line' 'pending_restart=true errors=1'
sed -i '$d' data/postgresql.conf
reload
expect 'without it again' 'pending_restart=true errors=0'
