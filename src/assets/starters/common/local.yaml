# Settings for trying confetd in this directory: confetd --config-file local.yaml
# Each flag of confetd can be set here under its name: "confdir" is --confdir.
confdir: .
data-dir: out/store

# The port isn't the usual 2379, so that your keys can't end up in a confetd or etcd that this host already runs.
listen-client-urls: http://127.0.0.1:23790
advertise-client-urls: http://127.0.0.1:23790
# This confetd isn't part of a cluster, so it needs no port for other hosts.
listen-peer-urls: ""
