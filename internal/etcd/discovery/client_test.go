package discovery_test

import (
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/etcd/discovery"
)

// TestKeepEndpoints moves a main node. A singleton's fence and the holder of the endpoint keep their client.
func TestKeepEndpoints(t *testing.T) {
	t.Parallel()
	cli, err := discovery.Dial([]string{"https://127.0.0.1:1"}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer cli.Close()
	found := make(chan []api.Peer)
	defer close(found)
	go discovery.KeepEndpoints(cli, time.Millisecond, func() []api.Peer { return <-found })
	found <- []api.Peer{{Name: "main-1", Address: "127.0.0.2"}}
	found <- nil
	found <- nil // it has handled both
	if got, want := cli.Endpoints(), []string{"https://127.0.0.2:2379"}; !slices.Equal(got, want) {
		t.Errorf("the endpoints are %v, want %v", got, want)
	}
}
