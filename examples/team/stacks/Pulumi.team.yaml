# One main node and one worker in each of three zones. The stack survives the loss of any zone.
config:
  devctl:provider: local
  devctl:services: [../compose.yaml]
  devctl:network:
    cidr: 198.18.42.0/24
    zones: [a, b, c]
  devctl:nodes:
    main: {count: 3}
    worker: {min: 3}
  devctl:login: {host: wiki.team.test}  # links from `devctl access link` lead here
  devctl:redis: {shards: 0}  # no Redis Cluster
