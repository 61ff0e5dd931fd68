name: shop
description: A devctl cluster, and a database of your own in its VPC
runtime: go
plugins:
  providers:
    - name: devctl
      path: ../../bin   # of your clone, after `make build plugin`
