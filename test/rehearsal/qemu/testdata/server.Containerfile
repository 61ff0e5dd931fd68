# A server as a hoster delivers it: Debian 13 with its kernel, AppArmor, udev, networkd, resolved and sshd.
# apt takes minutes under emulation, so it already has podman, and perhaps a Docker that is turned off.
ARG BASE
FROM ${BASE}
ARG DOCKER
RUN printf '%s\n' force-unsafe-io 'path-exclude=/usr/share/doc/*' 'path-exclude=/usr/share/man/*' \
      'path-exclude=/usr/share/locale/*' >/etc/dpkg/dpkg.cfg.d/lab \
 && apt-get update \
 && apt-get install --yes --no-install-recommends \
      systemd systemd-sysv dbus udev kmod apparmor openssh-server ca-certificates iproute2 procps netbase curl e2fsprogs \
      podman crun netavark catatonit nftables iptables wireguard-tools ${DOCKER}

# These are only unpacked. The kernel needs no initramfs, and resolved would replace /etc/resolv.conf, which Docker mounts.
RUN cd /tmp && apt-get download systemd-resolved \
      $(apt-cache depends --recurse --important "linux-image-cloud-$(dpkg --print-architecture)" \
        | grep -E '^linux-(image|binary|modules)-[0-9]') \
 && for package in linux-*.deb; do dpkg-deb --extract "$package" kernel; done \
 && mv kernel/usr/lib/modules /usr/lib/ && mv kernel/boot/vmlinuz-* /vmlinuz \
 && depmod "$(ls /usr/lib/modules)" \
 && dpkg-deb --extract systemd-resolved*.deb resolved && cp -a resolved/usr / && systemd-sysusers \
 && apt-get clean && rm -rf /tmp/* /var/lib/apt/lists/* /usr/sbin/policy-rc.d /etc/ssh/ssh_host_*

RUN systemctl enable systemd-networkd systemd-resolved ssh \
 && { [ -z "${DOCKER}" ] || systemctl disable docker.service docker.socket containerd.service; } \
 && systemctl mask getty.target timers.target e2scrub_reap.service \
 && systemctl set-default multi-user.target \
 && mkdir -p /var/log/journal

CMD ["/sbin/init"]
