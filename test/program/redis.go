package program

import (
	"net"
	"os/exec"
	"strconv"
	"syscall"
	"testing"
	"time"

	"devctl/api"
)

// SlowScript keeps a Redis busy for ARGV[1] seconds. It then increments KEYS[1], and returns the new value.
const SlowScript = `local start = redis.call('TIME')
repeat
	local now = redis.call('TIME')
until now[1] - start[1] + (now[2] - start[2]) / 1e6 > tonumber(ARGV[1])
return redis.call('INCR', KEYS[1])`

// SilentAgent makes the node of a Redis (host:port) look frozen: its agent's port accepts connections, and never responds.
func SilentAgent(t *testing.T, redis string) {
	t.Helper()
	host, _, _ := net.SplitHostPort(redis)
	l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(api.AgentPort)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
}

// Silence makes a process that listens at an address (host:port) as silent as one on a lost machine. It stops the
// process, and fills its queue of new connections.
func Silence(t *testing.T, process *exec.Cmd, address string) {
	t.Helper()
	if err := process.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	for {
		c, err := net.DialTimeout("tcp", address, 200*time.Millisecond)
		if err != nil {
			return
		}
		t.Cleanup(func() { c.Close() })
	}
}
