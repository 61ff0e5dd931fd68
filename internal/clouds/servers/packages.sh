# Installs the packages that a node needs, and upgrades no others.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1

need() {
	missing=
	for package; do
		[ "$(dpkg-query --show --showformat='${db:Status-Status}' "$package" 2>/dev/null)" = installed ] ||
			missing="$missing $package"
	done
	[ -n "$missing" ] || return 0
	# A new server often runs apt by itself. The output is kept, so that a broken connection does not stop dpkg.
	for pause in 5 20 0; do
		if said=$(
			exec 2>&1 9<&-
			dpkg --configure --pending || true
			apt-get update || true
			apt-get install --yes --no-install-recommends --no-remove -o DPkg::Lock::Timeout=300 $missing
		); then return 0; fi
		sleep $pause
	done
	echo "$said" | tail -n 10 >&2
	return 1
}

need podman crun netavark catatonit nftables iptables iproute2 wireguard-tools ca-certificates dbus netbase procps e2fsprogs
unshare --net ip link add probe type wireguard 2>/dev/null || need wireguard-go
systemctl start dbus.socket
