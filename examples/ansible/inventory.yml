confetd:
  hosts:
    a: { ansible_host: 10.0.0.1 }
    b: { ansible_host: 10.0.0.2 }
    c: { ansible_host: 10.0.0.3 }
  vars:
    confetd_package: confetd.deb
    confetd_settings:
      CONFETD_LOG_LEVEL: info

load_balancers:
  hosts:
    a:
    b:

web:
  hosts:
    web1: { ansible_host: 10.0.0.11 }
    web2: { ansible_host: 10.0.0.12 }
  vars:
    release: v1
    port: 8080
    drain_timeout: 5m
