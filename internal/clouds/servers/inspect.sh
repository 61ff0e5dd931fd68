# Prints facts about a server as KEY=VALUE, and changes nothing. $1 is devctl's folder with what it has installed,
# and $2 has the rules of its firewall.
. /etc/os-release
echo "system=${ID:-} ${VERSION_ID:-}"
echo "processor=$(uname -m)"
echo "hardware=$(cat /etc/machine-id /sys/class/net/e*/address 2>/dev/null | sha256sum | cut -c 1-32)"
echo "time=$(date +%s)"
echo "memory=$(awk '/^MemTotal:/ {print $2}' /proc/meminfo)"
echo "disk=$(df -k --output=avail /var/lib | tail -n 1)"
cat "$1/owner" "$1"/applied-* 2>/dev/null || true
[ ! -d /run/systemd/system ] || echo "has=systemd"

for unit in docker.service docker.socket firewalld.service k3s.service kubelet.service; do
	if systemctl --quiet is-active $unit 2>/dev/null; then echo "rival=$unit"; fi
done
if grep -qs '^ENABLED=yes' /etc/ufw/ufw.conf && command -v ufw >/dev/null; then echo "has=ufw"; fi
{ nft list chains 2>/dev/null || true; } |
	awk '$1 == "table" {table = $2 " " $3} /hook (input|forward).*policy drop/ && table !~ /devctl/ {print "drops=" table}'

store=/var/lib/containers/storage
for item in "$store"/*-images/*/ "$store"/volumes/*/; do
	if [ -d "$item" ]; then echo "has=containers"; break; fi
done
for file in /etc/devctl/node.env /var/lib/devctl/etcd/member /var/lib/devctl/etcd/disk.ext4 \
	/var/lib/devctl-volumes/*/_data /etc/systemd/system/etcd.service; do
	[ ! -e "$file" ] || echo "leftover=$file"
done

{ ip -4 -o route show 2>/dev/null || true; } | awk '{print "route=" $1}'
{ grep -s '^add rule' "$2" || true; } | sed 's/^/rule=/'
listeners=$(ss -Hlntup 2>/dev/null || true)
echo "$listeners" | sed 's/^/listener=/'
for pid in $(echo "$listeners" | grep -o 'pid=[0-9]*' | cut -d = -f 2 | sort -u); do
	unit=$(grep -os '[^/]*\.service' "/proc/$pid/cgroup" | tail -n 1) # a container has a cgroup below its unit's
	echo "unit=$pid $unit"
	if [ -f "/usr/lib/systemd/system/$unit" ] && [ ! -e "/etc/systemd/system/$unit" ]; then echo "packaged=$pid"; fi
done
