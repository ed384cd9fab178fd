/sites/shop: |
  domains: [shop.localhost, www.shop.localhost]
  upstreams: [127.0.0.1:8001]
  certificate: shop
