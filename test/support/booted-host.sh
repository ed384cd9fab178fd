#!/usr/bin/env bash
# booted-host.sh TREE NAME CGROUP [NSPAWN-OPTION...]: boots an overlay of TREE, for test/support/booted-host.ts, which starts this
# script in new mount and network namespaces. The first line on standard input starts the boot. When standard input is
# closed, also because the tests were killed, the host is killed and its cgroup removed. The rest of the host
# exists only in the namespaces.
set -euo pipefail
tree=$1 name=$2 cgroup=$3
shift 3

mount -t tmpfs tmpfs /run
mkdir /run/upper /run/work /run/root
mount -t overlay overlay -o "lowerdir=$tree,upperdir=/run/upper,workdir=/run/work" /run/root
echo "$name" >/run/root/etc/hostname
printf '127.0.0.1 localhost\n::1 localhost\n127.0.1.1 %s\n' "$name" >/run/root/etc/hosts
ip link set lo up
echo prepared
read -r

remove() {
  echo 1 >"$cgroup/cgroup.kill"
  while grep -q 'populated 1' "$cgroup/cgroup.events"; do sleep 0.05; done
  find "$cgroup" -depth -type d -delete
}
mkdir "$cgroup"
trap remove EXIT

# Newer versions of systemd need a pure cgroup v2 hierarchy, whatever this machine has. systemd-nspawn takes the cgroup of
# process 1 for its root, hence the PID namespace. With --keep-unit and --register=no it needs no systemd outside.
# shellcheck disable=SC2016
boot='mount -t cgroup2 cgroup2 /sys/fs/cgroup && systemd-nspawn "$@"'
while :; do
  status=0
  (
    echo "$BASHPID" >"$cgroup/cgroup.procs"
    exec unshare --mount --cgroup --pid --fork --mount-proc sh -c "$boot" sh --boot --directory /run/root \
      --machine "$name" --keep-unit --register=no --capability CAP_NET_ADMIN --link-journal=no --resolv-conf=off \
      --timezone=off --console=read-only "$@"
  ) || status=$?
  # 133 means that the host wants to reboot.
  [ "$status" = 133 ] || { echo "systemd-nspawn has exited with $status"; break; }
  find "$cgroup" -mindepth 1 -depth -type d -delete
  sed 's/\(^\| \)\([a-z]\)/\1-\2/g' "$cgroup/cgroup.subtree_control" >"$cgroup/cgroup.subtree_control"
done </dev/null &
read -r || true
