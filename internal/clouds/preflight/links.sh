# Prints those of the addresses from which no packet comes back within $1 seconds. A refusal of port $2 is a packet too.
end=$(($(date +%s) + $1)) port=$2
shift 2

answers() {
	said=$(LC_ALL=C timeout 3 bash -c ': <"/dev/tcp/$0/$1"' "$1" "$port" 2>&1) || echo "$said" | grep -q refused
}

for address; do
	until answers "$address"; do
		if [ "$(date +%s)" -gt $end ]; then
			echo "$address"
			break
		fi
		sleep 0.2
	done &
done
wait
