package postgresservers

import (
	"testing"

	"devctl/api"
)

func TestMoreConnectionsNeedMemory(t *testing.T) {
	t.Parallel()
	d := api.Target{Sizes: map[string]int64{"main-1": 2 << 30}}
	server := func(connections string) api.PostgresServer {
		return api.PostgresServer{
			Memory: 512 << 20, Settings: map[string]string{"max_connections": connections}, Copies: []api.PostgresCopy{{Node: "main-1"}},
		}
	}
	for _, tc := range []struct {
		before, after string
		refused       bool
	}{{"", "400", false}, {"", "1000", true}, {"1000", "1000", false}, {"1000", "800", false}} {
		if err := checkConnections(d, server(tc.before), server(tc.after)); (err != nil) != tc.refused {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
}
