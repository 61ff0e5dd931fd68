# Every main node of stack aws.
variant: fcos
version: 1.4.0
passwd:
  users:
    - name: core
      ssh_authorized_keys:
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIExample1 ada@example.com
        - ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIExample2 grace@example.com
storage:
  directories:
    - path: /etc/devctl
      mode: 0755
    - path: /etc/devctl/pki
      mode: 0700
    - path: /etc/devctl/services
      mode: 0755
    - path: /var/lib/devctl
      mode: 0755
    - path: /var/lib/devctl/pki
      mode: 0700
    - path: /var/lib/devctl/data
      mode: 0755
    - path: /var/lib/devctl/etcd
      mode: 0700
  files:
    - path: /etc/devctl/cluster.env
      mode: 0644
      overwrite: true
      contents:
        inline: |
          DEVCTL_MAINS=main-1=10.10.0.11,main-2=10.10.16.11,main-3=10.10.32.11
          DEVCTL_PLATFORM=aws
          DEVCTL_REGISTRY=s3://devctl-aws-example-com/registry/10-10-0-0-16
    - path: /etc/systemd/journald.conf.d/50-devctl.conf
      mode: 0644
      overwrite: true
      contents:
        inline: |
          [Journal]
          SystemMaxUse=256M
          RuntimeMaxUse=32M
    - path: /etc/zincati/config.d/90-devctl.toml
      mode: 0644
      overwrite: true
      contents:
        inline: |
          [updates]
          enabled = false
    - path: /etc/systemd/zram-generator.conf
      mode: 0644
      overwrite: true
      contents:
        inline: |
          # No swap.
    - path: /usr/local/bin/devctld
      mode: 0755
      overwrite: true
      contents:
        source: s3://devctl-aws-example-com/artifacts/devctld-0123456789ab
        verification:
          hash: sha256-9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
