config:
  devctl:provider: aws
  devctl:domain: aws.example.com
  devctl:aws:
    region: eu-central-1
    coreos:
      release: 44.20260802.3.1
    volumes:
      root: 16GiB
      data: 32GiB
    hostedZone: Z0123456789ABCDEFGHIJ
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
      max: 4
      disk: 20GiB
  devctl:redis:
    shards: 3
    replicas: 1
    maxmemory: 512MiB
  devctl:endpoint:
    port: 7010
    statsPort: 7020
    tls: required
    clientCidrs: [203.0.113.0/24]
  devctl:adminCidrs: [192.0.2.0/24]
  devctl:sshKeys:
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIIBz6mO9qHyJTMuiPkPmkyuQVR+hfTBRg2W1KRA0v4nW you@example
