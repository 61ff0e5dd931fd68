config:
  devctl:provider: digitalocean
  devctl:domain: do.example.com
  devctl:digitalocean:
    region: fra1
    coreos:
      url: https://builds.coreos.fedoraproject.org/prod/streams/stable/builds/44.20260802.3.1/x86_64/fedora-coreos-44.20260802.3.1-digitalocean.x86_64.qcow2.gz
    hostedZone: example.com
  devctl:network:
    cidr: 10.20.0.0/20
  devctl:nodes:
    main:
      count: 3
      machineType: s-1vcpu-2gb
    worker:
      min: 2
      machineType: s-1vcpu-2gb
    data:
      count: 6
      machineType: s-2vcpu-4gb
      disk: 20GiB
  devctl:redis:
    shards: 3
    replicas: 1
    maxmemory: 1GiB
  devctl:endpoint:
    port: 7010
    statsPort: 7020
    tls: required
    clientCidrs: [203.0.113.0/24]
  devctl:adminCidrs: [192.0.2.0/24]
  devctl:sshKeys:
    - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ1eYvX8bXhbmLpkXVb3tnWpaVkE2xZkq2bJm7wqWJ7y admin@example.com