systemd:
  units:
    - name: devctl-setup.service
      enabled: true
      contents: |
        [Unit]
        Description=Prepare this node for devctl
        Documentation=https://docs.podman.io/en/latest/markdown/podman-run.1.html
        Wants=network-online.target
        After=network-online.target
        Before=etcd.service devctl-controller.service devctl-agent.service
        StartLimitIntervalSec=0

        [Service]
        Type=oneshot
        EnvironmentFile=/etc/devctl/node.env
        EnvironmentFile=/etc/devctl/cluster.env
        ExecStart=/usr/local/bin/devctld setup
        ExecStopPost=-+/usr/local/bin/devctld ended %n
        RemainAfterExit=yes
        Restart=on-failure
        RestartSec=100ms
        TimeoutStopSec=15
        SyslogIdentifier=%N
        RuntimeDirectory=devctl
        RuntimeDirectoryPreserve=yes
        ProtectSystem=strict
        ReadWritePaths=/var/lib/devctl/pki
        ProtectHome=yes
        PrivateTmp=yes
        ProtectKernelModules=yes
        ProtectKernelTunables=yes
        ProtectControlGroups=yes
        NoNewPrivileges=yes
        CapabilityBoundingSet=
        RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
        RestrictNamespaces=yes
        RestrictRealtime=yes
        RestrictSUIDSGID=yes
        LockPersonality=yes
        MemoryDenyWriteExecute=yes
        SystemCallArchitectures=native

        [Install]
        WantedBy=multi-user.target
    - name: devctl-image-etcd.service
      enabled: true
      contents: |
        [Unit]
        Description=Container image of etcd
        Documentation=https://docs.podman.io/en/latest/markdown/podman-load.1.html
        Wants=network-online.target
        After=network-online.target
        Before=etcd.service
        StartLimitIntervalSec=0

        [Service]
        Type=oneshot
        Environment=DEVCTL_IMAGE=localhost/devctl/etcd:0123456789ab
        Environment=DEVCTL_IMAGES=s3://devctl-aws-example-com/images
        ExecStart=/usr/local/bin/devctld image
        ExecStopPost=-+/usr/local/bin/devctld ended %n
        RemainAfterExit=yes
        Restart=on-failure
        RestartSec=100ms
        TimeoutStartSec=infinity
        TimeoutStopSec=15
        SyslogIdentifier=%N

        [Install]
        WantedBy=multi-user.target
    - name: etcd.service
      enabled: true
      contents: |
        [Unit]
        Description=etcd member
        Documentation=https://etcd.io/docs/v3.7/op-guide/configuration/
        Wants=network-online.target devctl-setup.service
        After=network-online.target devctl-setup.service
        StartLimitIntervalSec=0

        [Service]
        Type=notify
        NotifyAccess=all
        Delegate=yes
        KillMode=mixed
        EnvironmentFile=/etc/devctl/node.env
        EnvironmentFile=/etc/devctl/cluster.env
        EnvironmentFile=/run/devctl/platform.env
        ExecStartPre=/usr/local/bin/devctld etcd-prepare
        ExecStart=/usr/bin/podman run \
            --name=%N \
            --replace \
            --rm \
            --detach \
            --pull=never \
            --network=host \
            --cgroups=${PODMAN_CGROUPS} \
            --sdnotify=container \
            --log-driver=passthrough \
            --ulimit=host \
            --read-only \
            --security-opt=no-new-privileges \
            --security-opt=label=disable \
            --cap-drop=all \
            --stop-signal=SIGTERM \
            --stop-timeout=10 \
            --env-file=/run/devctl/etcd.env \
            --volume=/etc/devctl/pki/ca.crt:/etc/devctl/pki/ca.crt:ro \
            --volume=/var/lib/devctl/pki/etcd:/var/lib/devctl/pki/etcd:ro \
            --volume=/var/lib/devctl/etcd:/var/lib/devctl/etcd \
            --entrypoint=/usr/local/bin/etcd \
            localhost/devctl/etcd:0123456789ab \
            --name=${DEVCTL_NODE} \
            --data-dir=/var/lib/devctl/etcd \
            --initial-cluster-token=devctl-${DEVCTL_STACK} \
            --initial-advertise-peer-urls=https://${DEVCTL_ADDRESS}:2380 \
            --listen-peer-urls=https://${DEVCTL_ADDRESS}:2380 \
            --listen-client-urls=https://127.0.0.1:2379 \
            --advertise-client-urls=https://${DEVCTL_ADDRESS}:2379 \
            --client-cert-auth \
            --trusted-ca-file=/etc/devctl/pki/ca.crt \
            --cert-file=/var/lib/devctl/pki/etcd/etcd.crt \
            --key-file=/var/lib/devctl/pki/etcd/etcd.key \
            --peer-client-cert-auth \
            --peer-trusted-ca-file=/etc/devctl/pki/ca.crt \
            --peer-cert-file=/var/lib/devctl/pki/etcd/etcd.crt \
            --peer-key-file=/var/lib/devctl/pki/etcd/etcd.key \
            --peer-cert-allowed-cn=etcd \
            --tls-min-version=TLS1.3 \
            --enable-grpc-gateway=false \
            --max-txn-ops=600 \
            --heartbeat-interval=100 \
            --election-timeout=500 \
            --auto-compaction-mode=periodic \
            --auto-compaction-retention=5m
        ExecStop=/usr/bin/podman stop --ignore %N
        ExecStopPost=-+/usr/local/bin/devctld ended %n
        ExecStopPost=/usr/bin/podman rm --force --ignore %N
        Restart=always
        RestartSec=100ms
        TimeoutStartSec=infinity
        TimeoutStopSec=25
        SyslogIdentifier=%N
        TimerSlackNSec=1ms

        [Install]
        WantedBy=multi-user.target
    - name: devctl-etcd-gate.service
      enabled: true
      contents: |
        [Unit]
        Description=Limit what each node sends to etcd
        Documentation=https://etcd.io/docs/v3.7/op-guide/configuration/
        Wants=network-online.target devctl-setup.service
        After=network-online.target devctl-setup.service
        StartLimitIntervalSec=0

        [Service]
        Type=notify
        Environment=GOGC=25
        Environment=GOMAXPROCS=1
        Environment=GOMEMLIMIT=24MiB
        EnvironmentFile=/etc/devctl/node.env
        EnvironmentFile=/etc/devctl/cluster.env
        EnvironmentFile=/run/devctl/platform.env
        ExecStart=/usr/local/bin/devctld etcd-gate
        ExecStopPost=-+/usr/local/bin/devctld ended %n
        Restart=always
        RestartSec=100ms
        TimeoutStartSec=infinity
        TimeoutStopSec=15
        SyslogIdentifier=%N
        ProtectSystem=strict
        ProtectHome=yes
        PrivateTmp=yes
        ProtectKernelModules=yes
        ProtectKernelTunables=yes
        ProtectControlGroups=yes
        NoNewPrivileges=yes
        CapabilityBoundingSet=
        RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
        RestrictNamespaces=yes
        RestrictRealtime=yes
        RestrictSUIDSGID=yes
        LockPersonality=yes
        MemoryDenyWriteExecute=yes
        SystemCallArchitectures=native
        OOMScoreAdjust=-500
        TimerSlackNSec=1ms

        [Install]
        WantedBy=multi-user.target
    - name: devctl-controller.service
      enabled: true
      contents: |
        [Unit]
        Description=devctl controller
        Documentation=https://etcd.io/docs/v3.7/dev-guide/api_concurrency_reference_v3/
        Wants=network-online.target devctl-setup.service
        After=network-online.target devctl-setup.service
        StartLimitIntervalSec=0

        [Service]
        Type=notify
        EnvironmentFile=/etc/devctl/node.env
        EnvironmentFile=/etc/devctl/cluster.env
        EnvironmentFile=/run/devctl/platform.env
        ExecStart=/usr/local/bin/devctld controller
        ExecStopPost=-+/usr/local/bin/devctld ended %n
        Restart=always
        RestartSec=100ms
        TimeoutStartSec=infinity
        TimeoutStopSec=15
        SyslogIdentifier=%N
        ProtectSystem=strict
        ProtectHome=yes
        PrivateTmp=yes
        ProtectKernelModules=yes
        ProtectKernelTunables=yes
        ProtectControlGroups=yes
        NoNewPrivileges=yes
        CapabilityBoundingSet=
        RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
        RestrictNamespaces=yes
        RestrictRealtime=yes
        RestrictSUIDSGID=yes
        LockPersonality=yes
        MemoryDenyWriteExecute=yes
        SystemCallArchitectures=native
        TimerSlackNSec=1ms

        [Install]
        WantedBy=multi-user.target
    - name: devctl-agent.service
      enabled: true
      contents: |
        [Unit]
        Description=devctl node agent
        Documentation=https://www.freedesktop.org/software/systemd/man/latest/org.freedesktop.systemd1.html
        Wants=network-online.target devctl-setup.service
        After=network-online.target devctl-setup.service
        StartLimitIntervalSec=0

        [Service]
        Type=notify
        Environment=GOGC=25
        Environment=GOMAXPROCS=1
        EnvironmentFile=/etc/devctl/node.env
        EnvironmentFile=/etc/devctl/cluster.env
        EnvironmentFile=/run/devctl/platform.env
        ExecStart=/usr/local/bin/devctld agent
        ExecStopPost=-+/usr/local/bin/devctld ended %n
        Restart=always
        RestartSec=100ms
        TimeoutStartSec=infinity
        TimeoutStopSec=15
        SyslogIdentifier=%N
        ProtectSystem=strict
        ReadWritePaths=/etc/systemd/system /etc/devctl/services /var/lib/devctl /run/devctl
        ProtectHome=yes
        PrivateTmp=yes
        ProtectKernelModules=yes
        ProtectKernelTunables=yes
        ProtectControlGroups=yes
        NoNewPrivileges=yes
        CapabilityBoundingSet=CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER
        RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
        RestrictNamespaces=yes
        RestrictRealtime=yes
        RestrictSUIDSGID=yes
        LockPersonality=yes
        MemoryDenyWriteExecute=yes
        SystemCallArchitectures=native
        OOMScoreAdjust=-500
        WatchdogSec=90
        TimerSlackNSec=1ms

        [Install]
        WantedBy=multi-user.target
    - name: docker.service
      mask: true
    - name: docker.socket
      mask: true
    - name: systemd-oomd.service
      mask: true
    - name: systemd-oomd.socket
      mask: true
