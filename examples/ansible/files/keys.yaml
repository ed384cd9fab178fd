haproxy:
  timeout: 30s
