# Settings of confetd. Each flag of `confetd --help-all` can be set here under its name. This file may also be etcd's
# own configuration file. Variables in /etc/default/confetd take precedence. data-dir, state-dir and admin-group are set in the
# systemd unit: `systemctl edit confetd` changes them.
# To apply changes: systemctl restart confetd
#
# For a cluster, see confetd-setup(8). It selects another file instead of this one.

# A single member has no peers, so it doesn't listen for them.
listen-peer-urls: ""

# Other hosts reach this one only at URLs that are listed here. First read tls.md and users.md in
# /usr/share/doc/confetd/docs/how-to.
#listen-client-urls: http://localhost:2379
#advertise-client-urls: http://localhost:2379
