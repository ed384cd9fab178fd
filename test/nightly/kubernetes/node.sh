#!/usr/bin/env bash
# node.sh ADDRESS STORE…: runs a Kubernetes cluster of one node, until it is killed. It must be the first process of new
# namespaces, in an empty directory, with the programs of test/support/peers/kubernetes.sh on its PATH. STORE is etcd or
# confetd, and holds the cluster's own state. Writes `kubeconfig` and `logs/`, and prints "the node is ready".
set -euo pipefail
address=$1 pods=10.244.0.0/24 store=http://127.0.0.1:12379
shift

# Hides this machine's directories and kernel settings from the kubelet, and creates a network without a way out.
isolate() {
  hostname node
  mkdir -p /var/lib/{kubelet,cni}
  for path in /run /var/log /var/lib/{kubelet,cni}; do mount -t tmpfs tmpfs "$path"; done
  # The kubelet would change these for the whole machine, unless they seem to have its values already.
  for setting in kernel/panic=10 kernel/panic_on_oops=1 vm/overcommit_memory=1; do
    value=$(mktemp -p /run)
    echo "${setting#*=}" >"$value"
    mount --bind "$value" "/proc/sys/${setting%=*}"
  done
  for path in /proc/sys/{kernel,vm}; do mount -o rbind,ro "$path" "$path"; done
  mount --make-rshared /
  ip -batch - <<END
link set lo up
link add node up type bridge
address add $address/24 dev node
route add default dev node
END
  echo 1 >/proc/sys/net/ipv4/ip_forward
}

# start NAME COMMAND…
start() { "${@:2}" &>"logs/$1" & }

start_control_plane() {
  openssl genrsa -out accounts.key 2048
  echo 'secret,admin,1,system:masters' >tokens
  kubectl config set-cluster test --server "https://$address:6443" --insecure-skip-tls-verify
  kubectl config set-credentials admin --token secret
  kubectl config set-context test --cluster test --user admin
  kubectl config use-context test
  start store "$@" --{listen,advertise}-client-urls=$store --listen-peer-urls=http://127.0.0.1:12380
  start apiserver kube-apiserver --etcd-servers=$store --cert-dir=. --advertise-address="$address" \
    --service-cluster-ip-range=10.96.0.0/24 --token-auth-file=tokens --authorization-mode=RBAC \
    --service-account-{key,signing-key}-file=accounts.key --service-account-issuer=https://kubernetes \
    --kubelet-preferred-address-types=InternalIP
  until kubectl get --raw /readyz &>/dev/null; do sleep 1; done
  local alone=(--kubeconfig=kubeconfig --leader-elect=false --secure-port=0)
  # The grace period is for a busy machine, on which the kubelet reports late.
  start controllers kube-controller-manager "${alone[@]}" --root-ca-file=apiserver.crt \
    --service-account-private-key-file=accounts.key --node-monitor-grace-period=5m
  start scheduler kube-scheduler "${alone[@]}"
}

start_kubelet() {
  cat >cni/pods.conflist <<END
{ "cniVersion": "0.4.0", "name": "pods", "plugins": [{
  "type": "bridge", "isDefaultGateway": true, "hairpinMode": true, "ipam": { "type": "host-local", "subnet": "$pods" } }] }
END
  cat >containerd.toml <<END
version = 2
root = "$PWD/containerd"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/pause:latest"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni" }
END
  # The node shares its machine, so the kubelet must neither divide its resources nor evict pods for their lack.
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
localStorageCapacityIsolation: false
imageGCHighThresholdPercent: 100
evictionHard: { memory.available: 10Mi }
oomScoreAdj: 0
clusterDNS: [$address]
clusterDomain: cluster.local
resolvConf: /dev/null
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
END
  start containerd containerd --config containerd.toml
  until ctr version &>/dev/null; do sleep 1; done
  start kubelet kubelet --config=kubelet.yaml --kubeconfig=kubeconfig --node-ip="$address" --cert-dir=.
}

start_network() {
  # With the caching that kubeadm sets up, which decides how soon members find a pod's new address.
  cat >Corefile <<END
. {
  bind $address
  kubernetes cluster.local {
    kubeconfig $KUBECONFIG test
    ttl 30
  }
  cache 30
}
END
  start dns coredns
  start proxy kube-proxy --kubeconfig=kubeconfig --cluster-cidr=$pods --oom-score-adj=0 \
    --conntrack-{max-per-core,tcp-timeout-established,tcp-timeout-close-wait}=0
}

# A default storage class, with a volume for each of three members and for one replacement.
create_volumes() {
  kubectl apply -f - <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: { name: local, annotations: { storageclass.kubernetes.io/is-default-class: 'true' } }
provisioner: kubernetes.io/no-provisioner
END
  for name in volume-{1..4}; do
    mkdir "$name"
    kubectl apply -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: { name: $name }
spec:
  storageClassName: local
  capacity: { storage: 8Gi }
  accessModes: [ReadWriteOnce]
  local: { path: $PWD/$name }
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: Exists }] }] } }
END
  done
}

export KUBECONFIG=$PWD/kubeconfig
mkdir cni logs
isolate
start_control_plane "$@"
start_kubelet
start_network
create_volumes
until kubectl wait --for=condition=Ready node/node && kubectl get serviceaccount default; do sleep 1; done
echo 'the node is ready'
wait
