#!/bin/sh
# Changes the firewall of this server, and undoes a change that is not confirmed. Installed by devctl.
#
#   firewall STATE try RULES PORT SECONDS   load new rules for this time, with SSH at PORT
#   firewall STATE confirm                  keep them
#   firewall STATE load                     load the last confirmed rules, or none
#   firewall STATE remove                   open all ports
set -eu
state=$1 action=$2
undo=devctl-firewall-undo
active=/run/devctl-firewall.nft # `devctld network` loads it again if the kernel lacks a part of it

# sshd_ports also opens the ports in sshd's configuration, which may have changed since the rules were confirmed.
sshd_ports() {
	mkdir -p /run/sshd # sshd needs it, and has not started yet at boot
	sshd -T 2>/dev/null | sed -n 's/^listenaddress .*:\([0-9][0-9]*\)$/add element inet devctl_host ssh { \1 }/p'
}

# vpn_ports keeps the user's own WireGuard open. A login through it would pass the trial, and fail after its next pause.
vpn_ports() {
	wg show all listen-port | awk '$1 !~ /^devctl-wg/ && $2 {print "add rule inet devctl_host declared udp dport", $2, "accept"}'
}

load() {
	{ cat "$1"; sshd_ports; } >"$active.new"
	nft -f "$active.new"
	mv "$active.new" "$active"
}

remove() {
	rm -f "$active" "$active.new"
	nft 'add table inet devctl_host; delete table inet devctl_host'
}

cancel_undo() {
	systemctl stop "$undo.timer" "$undo.service" 2>/dev/null || true # they only exist during a trial
}

mkdir -p "$state"
exec 9>"$state/lock"
flock 9

case $action in
try)
	rules=$3 port=$4 seconds=$5
	cancel_undo
	systemd-run --quiet --collect --unit="$undo" --on-active="$seconds" --timer-property=AccuracySec=1 \
		"$0" "$state" load
	{ cat "$rules"; vpn_ports; echo "add element inet devctl_host ssh { $port }"; } >"$state/new.nft"
	load "$state/new.nft"
	mv "$state/new.nft" "$state/trial.nft"
	;;
confirm)
	if [ ! -e "$state/trial.nft" ]; then # this login has passed the old rules
		echo "the new rules were already undone" >&2
		exit 1
	fi
	sync "$state/trial.nft"
	mv "$state/trial.nft" "$state/confirmed.nft"
	sync "$state"
	cancel_undo
	;;
load)
	rm -f "$state/trial.nft"
	if [ -e "$state/confirmed.nft" ]; then
		load "$state/confirmed.nft"
	else
		remove
	fi
	;;
remove)
	# The unit also stops together with nftables.service, which is not a request to open the ports.
	systemctl list-jobs --no-legend nftables.service | grep -q nftables || remove
	;;
*)
	echo "unknown action $action: use try, confirm, load or remove" >&2
	exit 2
	;;
esac
