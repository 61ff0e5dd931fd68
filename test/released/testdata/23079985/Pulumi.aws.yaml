# An environment on AWS. Change the values marked "yours", then run `devctl preview -s aws`.
# `devctl config schema` describes every key.
config:
  devctl:provider: aws
  devctl:domain: aws.example.com       # yours
  devctl:aws:
    region: eu-central-1
    coreos:
      release: 45.20261201.3.2         # of Fedora CoreOS; a new one replaces every machine
    volumes:
      root: 16GiB                      # main nodes and workers
      data: 32GiB                      # data nodes, which store Redis' data
    # hostedZone: Z0123456789ABCDEFGHIJ  # the Route 53 zone of the domain; without it the endpoint only has an address
  devctl:network:
    cidr: 10.10.0.0/16                 # each zone gets an eighth: 10.10.0.0/19, 10.10.32.0/19, 10.10.64.0/19
    zones: [eu-central-1a, eu-central-1b, eu-central-1c]
  devctl:nodes:
    main:
      count: 3                         # each has an Elastic IP, and so has the endpoint; by default an account can have 5
      machineType: t3.small
    worker:
      min: 2
      max: 6
      machineType: t3.small
    data:
      count: 3
      machineType: t3.medium
      # disk: 20GiB                    # for each data node, if your own services have volumes
  devctl:redis:
    shards: 3
    replicas: 1                        # per shard, never in its primary's zone
    maxmemory: 512MiB                  # per Redis instance; each data node has two
  devctl:endpoint:
    port: 7010
    statsPort: 7020
    tls: required                      # clients need the stack's certificate, see `devctl docs clients`
    clientCidrs: [203.0.113.0/24]      # yours: who can connect to Redis
  devctl:adminCidrs: [192.0.2.0/24]    # yours: who can reach SSH, the controllers and the stats page; include this machine
  devctl:sshKeys:                      # yours
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIIBz6mO9qHyJTMuiPkPmkyuQVR+hfTBRg2W1KRA0v4nW you@example
  # A new stack needs a place for its state. `devctl up` creates the bucket and the key.
  # devctl:state:
  #   backend: s3://example-devctl-state?region=eu-central-1
  #   secrets: awskms://alias/devctl?region=eu-central-1
