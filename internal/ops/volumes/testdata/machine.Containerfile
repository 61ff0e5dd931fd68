# A machine with systemd and podman. Its build context is images/node. /image.tar is the file system of its services.
ARG BASE
FROM ${BASE}
RUN apt-get update \
 && apt-get install --yes --no-install-recommends systemd dbus podman crun netavark nftables iptables procps busybox-static redis-tools \
 && apt-get clean
RUN mkdir -p /image/bin /image/etc /image/tmp \
 && cp /bin/busybox /image/bin/ && chroot /image /bin/busybox --install -s /bin \
 && cp /usr/bin/redis-check-rdb /image/bin/redis-server \
 && cp --parents $(ldd /usr/bin/redis-check-rdb | grep -o '/[^ ]*') /image \
 && chmod 1777 /image/tmp \
 && install -d -o 7100 -g 7100 -m 750 /image/var/lib/redis /image/data \
 && tar -C /image -cf /image.tar .
COPY containers.conf /etc/containers/
# Services need no network here. Only the units of the test start, and none that would set up hardware.
RUN sed -i -e /^firewall_driver/d -e '/^default_sysctls/c netns = "none"' /etc/containers/containers.conf \
 && printf '[storage]\ndriver = "vfs"\ngraphroot = "/var/lib/containers/storage"\nrunroot = "/run/containers/storage"\n' >/etc/containers/storage.conf \
 && rm -rf /lib/systemd/system/sysinit.target.wants /etc/systemd/system/*.wants
ENV container=docker PODMAN_IGNORE_CGROUPSV1_WARNING=1
CMD ["/bin/sh", "-c", "mount -o remount,rw,bind /sys/fs/cgroup/systemd || mount -o remount,rw /sys/fs/cgroup; exec /lib/systemd/systemd --unit=basic.target"]
