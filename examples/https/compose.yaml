# A page on https://shop.localhost, and another service below its path /api. README.md has the rest.
name: https
services:
  web:
    image: busybox
    command: [httpd, -f, -p, "3000", -h, /www]
    configs:
      - source: page
        target: /www/index.html
    init: true
    x-ingress:
      - host: ${DOMAIN:-shop.localhost}
        port: 3000
    x-autoscale:
      min: 2
      max: 6
      requests_per_second: 100
    x-canary:
      share: 10%
      duration: 30s

  api:
    image: busybox
    command: [httpd, -f, -p, "3000", -h, /www]
    configs:
      - source: products
        target: /www/products.json
    init: true
    x-ingress:
      - host: ${DOMAIN:-shop.localhost}
        path: /api
        strip_path: true
        port: 3000

configs:
  page:
    content: |
      <h1>Hello over HTTPS</h1>
      <a href="/api/products.json">Products</a>
  products:
    content: |
      [{"name": "rope"}, {"name": "anchor"}]
