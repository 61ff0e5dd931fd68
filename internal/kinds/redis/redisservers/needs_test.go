package redisservers

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis"
	"devctl/internal/redis/sentinel"
	"devctl/test/poll"
	"devctl/test/program"
)

const managerPassword = "secret"

// pair is the server cache, with real members on worker-1 and worker-2. Its stored primary is the first one.
type pair struct {
	kind.State
	host  string
	ports map[int]string // by the number of the member
	kill  map[int]func()
}

func startPair(t *testing.T) *pair {
	t.Helper()
	cache := api.RedisServer{Name: "cache", Group: "cache", Replicas: 1, Primary: 1}
	p := &pair{host: program.Loopback() + ".1", ports: map[int]string{}, kill: map[int]func(){}}
	p.State = kind.State{Units: kind.Units{}, Values: kind.Values{}, Secrets: map[string]string{api.SecretServers: managerPassword}}
	Key.Set(p.Values, List{All: []server{{RedisServer: cache}}})

	for number := 1; number <= 2; number++ {
		port := sentinel.ServerPort + number
		p.ports[number] = strconv.Itoa(port)
		process := program.Start(t, "redis-server", "--bind", p.host, "--port", p.ports[number], "--dir", t.TempDir(),
			"--protected-mode", "no", "--repl-diskless-sync-delay", "3600", "--user", "manager", "on", ">"+managerPassword, "+@all")
		p.kill[number] = func() { program.Kill(process) }
		p.send(t, number, "PING")

		node := fmt.Sprint("worker-", number)
		p.Nodes = append(p.Nodes, api.NodeRecord{Identity: api.Identity{Name: node, Address: p.host}})
		p.Units[node] = map[string]api.UnitStatus{"copy": {Active: "active"}}
		p.Assignments = append(p.Assignments, api.Assignment{Node: node, Unit: "copy", Service: cache.Service(),
			Instance: &api.Instance{Number: number, Ports: map[int]int{sentinel.ServerPort: port}}})
	}
	return p
}

func (p *pair) address(number int) string { return net.JoinHostPort(p.host, p.ports[number]) }

func (p *pair) send(t *testing.T, number int, command ...string) {
	t.Helper()
	poll.Until(t, command[0], func() error {
		_, err := redis.Ask(t.Context(), p.address(number), sentinel.Manager(managerPassword), nil, command...)
		return err
	})
}

// TestServersNeedANode asks which of two nodes a real server needs, while its replica syncs and fails.
func TestServersNeedANode(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	now := p.State
	k := keeper{Controller: kind.Controller{Look: func(context.Context) (kind.State, error) { return now, nil }}}
	expect := func(node, want string) {
		t.Helper()
		poll.Until(t, "the answer about "+node, func() error {
			w := httptest.NewRecorder()
			if err := k.WithState(k.getServers)(w, httptest.NewRequest(http.MethodGet, "/?needing="+node, nil)); err != nil {
				return err
			}
			var got []api.RedisServerStatus
			if err := json.NewDecoder(w.Body).Decode(&got); err != nil {
				return err
			}
			if want == "" && len(got) == 0 || want != "" && len(got) == 1 && got[0].Problem == want {
				return nil
			}
			return fmt.Errorf("got %+v, want %q", got, want)
		})
	}

	expect("worker-1", "its member on worker-2 is not in sync") // it calls itself a primary
	p.send(t, 2, "REPLICAOF", p.host, p.ports[1])
	expect("worker-1", "its member on worker-2 is not in sync") // the primary delays the copy
	expect("worker-2", "")
	expect("worker-3", "")
	p.send(t, 1, "CONFIG", "SET", "repl-diskless-sync-delay", "0")
	expect("worker-1", "")
	p.kill[2]()
	expect("worker-1", "its member on worker-2 does not respond")
	now.Units["worker-2"]["copy"] = api.UnitStatus{Active: "failed"}
	expect("worker-1", "its member on worker-2 does not run")
	now.Units["worker-1"]["copy"] = api.UnitStatus{Active: "failed"}
	expect("worker-1", "")
}
