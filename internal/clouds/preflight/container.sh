# Runs a container as devctl does, and prints what works as KEY=VALUE, among podman's own messages.
# The container has the machine's /usr, so it needs no image. Nothing stays behind.
inside=$1 installed=$2 config=$3 runtime=$4 hook=$5
shift 5

dir=$(mktemp -d /var/lib/devctl-trial.XXXXXX)
name=${dir##*/} forwarding=
clean_up() {
	podman rm --force --ignore --time=0 "$name" >/dev/null 2>&1 || true
	wait
	[ -z "$forwarding" ] || echo "$forwarding" >/proc/sys/net/ipv4/ip_forward
	rm -rf --one-file-system "$dir"
}
trap clean_up EXIT
trap 'exit 1' HUP INT PIPE TERM
cd "$dir"

if [ ! -e "$installed" ]; then
	printf %s "$runtime" >crun
	chmod 755 crun
	printf '%s\n[engine.runtimes]\ncrun = ["%s/crun"]\n' "$config" "$dir" >containers.conf
	export CONTAINERS_CONF="$dir/containers.conf"
	forwarding=$(cat /proc/sys/net/ipv4/ip_forward) # podman turns it on, and the server has no firewall yet
fi

if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
	echo cgroups=2
	limits='--property=MemoryMax=256M --property=CPUQuota=100%'
	set -- --cgroups=split "$@"
	[ -e "$hook" ] || set -- --memory=256m --cpus=1 "$@" # the hook copies them from the unit, as for a service
else
	limits=
	set -- --cgroups=disabled "$@"
fi

mkdir -m 755 root root/usr
for folder in bin lib lib64; do ln -s usr/$folder root/$folder; done
printf %s "$inside" >root/trial # some versions of systemd-run replace variables in their arguments
: >said
systemd-run --scope --unit="$name.scope" --quiet --collect --property=Delegate=yes --property=RuntimeMaxSec=300 $limits \
	podman run --rm --name="$name" --log-driver=none --publish=127.0.0.1::8080 --volume=/usr:/usr:ro "$@" \
	--rootfs "$dir/root" /bin/sh /trial >said 2>&1 </dev/null &
container=$!

# await SECONDS TEXT waits until the container has said the text.
await() {
	end=$(($(date +%s) + $1))
	until grep -q "$2" said; do
		if ! kill -0 $container 2>/dev/null || [ "$(date +%s)" -gt $end ]; then
			grep -q "$2" said
			return
		fi
		sleep 0.1
	done
}

if await 240 '^Listening on'; then
	port=$(podman port "$name" 8080)
	timeout 10 bash -c 'cat <"/dev/tcp/127.0.0.1/$0"' "${port##*:}" 2>&1 || true
fi
if grep -q '^started=' said && podman kill --signal=HUP "$name" 2>&1 >/dev/null; then
	await 10 '^reload=' || true
fi
cat said
