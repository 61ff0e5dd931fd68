name: shop
description: A devctl cluster, and a database of your own in its VPC
runtime: go
devctlVersion: 0.10.0
plugins:
  providers:
    - name: devctl
      path: ../../bin   # in a copy: ../devctl/bin, after `make build plugin` there
