# Change the values marked "yours". `devctl config schema` describes every key.
config:
  aws:region: eu-central-1                        # for the program's own resources
  devctl:provider: aws
  devctl:domain: shop.example.com                 # yours
  devctl:state:
    backend: s3://example-state?region=eu-central-1   # yours: the same as Pulumi's
  devctl:aws:
    region: eu-central-1
    coreos: {release: 45.20261201.3.2}
  devctl:network:
    cidr: 10.10.0.0/16
    zones: [eu-central-1a, eu-central-1b]         # RDS needs two
  devctl:nodes:
    main: {count: 1}
    worker: {min: 1}
    data: {count: 1, disk: 20GiB}
  devctl:redis: {shards: 0}
  devctl:services: [compose.yaml]
  devctl:endpoint:
    portCidrs: {443: [0.0.0.0/0]}
  devctl:adminCidrs: [192.0.2.0/24]               # yours: who can reach SSH and the stats page
  devctl:sshKeys:                                 # yours
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIIBz6mO9qHyJTMuiPkPmkyuQVR+hfTBRg2W1KRA0v4nW you@example
