name: shop
description: A devctl cluster, and a security group of your own in its VPC
runtime: go
plugins:
  providers:
    - name: devctl           # `make build plugin` builds it
      path: ../../bin
