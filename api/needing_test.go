package api

import (
	"encoding/json"
	"net/http"
	"testing"
)

// TestServersNeedingOfOlderControllers asks controllers that ignore the node in the question, or have no servers.
func TestServersNeedingOfOlderControllers(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	one := func(problem, primary string, replicas ...string) []RedisServerStatus {
		return []RedisServerStatus{{Problem: problem, Node: primary, ReplicaNodes: replicas}}
	}
	for name, tc := range map[string]struct {
		status int
		answer any
		want   int
	}{
		"all copies run":      {http.StatusOK, one("", "data-1", "data-2"), 0},
		"the replica starts":  {http.StatusOK, one("it starts on data-2", "data-1", "data-2"), 1},
		"the primary is lost": {http.StatusOK, one("data-2 does not respond", "data-2", "data-1"), 1},
		"the node is lost":    {http.StatusOK, one("data-1 does not respond", "data-1", "data-2"), 0},
		"on other nodes":      {http.StatusOK, one("it starts on data-2", "data-3", "data-2"), 0},
		"no replicas":         {http.StatusOK, one("exit code 1", "data-1"), 0},
		"no such route":       {http.StatusNotFound, Error{Message: "there is no " + PathRedis}, 0},
	} {
		c := NewClient([]string{ca.serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tc.status)
			_ = json.NewEncoder(w).Encode(tc.answer)
		})}, ca.client)
		if got, err := c.ServersNeeding(t.Context(), "data-1"); err != nil || len(got) != tc.want {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
		c.Close()
	}
}
