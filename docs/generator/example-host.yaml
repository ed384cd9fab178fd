time: 2026-03-14T15:09:26.535Z
hostname: web-1
environment: { REGION: eu-1, EMPTY: "" }
addresses:
  db.internal: [10.0.0.7, 10.0.0.5, "fd00::7"]
  slow.internal: no response within 5000 ms
interfaces:
  eth0: [10.0.0.4, "fd00::4"]
services:
  _http._tcp.internal:
    - { target: web2.internal, port: 8002, priority: 10, weight: 5 }
    - { target: web1.internal, port: 8001, priority: 10, weight: 5 }
files:
  /etc/region: eu-1
