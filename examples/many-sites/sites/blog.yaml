/sites/blog: |
  domains: [blog.localhost]
  upstreams: [127.0.0.1:8001]
  certificate: none
