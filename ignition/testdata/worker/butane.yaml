# Every worker node of stack local.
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
  files:
    - path: /etc/devctl/cluster.env
      mode: 0644
      overwrite: true
      contents:
        inline: |
          DEVCTL_MAINS=main-1=198.18.0.11,main-2=198.18.0.12,main-3=198.18.0.13
    - path: /etc/systemd/journald.conf.d/50-devctl.conf
      mode: 0644
      overwrite: true
      contents:
        inline: |
          [Journal]
          SystemMaxUse=256M
          RuntimeMaxUse=32M
    - path: /etc/containers/containers.conf.d/60-devctl-network.conf
      mode: 0644
      overwrite: true
      contents:
        inline: |
          [engine]
          hooks_dir = ["/etc/containers/oci/hooks.d"]
          enable_port_reservation = false
          [network]
          default_subnet = "198.19.192.0/18"
    - path: /etc/containers/oci/hooks.d/devctl-network.json
      mode: 0644
      overwrite: true
      contents:
        inline: |
          {"version": "1.0.0", "stages": ["precreate"], "when": {"always": true},
           "hook": {"path": "/usr/local/bin/devctld", "args": ["devctld", "attach"]}}
systemd:
  units:
    - name: devctl-setup.service
      enabled: true
      contents: |
        [Unit]
        Description=Prepare this node for devctl
        Documentation=https://docs.podman.io/en/latest/markdown/podman-run.1.html
        Before=etcd.service devctl-controller.service devctl-agent.service
        StartLimitIntervalSec=0

        [Service]
        Type=oneshot
        EnvironmentFile=/etc/devctl/node.env
        EnvironmentFile=/etc/devctl/cluster.env
        ExecStartPre=+/bin/sh -c 'echo 6 >/proc/sys/net/ipv4/tcp_retries2'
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
    - name: devctl-network.socket
      enabled: true
      contents: |
        [Unit]
        Description=New containers of services, and their DNS queries

        [Socket]
        ListenStream=/run/devctl-network.sock
        ListenStream=198.19.192.1:9445
        ListenDatagram=198.19.192.1:9445
        SocketMode=0600
        FreeBind=yes
        TriggerLimitIntervalSec=0

        [Install]
        WantedBy=sockets.target
    - name: devctl-network.service
      enabled: true
      contents: |
        [Unit]
        Description=Connect the containers of services
        Documentation=https://docs.kernel.org/networking/vxlan.html
        Wants=network-online.target devctl-setup.service devctl-network.socket
        After=network-online.target devctl-setup.service devctl-network.socket
        Before=nss-lookup.target
        StartLimitIntervalSec=0

        [Service]
        Type=exec
        Environment=GOGC=25
        Environment=GOMAXPROCS=1
        EnvironmentFile=/etc/devctl/node.env
        EnvironmentFile=/etc/devctl/cluster.env
        EnvironmentFile=/run/devctl/platform.env
        ExecStart=/usr/local/bin/devctld network
        ExecStopPost=-+/usr/local/bin/devctld ended %n
        Restart=always
        RestartSec=100ms
        TimeoutStopSec=15
        SyslogIdentifier=%N
        RuntimeDirectory=devctl-network
        RuntimeDirectoryPreserve=yes
        CapabilityBoundingSet=CAP_NET_ADMIN CAP_NET_RAW CAP_SYS_ADMIN
        RestrictNamespaces=net
        NoNewPrivileges=yes
        MemoryDenyWriteExecute=yes
        OOMScoreAdjust=-500

        [Install]
        WantedBy=services-proxy.service
