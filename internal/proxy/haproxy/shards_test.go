package haproxy

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os/exec"
	"testing"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

// oneShard runs a load balancer in front of one primary, which listens in its own network.
func oneShard(t *testing.T, port int) (entry string, primary netip.AddrPort, process *exec.Cmd) {
	t.Helper()
	network := program.Loopback()
	primary = netip.MustParseAddrPort(fmt.Sprint(network, ".1:", api.RedisPort(1)))
	process = program.Start(t, "redis-server", "--bind", network+".1", "--port", fmt.Sprint(primary.Port()), "--dir", t.TempDir(),
		"--cluster-enabled", "yes", "--busy-reply-threshold", "2500", "--tcp-backlog", "16",
		"--user", api.RedisUserCheck, "on", ">"+password(api.SecretRedisCheck), "+@all")
	poll.Until(t, "it owns all slots", func() error {
		_, err := redis.Once(t.Context(), primary.String(), anybody, redis.Command{"CLUSTER", "ADDSLOTSRANGE", "0", "16383"})
		return err
	})

	sock, conf, _ := configure(t, api.BalancerSpec{Instances: 1, Port: port, StatsPort: port + 1})
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf)
	entry = fmt.Sprint("127.0.0.1:", port)
	poll.Until(t, "the primary serves", func() error {
		if _, err := Reconcile(t.Context(), sock, []netip.AddrPort{primary}); err != nil {
			return err
		}
		_, err := redis.Once(t.Context(), entry, anybody, redis.Command{"SET", "key", "1"})
		return err
	})
	return entry, primary, process
}

var anybody = redis.Credentials{User: "default"}

// TestPrimaryGoesSilent lets clients connect while the load balancer finds out that their primary is unreachable.
func TestPrimaryGoesSilent(t *testing.T) {
	t.Parallel()
	entry, primary, process := oneShard(t, 17070)
	idle := connectAndSend(t, entry)
	if _, err := bufio.NewReader(idle).ReadString('\n'); err != nil {
		t.Fatal(err)
	}

	program.Silence(t, process, primary.String())

	clients := []net.Conn{idle}
	poll.Until(t, "the primary is down", func() error {
		clients = append(clients, connectAndSend(t, entry))
		res, err := http.Get("http://127.0.0.1:17071/healthz")
		if err != nil {
			return err
		}
		defer res.Body.Close()
		if res.StatusCode == http.StatusOK {
			return errors.New("it passes its check")
		}
		return nil
	})
	expectNoHang(t, clients)
}

// TestBusyPrimaryKeepsItsClients runs a script that takes longer than several checks. Redis is first silent, and then says BUSY.
func TestBusyPrimaryKeepsItsClients(t *testing.T) {
	t.Parallel()
	entry, _, _ := oneShard(t, 17072)
	client := redis.NewClient(entry, anybody)
	defer client.Close()
	client.Timeout = poll.Limit
	if _, err := client.Do(t.Context(), redis.Command{"EVAL", program.SlowScript, "1", "runs", "5"}); err != nil {
		t.Errorf("the script got no response: %v", err)
	}
}
