#!/usr/bin/env bash
# Installs the programs of a Kubernetes node, with CoreDNS, once, into a cache outside the checkout. Prints their
# directory. Needs micromamba.
set -euo pipefail
kubernetes=1.34.3 coredns=1.8.4
directory="${XDG_CACHE_HOME:-$HOME/.cache}/confetd-peers/kubernetes-$kubernetes-$coredns"
[ -x "$directory/bin/kubelet" ] || micromamba create --yes --quiet --prefix "$directory" --channel conda-forge \
  kubernetes-{node,server,client}=$kubernetes coredns=$coredns >&2
echo "$directory/bin"
