services:
  web:
    image: docker.io/library/nginx:1.27   # or build: .
    expose: [80]
    x-devctl: {host: shop.example.com, postgres: shop, redis: cache}
