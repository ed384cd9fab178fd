#!/usr/bin/env bash
# A network of hosts in namespaces of their own: lan.sh DIRECTORY CHECKOUT CONFETD CONFETCTL NAME…
# Host N has the address 10.0.0.N, its own loopback interface, processes, /etc, /run and /var, and confetd as a service.
# Commands are run on it with `DIRECTORY/on NAME SCRIPT` in the namespaces of this script, which ends when it
# gets a line.
set -eu
here=$1 repo=$2
shift 2
ip link add lan type bridge
ip link set lan up
mkdir -p "$here/bin"
install -m 755 "$repo/test/e2e/operations/systemctl" "$here/bin"
install -m 755 "$repo/test/support/notify-socket.pl" "$here/bin"
# Like journald, this removes the priority at the start of each line.
printf '#!/bin/sh\nexec sed "s/^<[0-7]>//" /var/log/confetd.log\n' >"$here/bin/journalctl"
for program in confetd confetctl; do
  printf '#!/bin/sh\nexec %s "$@"\n' "$1" >"$here/bin/$program"
  shift
done
cat >"$here/on" <<END
#!/bin/sh
export PATH=$here/bin:$PATH HOME=/home CONFETD_RUNTIME_DIR=/run
# confetctl is installed here, so it must not suggest commands with npx.
unset npm_command
# The machine may be busy.
export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s
exec nsenter --target "\$(cat $here/"\$1".pid)" --mount --net --pid -- bash -euc "cd /home; \$2"
END
chmod 755 "$here/on" "$here"/bin/*

# The first process of a host reaps all others, which bash does while it waits.
host='set -eu
cp -a /etc "$1"
mount --bind "$1/etc" /etc
for directory in /run /home /var/backups /var/lib /var/log; do mount -t tmpfs tmpfs $directory; done
mkdir -p /var/lib/nginx /var/log/nginx /var/backups/confetd /etc/confetd/conf.d /etc/confetd/templates
ip link set lo up
touch "$1/ready"
sleep infinity & wait'
number=0
for name in "$@"; do
  number=$((number + 1))
  mkdir "$here/$name"
  unshare --net --mount --pid --fork --kill-child --mount-proc bash -c "$host" "$name" "$here/$name" &
  until [ -e "$here/$name/ready" ]; do sleep 0.02; done
  pgrep -P $! >"$here/$name.pid"
  ip link add "lan$number" type veth peer name eth0 netns "$(cat "$here/$name.pid")"
  ip link set "lan$number" master lan
  ip link set "lan$number" up
  "$here/on" "$name" "ip addr add 10.0.0.$number/24 dev eth0; ip link set eth0 up"
done
echo ready
read -r _ || exit 0
