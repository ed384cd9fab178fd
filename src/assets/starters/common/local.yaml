# Settings for trying confetd in this directory: confetd --config-file local.yaml
# Each flag of confetd can be set here under its name.
confdir: .
data-dir: out/store

# Not the usual port 2379, so that your keys can't end up in a confetd or etcd that this host already runs.
listen-client-urls: http://127.0.0.1:23790
advertise-client-urls: http://127.0.0.1:23790
# A single member has no peers.
listen-peer-urls: ""
