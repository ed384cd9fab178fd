# Three members, and an nginx that follows their keys. See README.md.
# There are no certificates: whoever reaches this network, or port 2379 of this machine, can change all keys.
# Each container needs 256 MiB of memory, so set no lower limit. See docs/how-to/install.md#memory.

x-member: &member
  image: confetd
  restart: unless-stopped
  read_only: true

x-settings: &settings
  ETCD_INITIAL_CLUSTER: a=http://a:2380,b=http://b:2380,c=http://c:2380
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379

x-member-settings: &member-settings
  <<: *settings
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  CONFETD_NO_RENDER: 'true'

services:
  a:
    <<: *member
    hostname: a
    volumes: ['a-data:/var/lib/confetd']
    environment:
      <<: *member-settings
      ETCD_NAME: a
      ETCD_ADVERTISE_CLIENT_URLS: http://a:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://a:2380
  b:
    <<: *member
    hostname: b
    volumes: ['b-data:/var/lib/confetd']
    environment:
      <<: *member-settings
      ETCD_NAME: b
      ETCD_ADVERTISE_CLIENT_URLS: http://b:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://b:2380
  c:
    <<: *member
    hostname: c
    volumes: ['c-data:/var/lib/confetd']
    environment:
      <<: *member-settings
      ETCD_NAME: c
      ETCD_ADVERTISE_CLIENT_URLS: http://c:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://c:2380

  # A store proxy: this confetd holds no keys, and forwards its clients to a member that works.
  web:
    build: web
    restart: unless-stopped
    hostname: web
    volumes: ['web-data:/var/lib/confetd', 'nginx:/srv/nginx']
    ports: ['127.0.0.1:8080:8080', '127.0.0.1:2379:2379']
    environment:
      <<: *settings
      ETCD_NAME: web
      ETCD_PROXY: 'on'

# Compose would mistake a one-letter name for a Windows drive.
volumes: { a-data: {}, b-data: {}, c-data: {}, web-data: {}, nginx: {} }
