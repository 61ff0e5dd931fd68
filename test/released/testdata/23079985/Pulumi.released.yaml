# The default stack of `devctl up`: an environment on this machine.
# `devctl config schema` describes every key, `devctl config check` checks a file like this one.
config:
  devctl:provider: local
  devctl:domain: local.devctl.test
  devctl:network:
    cidr: 198.18.164.0/24        # RFC 2544: real networks do not use it
    zones: [a, b, c]
  devctl:nodes:
    main:
      count: 3                 # odd: etcd members, one leader among the controllers
    worker:
      min: 2                   # load balancers and services
      max: 2
    data:
      count: 3                 # Redis
  devctl:redis:
    shards: 3
    replicas: 1                # per shard, never in its primary's zone
    maxmemory: 64MiB           # per Redis instance
  devctl:endpoint:
    port: 7010
    statsPort: 7020
  devctl:page: {port: 8080}    # a Redis for anybody, without a login
  devctl:mrRedis: {port: 5656} # the same for clients of mr-redis
  devctl:backups:
    every: 6h                  # of Redis' data; kept when the stack is deleted
    keep: 28
  devctl:services: [team.yaml]
