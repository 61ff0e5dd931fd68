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

// TestServersNeedANode asks which of two nodes a real server needs, while its replica syncs and fails.
func TestServersNeedANode(t *testing.T) {
	t.Parallel()
	const host, password = "127.0.83.1", "secret" // no other test takes ports of this address
	cache := api.RedisServer{Name: "cache", Replicas: 1, Primary: 1}
	now := kind.State{Units: kind.Units{}, Values: kind.Values{}, Secrets: map[string]string{api.SecretServers: password}}
	Key.Set(now.Values, List{All: []server{{RedisServer: cache}}})
	ports := map[int]string{}
	send := func(number int, command ...string) {
		t.Helper()
		poll.Until(t, command[0], func() error {
			_, err := redis.Ask(t.Context(), net.JoinHostPort(host, ports[number]), sentinel.Manager(password), nil, command...)
			return err
		})
	}
	var killReplica func()
	for number := 1; number <= 2; number++ {
		free, err := net.Listen("tcp", host+":0")
		if err != nil {
			t.Fatal(err)
		}
		port, node := free.Addr().(*net.TCPAddr).Port, fmt.Sprint("worker-", number)
		free.Close()
		ports[number] = strconv.Itoa(port)
		process := program.Start(t, "redis-server", "--bind", host, "--port", ports[number], "--dir", t.TempDir(), "--protected-mode", "no",
			"--repl-diskless-sync-delay", "3600", "--user", "manager", "on", ">"+password, "+@all")
		killReplica = func() { program.Kill(process) }
		send(number, "PING")
		now.Nodes = append(now.Nodes, api.NodeRecord{Identity: api.Identity{Name: node, Address: host}})
		now.Units[node] = map[string]api.UnitStatus{"copy": {Active: "active"}}
		now.Assignments = append(now.Assignments, api.Assignment{Node: node, Unit: "copy", Service: cache.Service(),
			Instance: &api.Instance{Number: number, Ports: map[int]int{sentinel.ServerPort: port}}})
	}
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
	send(2, "REPLICAOF", host, ports[1])
	expect("worker-1", "its member on worker-2 is not in sync") // the primary delays the copy
	expect("worker-2", "")
	expect("worker-3", "")
	send(1, "CONFIG", "SET", "repl-diskless-sync-delay", "0")
	expect("worker-1", "")
	killReplica()
	expect("worker-1", "its member on worker-2 does not respond")
	now.Units["worker-2"]["copy"] = api.UnitStatus{Active: "failed"}
	expect("worker-1", "its member on worker-2 does not run")
	now.Units["worker-1"]["copy"] = api.UnitStatus{Active: "failed"}
	expect("worker-1", "")
}
