# Runs in the container of a trial. It ends by itself, even if no signal reaches it.
trap 'echo reload=ok; exit' HUP
echo started=ok
echo "profile=$(cat /proc/self/attr/apparmor/current 2>/dev/null)"
echo "memory=$(cat /sys/fs/cgroup/memory.max 2>/dev/null)"
echo "cpu=$(cat /sys/fs/cgroup/cpu.max 2>/dev/null)"
sleep 60 &
kill $! && echo signal=ok
systemd-socket-activate --listen=0.0.0.0:8080 --inetd --accept /bin/echo network=ok || echo "Listening on nothing" &
sleep 60 &
wait $!
