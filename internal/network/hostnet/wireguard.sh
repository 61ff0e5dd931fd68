#!/bin/sh
# Creates or updates the link to the stack's other servers. Peers that stay keep their sessions. Installed by devctl.
set -eu
link=$1 config=$2 mtu=$3 address=$4 endpoint=$5

if ! ip link show "$link" >/dev/null 2>&1; then
	ip link add "$link" type wireguard || wireguard-go "$link"
fi
settings=$(cat "$config") # on Ubuntu, AppArmor only lets wg open files in /etc/wireguard
printf '%s\n' "$settings" | wg syncconf "$link" /dev/stdin
ip address replace "$address" dev "$link"
ip address replace "$endpoint/32" dev "$link"
ip link set "$link" mtu "$mtu" up
