# Every data node of stack digitalocean.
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
          DEVCTL_MAIN_NAMES=main-1,main-2,main-3
          DEVCTL_PLATFORM=digitalocean
          DEVCTL_REGISTRY=https://devctl-do-example-com.fra1.digitaloceanspaces.com/registry/10-10-0-0-16
    - path: /etc/systemd/journald.conf.d/50-devctl.conf
      mode: 0644
      overwrite: true
      contents:
        inline: |
          [Journal]
          SystemMaxUse=256M
          RuntimeMaxUse=32M
    - path: /etc/sysctl.d/50-devctl.conf
      mode: 0644
      overwrite: true
      contents:
        inline: |
          vm.overcommit_memory = 1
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
    - path: /etc/containers/containers.conf.d/50-devctl.conf
      mode: 0644
      overwrite: true
      contents:
        inline: |
          [containers]
          default_sysctls = ["net.ipv4.ping_group_range=0 0", "net.ipv4.ip_unprivileged_port_start=0"]
          pids_limit = 0
          [engine]
          events_logger = "none"
          volume_path = "/var/lib/devctl-volumes"
    - path: /etc/systemd/system/app-.service.d/redirections.conf
      mode: 0644
      overwrite: true
      contents:
        inline: |
          [Service]
          ExecStartPre=-/bin/sh -c 'ports=$$(grep -soE -- "--publish=[0-9.]+:[0-9]+" /etc/systemd/system/%n | cut -d : -f 2 | paste -s -d "|"); [ -n "$$ports" ] || exit 0; nft -a list table inet netavark 2>/dev/null | grep -E "chain | dport ($$ports) " | while read -r first second rest; do if [ $$first = chain ]; then chain=$$second; else nft delete rule inet netavark $$chain handle $${rest##* }; fi; done'
    - path: /etc/systemd/resolved.conf.d/devctl.conf
      mode: 0644
      overwrite: true
      contents:
        inline: |
          [Resolve]
          DNSStubListener=no
          LLMNR=no
    - path: /etc/systemd/system/app-.service.d/swap.conf
      mode: 0644
      overwrite: true
      contents:
        inline: |
          [Service]
          MemorySwapMax=0
    - path: /usr/local/bin/devctld
      mode: 0755
      overwrite: true
      contents:
        source: https://devctl-do-example-com.fra1.digitaloceanspaces.com/artifacts/devctld-0123456789ab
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
    - name: docker.service
      mask: true
    - name: docker.socket
      mask: true
    - name: systemd-oomd.service
      mask: true
    - name: systemd-oomd.socket
      mask: true
