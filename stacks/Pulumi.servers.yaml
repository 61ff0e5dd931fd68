# An environment on your own servers: copy it with `devctl stack init NAME --from servers --server USER@HOST`.
config:
  devctl:provider: servers
  devctl:domain: servers.example.com
  devctl:servers: # with main-2 and main-3, the databases fail over
    main-1: {ssh: root@server.example.com, address: 192.0.2.1}
  devctl:network:
    cidr: 10.213.0.0/24 # only between the servers
