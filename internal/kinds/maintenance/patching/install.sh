# Installs what unattended-upgrades allows: by default the updates of the server's own release.
export DEBIAN_FRONTEND=noninteractive

# retry repeats a command, because the server's own timers may hold apt's locks.
retry() {
	for pause in 10 60; do
		"$@" && return
		sleep $pause
	done
	"$@"
}

if ! command -v unattended-upgrade >/dev/null; then
	# With its own schedule, it would update all servers at the same time.
	echo 'unattended-upgrades unattended-upgrades/enable_auto_updates boolean false' | debconf-set-selections
	retry apt-get install --yes --no-install-recommends --no-remove unattended-upgrades
	systemctl disable --now unattended-upgrades.service
fi
retry unattended-upgrade --verbose
