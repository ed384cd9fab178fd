# Three members, and an nginx that follows their keys. See README.md.
# The ports 2379 and 2380 require a certificate. Port 2381 has only health checks and metrics, and requires none.
# Each container needs 256 MiB of memory, so set no lower limit. See docs/how-to/install.md#memory.

x-daemon: &daemon
  restart: unless-stopped
  depends_on: { certs: { condition: service_completed_successfully } }

x-settings: &settings
  # Written by the service `certs`. It has the container's name, its URLs, its certificates and the list of members.
  CONFETD_CONFIG_FILE: /etc/confetd/certs/confetd.yml
  ETCD_LISTEN_METRICS_URLS: http://0.0.0.0:2381
  # For confetctl in the container, which is also the image's health check.
  ETCDCTL_ENDPOINTS: https://localhost:2379
  ETCDCTL_CACERT: /etc/confetd/certs/ca.crt
  ETCDCTL_CERT: /etc/confetd/certs/client.crt
  ETCDCTL_KEY: /etc/confetd/certs/client.key

x-member: &member
  <<: *daemon
  image: confetd
  read_only: true
  environment:
    <<: *settings
    CONFETD_NO_RENDER: 'true'

services:
  # Creates the certificates, or renews them, and exits. No other container gets the key of the CA.
  certs:
    image: confetd
    # New volumes belong to root.
    user: root
    network_mode: none
    healthcheck: { disable: true }
    working_dir: /var/lib/confetd
    volumes: ['ca:/var/lib/confetd', 'a-certs:/mnt/a', 'b-certs:/mnt/b', 'c-certs:/mnt/c', 'web-certs:/mnt/web']
    entrypoint:
      - sh
      - -ec
      - |
        confetctl certs init a=a,localhost b=b,localhost c=c,localhost >/dev/null
        # Only the hosts of the first command are initial members.
        confetctl certs init web=web,localhost >/dev/null
        confetctl certs renew >/dev/null
        for host in a b c web; do install -o 900 -g 900 -m 600 certs/$$host/* /mnt/$$host; done

  a:
    <<: *member
    hostname: a
    volumes: ['a-data:/var/lib/confetd', 'a-certs:/etc/confetd/certs:ro']
  b:
    <<: *member
    hostname: b
    volumes: ['b-data:/var/lib/confetd', 'b-certs:/etc/confetd/certs:ro']
  c:
    <<: *member
    hostname: c
    volumes: ['c-data:/var/lib/confetd', 'c-certs:/etc/confetd/certs:ro']

  # A store proxy: this confetd holds no keys, and forwards its clients to a member that works.
  web:
    <<: *daemon
    build: web
    hostname: web
    volumes: ['web-data:/var/lib/confetd', 'web-certs:/etc/confetd/certs:ro', 'nginx:/srv/nginx']
    ports: ['127.0.0.1:8080:8080', '127.0.0.1:2379:2379']
    environment:
      <<: *settings
      ETCD_PROXY: 'on'

# Compose would mistake a one-letter name for a Windows drive.
volumes:
  a-data: {}
  b-data: {}
  c-data: {}
  web-data: {}
  nginx: {}
  ca: {}
  a-certs: {}
  b-certs: {}
  c-certs: {}
  web-certs: {}
