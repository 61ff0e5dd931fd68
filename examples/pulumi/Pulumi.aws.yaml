# Change the values marked "yours". `devctl config schema` describes every key.
config:
  devctl:provider: aws
  devctl:domain: aws.example.com       # yours
  devctl:aws:
    region: eu-central-1
    coreos:
      release: 44.20261023.3.1
    volumes:
      root: 16GiB
      data: 32GiB
  devctl:network:
    cidr: 10.10.0.0/16
    zones: [eu-central-1a, eu-central-1b, eu-central-1c]
  devctl:nodes:
    main:
      count: 3
      machineType: t3.small
    worker:
      min: 2
      max: 6
      machineType: t3.small
    data:
      count: 3
      machineType: t3.medium
  devctl:redis:
    shards: 3
    replicas: 1
    maxmemory: 512MiB
  devctl:endpoint:
    port: 7010
    statsPort: 7020
    tls: required
    clientCidrs: [203.0.113.0/24]      # yours: who can connect to Redis
  devctl:adminCidrs: [192.0.2.0/24]    # yours: who can reach SSH, the controllers and the stats page; include this machine
  devctl:sshKeys:                      # yours
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIIBz6mO9qHyJTMuiPkPmkyuQVR+hfTBRg2W1KRA0v4nW you@example
