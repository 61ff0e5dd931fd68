# An environment on DigitalOcean: copy it with `devctl stack init NAME --from digitalocean`, and set your own values.
# `devctl docs digitalocean` lists its credentials, and `devctl docs clouds` its resources and firewall rules.
config:
  devctl:provider: digitalocean
  devctl:domain: do.example.com
  devctl:digitalocean:
    region: fra1               # one with Spaces
    coreos:                    # pinned, because a new release replaces machines
      url: https://builds.coreos.fedoraproject.org/prod/streams/stable/builds/45.20261201.3.2/x86_64/fedora-coreos-45.20261201.3.2-digitalocean.x86_64.qcow2.gz
    # hostedZone: example.com  # a domain in your account; without it the endpoint only has an address
    # manageDroplets: true     # the controllers replace lost droplets; they need a token for that
  devctl:network:
    cidr: 10.60.0.0/20         # the VPC; DigitalOcean has no zones
  devctl:nodes:
    main:
      count: 3                 # odd: etcd members, one leader among the controllers
      machineType: s-1vcpu-2gb
    worker:
      min: 2                   # load balancers and services
      machineType: s-1vcpu-2gb
    data:
      count: 6                 # Redis
      machineType: s-2vcpu-4gb
      # disk: 20GiB                    # for each data node, if your own services have volumes
  devctl:redis:
    shards: 3
    replicas: 1                # per shard, on another machine than its primary
    maxmemory: 1GiB            # per Redis instance
  devctl:endpoint:
    port: 7010
    statsPort: 7020
    tls: required                   # clients need the stack's certificate, see `devctl docs clients`
    clientCidrs: [203.0.113.0/24]   # who can connect to Redis
  devctl:adminCidrs: [192.0.2.0/24] # who can reach SSH, the controllers and the stats page: you, and CI
  devctl:sshKeys:                   # yours; up adds them to your account
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ1eYvX8bXhbmLpkXVb3tnWpaVkE2xZkq2bJm7wqWJ7y admin@example.com
