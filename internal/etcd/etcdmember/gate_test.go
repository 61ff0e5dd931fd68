package etcdmember_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/internal/etcd/etcdmember"
	"devctl/test/poll"
)

// gated returns a client that connects from the address of a node, through a gate.
func gated(t *testing.T, gate string, a *etcdtest.Authority, node, address string) *clientv3.Client {
	t.Helper()
	cli, err := clientv3.New(clientv3.Config{
		Endpoints: []string{"https://" + gate}, TLS: a.Client(node), Logger: zap.NewNop(),
		DialOptions: []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
			return dialer.DialContext(ctx, "tcp", gate)
		})},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cli.Close() })
	return cli
}

var flood = flag.Duration("flood", 0, "how long TestFloodDisturbsNobody writes; 0: for a few heartbeats")

// TestFloodDisturbsNobody has data-1 write its record as fast as it can. The gate must limit it, and neither data-2 nor
// the agent of data-1 may miss a heartbeat.
func TestFloodDisturbsNobody(t *testing.T) {
	t.Parallel()
	authority := etcdtest.NewAuthority(t)
	m := etcdtest.StartSecure(t, authority)
	root := etcdtest.Dial(t, m)
	for _, node := range []string{"data-1", "data-2"} {
		if _, err := root.RoleAdd(t.Context(), node); err != nil {
			t.Fatal(err)
		}
		if _, err := root.RoleGrantPermission(t.Context(), node, discovery.NodeKey(node), "", clientv3.PermissionType(clientv3.PermReadWrite)); err != nil {
			t.Fatal(err)
		}
		if _, err := root.UserAddWithOptions(t.Context(), node, "", &clientv3.UserAddOptions{NoPassword: true}); err != nil {
			t.Fatal(err)
		}
		if _, err := root.UserGrantRole(t.Context(), node, node); err != nil {
			t.Fatal(err)
		}
	}
	etcdtest.EnableAuth(t, root)

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	gate := l.Addr().String()
	slowed := make(logged, 1)
	run := func(f func(context.Context) error) (stop func()) {
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- f(ctx) }()
		return func() {
			cancel()
			if err := <-ended; !errors.Is(err, context.Canceled) {
				t.Errorf("ended by itself: %v", err)
			}
		}
	}
	g := etcdmember.Gate{Member: strings.TrimPrefix(m.Client, "https://"), Log: slog.New(slog.NewTextHandler(slowed, nil))}
	defer run(func(ctx context.Context) error { return g.Serve(ctx, l) })()

	var beats [2]atomic.Int64
	for i, address := range []string{"127.0.0.101", "127.0.0.102"} {
		node := fmt.Sprintf("data-%d", i+1)
		p := discovery.Presence{
			Client: gated(t, gate, authority, node, address), Log: slog.New(slog.DiscardHandler), TTL: 10 * time.Second,
			Keys: func(now time.Time) (map[string][]byte, error) {
				return map[string][]byte{discovery.NodeKey(node): fmt.Appendf(nil, `{"name":%q,"lastHeartbeat":%q}`, node, now.Format(time.RFC3339Nano))}, nil
			},
			Beaten: func() { beats[i].Add(1) },
		}
		defer run(p.Run)()
	}
	beaten := func(times int64) func() error {
		before := [2]int64{beats[0].Load(), beats[1].Load()}
		return func() error {
			if a, b := beats[0].Load()-before[0], beats[1].Load()-before[1]; a < times || b < times {
				return fmt.Errorf("data-1 has beaten %d times, data-2 %d times, want %d", a, b, times)
			}
			return nil
		}
	}
	poll.Until(t, "all nodes have beaten", beaten(1))
	record := func(node string) (created int64) {
		t.Helper()
		got, err := root.Get(t.Context(), discovery.NodeKey(node))
		if err != nil || len(got.Kvs) != 1 {
			t.Fatalf("the record of %s: %v, %v", node, got, err)
		}
		return got.Kvs[0].CreateRevision
	}
	created := record("data-2")

	began := time.Now()
	var written atomic.Int64
	value := strings.Repeat("x", 8<<10)
	var floods []func()
	for range 3 {
		cli := gated(t, gate, authority, "data-1", "127.0.0.101")
		floods = append(floods, run(func(ctx context.Context) error {
			for {
				if _, err := cli.Put(ctx, discovery.NodeKey("data-1"), value); ctx.Err() != nil {
					return ctx.Err()
				} else if err == nil {
					written.Add(int64(len(value)))
				}
			}
		}))
	}
	select {
	case line := <-slowed:
		if !strings.Contains(line, "address=127.0.0.101") {
			t.Errorf("slowed down is %s", line)
		}
	case <-time.After(time.Minute):
		t.Fatal("the flood is not slowed down")
	}
	for again := true; again; again = time.Since(began) < *flood {
		poll.Until(t, "all nodes have beaten again", beaten(2))
	}
	for _, stop := range floods {
		stop()
	}
	if most := 40<<10 + int64(time.Since(began).Seconds()*(12<<10)); written.Load() > most {
		t.Errorf("%d bytes were written in %v, want at most %d", written.Load(), time.Since(began), most)
	}
	if now := record("data-2"); now != created {
		t.Errorf("the record of data-2 was gone in between: created at revision %d, before at %d", now, created)
	}
}

// logged receives the first line of a log.
type logged chan string

func (l logged) Write(p []byte) (int, error) {
	select {
	case l <- string(p):
	default:
	}
	return len(p), nil
}
