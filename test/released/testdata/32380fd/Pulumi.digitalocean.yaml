# An environment on DigitalOcean: copy it with `devctl stack init NAME --from digitalocean`, and put in what is yours.
# docs/clouds.md says what it becomes there, what it needs (an API token, an access key of Spaces) and who may reach what.
config:
  devctl:provider: digitalocean
  devctl:domain: do.example.com
  devctl:digitalocean:
    region: fra1               # one with Spaces
    coreos:                    # pinned: another release replaces machines, when you say so
      url: https://builds.coreos.fedoraproject.org/prod/streams/stable/builds/44.20260802.3.1/x86_64/fedora-coreos-44.20260802.3.1-digitalocean.x86_64.qcow2.gz
  devctl:network:
    cidr: 10.20.0.0/20         # the VPC. There are no zones: nothing says which machines fail together
  devctl:nodes:
    main:
      count: 3                 # odd: etcd members, one leader among the controllers
      machineType: s-1vcpu-2gb
    worker:
      min: 2                   # load balancers and services; a pool, which is resized at DigitalOcean
      max: 5
      machineType: s-1vcpu-2gb
    data:
      count: 6                 # Redis
      machineType: s-2vcpu-4gb
  devctl:redis:
    shards: 3
    replicas: 1                # per shard, on another machine than its primary
    maxmemory: 1GiB            # per Redis instance
  devctl:endpoint:
    port: 7010
    statsPort: 7020
    clientCidrs: [203.0.113.0/24]   # who may connect to Redis
  devctl:adminCidrs: [192.0.2.0/24] # who may reach SSH, the controllers and the stats page: you, and CI
  devctl:sshKeys:                   # each has to be in the account: Settings, Security
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ1eYvX8bXhbmLpkXVb3tnWpaVkE2xZkq2bJm7wqWJ7y admin@example.com
