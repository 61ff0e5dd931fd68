# Waits until units are active. It gives up after $1 seconds in which none has started, and podman's store at $2 has not grown.
patience=$1 store=$2
shift 2

largest=0
has_grown() {
	size=$(du -sxk "$store" 2>/dev/null | cut -f 1)
	[ "${size:-0}" -gt $largest ] && largest=$size
}

has_grown || true
polls=0
for unit; do
	end=$(($(date +%s) + patience))
	until systemctl --quiet is-active "$unit"; do
		if [ "$(date +%s)" -gt $end ]; then
			has_grown || {
				echo "$unit has not started, and nothing has changed for $patience seconds:" >&2
				journalctl --quiet --boot --lines=50 --output=cat --unit="$unit" --unit=devctl-setup --unit='devctl-image-*' |
					awk '!seen[$0]++' | tail -n 15 >&2
				exit 1
			}
			end=$(($(date +%s) + patience))
		fi
		polls=$((polls + 1))
		if [ $polls -lt 60 ]; then sleep 0.5; else sleep 3; fi # a slow machine needs its processor
	done
done
