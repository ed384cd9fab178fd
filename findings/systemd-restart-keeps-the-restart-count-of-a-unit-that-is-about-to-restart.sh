#!/usr/bin/env bash
# systemd 252: `systemctl restart` sets NRestarts to 0 only if the service is running.
#
# Guess: a restart by hand starts the count of automatic restarts again, so a count above 0 afterwards means that the
# service has crashed since.
# Seen: a running service gets 0. One that is waiting for RestartSec keeps its count, although it starts and stays up.
# A `reset-failed` before the restart is not enough if RestartSec ends between the two and the job is still queued:
# the count is then 1, although the service has not crashed since.
#
# Needs root, cgroup v2, and Debian 12 with the libraries of systemd. Fails if the behaviour changes.
set -euo pipefail
if [ $# = 0 ]; then
  directory=$(mktemp -d)
  cgroup=$(mktemp -d -p "$(findmnt --noheadings --types cgroup2 --output TARGET | head -n 1)")
  trap 'find "$cgroup" -depth -type d -exec rmdir {} +; rm -rf "$directory"' EXIT
  (cd "$directory" && apt-get download --quiet 'systemd=252.*' 'libsystemd-shared=252.*' >&2 2>/dev/null)
  for package in "$directory"/*.deb; do dpkg --extract "$package" "$directory/package"; done
  # A user manager in namespaces of its own leaves the host's units alone, and ends with this script.
  (
    echo "$BASHPID" >"$cgroup/cgroup.procs"
    exec unshare --mount --cgroup --pid --fork --mount-proc bash "$0" "$directory"
  )
  exit
fi

cd "$1"
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs tmpfs /run
mkdir -p /run/systemd/system /run/manager units
export XDG_RUNTIME_DIR=/run/manager SYSTEMD_UNIT_PATH=$PWD/units HOME=$PWD
LD_LIBRARY_PATH=$(echo "$PWD"/package/usr/lib/*/systemd)
export LD_LIBRARY_PATH
systemctl() { package/bin/systemctl --user "$@"; }
systemctl --version | sed -n 1p

printf '[Unit]\n' >units/default.target
# While this one is starting, the jobs of web.service stay in the queue.
printf '[Unit]\nDefaultDependencies=no\n[Service]\nType=oneshot\nExecStart=/bin/sleep 600\n' >units/slow.service
cat >units/web.service <<END
[Unit]
DefaultDependencies=no
After=slow.service
StartLimitIntervalSec=0
[Service]
ExecStart=/bin/sleep 600
Restart=on-failure
RestartSec=2
END

wait_until() {
  for _ in $(seq 100); do
    ! "$@" >/dev/null 2>&1 || return 0
    sleep 0.1
  done
  return 1
}
show() { systemctl show --value --property="$1" web; }
is() { [ "$(show "$1")" = "$2" ]; }
crash() {
  kill -KILL "$(show MainPID)"
  wait_until is SubState auto-restart
}
crash_once() {
  crash
  wait_until is SubState running
  is NRestarts 1
}

package/lib/systemd/systemd --user --log-target=null &
wait_until systemctl start web

crash_once
systemctl restart web
running=$(show NRestarts)
echo "restart of a running service with NRestarts=1: NRestarts=$running"

crash_once
crash
systemctl restart web
waiting=$(show NRestarts)
echo "restart while it waits for RestartSec with NRestarts=1: NRestarts=$waiting, $(show SubState)"

crash
systemctl reset-failed web
systemctl start --no-block slow
wait_until is NRestarts 1
systemctl restart --no-block web
systemctl stop slow
wait_until is SubState running
queued=$(show NRestarts)
echo "reset-failed, then restart while the automatic one is queued: NRestarts=$queued, $(show SubState)"
[ "$running/$waiting/$queued" = 0/1/1 ]
