package redisservers

import (
	"fmt"
	"net"
	"strconv"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis/sentinel"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestCrowdedServer fills the connections of a real server, until it also refuses the controller.
func TestCrowdedServer(t *testing.T) {
	t.Parallel()
	const host, password, limit = "127.0.83.2", "secret", 40 // no other test takes ports of this address
	free, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	address := free.Addr().(*net.TCPAddr)
	free.Close()
	program.Start(t, "redis-server", "--bind", host, "--port", strconv.Itoa(address.Port), "--dir", t.TempDir(),
		"--protected-mode", "no", "--maxclients", strconv.Itoa(limit), "--user", "manager", "on", ">"+password, "+@all")

	cache := server{Name: "cache"}
	s := stateOf(kind.State{
		Nodes:   kind.Nodes{{Name: "worker-1", Address: host}},
		Units:   kind.Units{"worker-1": {"copy": {Active: "active"}}},
		Secrets: map[string]string{api.SecretServers: password},
		Assignments: []api.Assignment{{
			Node: "worker-1", Unit: "copy", Service: cache.Service(),
			Instance: &api.Instance{Number: 1, Ports: map[int]int{sentinel.ServerPort: address.Port}},
		}},
	})

	open := 0
	for _, step := range []struct {
		clients int
		crowded bool
	}{{0, false}, {limit - 2, true}, {limit + 2, true}} {
		for ; open < step.clients; open++ {
			conn, err := net.Dial("tcp", address.String())
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.Close() })
		}

		cache.Crowded = !step.crowded // it stays if the server does not say
		poll.Until(t, fmt.Sprintf("the load with %d clients", open), func() error {
			if got := s.measure(t.Context(), cache); got.crowded != step.crowded {
				return fmt.Errorf("it is %+v", got)
			}
			return nil
		})
	}

	cache.Crowded = true
	if _, found := cache.shortages(nil, time.Now()).Find("cache", api.CodeRedisConnections); !found {
		t.Error("a crowded server has no condition")
	}
}
