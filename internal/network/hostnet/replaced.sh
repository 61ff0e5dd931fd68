#!/bin/sh
# Runs a command once another server proves that the stack has replaced this one. Installed by devctl.
#
#   replaced LINK PROBE CONFIG COMMAND...
#
# While a peer on LINK is silent, the link PROBE calls all peers with a second key. They only accept that key after
# the replacement, so a handshake is the proof.
set -eu
link=$1 probe=$2 config=$3
shift 3

# has_silent_peer skips replaced servers, which have no addresses. WireGuard shakes hands every two minutes.
has_silent_peer() {
	wg show "$link" dump |
		awk -v now="$(date +%s)" 'NR > 1 && $4 != "(none)" && now - $5 > 180 {found = 1} END {exit !found}'
}

has_probe() {
	ip link show "$probe" >/dev/null 2>&1
}

is_replaced() {
	has_probe || ip link add "$probe" type wireguard 2>/dev/null || wireguard-go "$probe" >/dev/null 2>&1
	settings=$(cat "$config") # on Ubuntu, AppArmor only lets wg open files in /etc/wireguard
	printf '%s\n' "$settings" | wg syncconf "$probe" /dev/stdin
	ip link set "$probe" up
	wg show "$probe" latest-handshakes | awk '$2 > 0 {found = 1} END {exit !found}'
}

# watch returns when all peers answer, or after $1 looks with a pause of $2 seconds.
watch() {
	looks=$1 pause=$2
	shift 2
	while [ "$looks" -gt 0 ] && has_silent_peer; do
		if is_replaced; then
			echo "the stack has replaced this server, stopping its services; devctld uninstall deletes their data"
			ip link set "$link" down # at once, because replaced servers could confirm each other's writes
			"$@"
			systemd-notify --ready
			exit
		fi
		sleep "$pause"
		looks=$((looks - 1))
	done
}

watch 10 0.2 "$@" # at boot, the node waits for this
systemd-notify --ready
while grep -q '^\[Peer\]' "$config"; do
	watch 60 1 "$@"
	if ! has_silent_peer; then
		! has_probe || ip link delete "$probe"
		sleep 10
	fi
done
