package discovery_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/test/poll"
)

// TestElect checks that one node holds the key at a time. When it gives up, the next one wins at once. A node that is
// cut off from etcd loses the key.
func TestElect(t *testing.T) {
	t.Parallel()
	m := etcdtest.Start(t)
	const key = discovery.EndpointKey
	turns := make(chan string)
	// stand returns a function that gives up the key, and the result of Elect.
	stand := func(ctx context.Context, name string) (give func(), over chan error) {
		enough, over := make(chan struct{}), make(chan error, 1)
		cli := etcdtest.Dial(t, m)
		go func() {
			over <- discovery.Elect(ctx, cli, key, name, func(ctx context.Context) error {
				turns <- name
				select {
				case <-ctx.Done():
					return context.Cause(ctx)
				case <-enough:
					return errors.New("enough")
				}
			})
		}()
		return func() { close(enough) }, over
	}
	turn := func(want string) {
		t.Helper()
		select {
		case got := <-turns:
			if got != want {
				t.Fatalf("%s is elected, want %s", got, want)
			}
		case <-time.After(poll.Limit):
			t.Fatalf("nobody is elected within %v, want %s", poll.Limit, want)
		}
	}
	ended := func(over chan error, want error) {
		t.Helper()
		select {
		case err := <-over:
			if !errors.Is(err, want) && fmt.Sprint(err) != want.Error() {
				t.Errorf("it ended with %v, want %v", err, want)
			}
		case <-time.After(poll.Limit):
			t.Fatal("it holds on")
		}
	}

	giveA, overA := stand(t.Context(), "worker-a")
	turn("worker-a")
	ctx, cancel := context.WithCancel(t.Context())
	_, overB := stand(ctx, "worker-b")
	select {
	case got := <-turns:
		t.Fatalf("%s is elected while worker-a is", got)
	case <-time.After(time.Second):
	}
	giveA()
	ended(overA, errors.New("enough"))
	turn("worker-b")
	_, overC := stand(t.Context(), "worker-c")
	cancel()
	ended(overB, context.Canceled)
	turn("worker-c")
	m.Stop()
	ended(overC, discovery.ErrSessionLost)
}
