package discovery

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	grpcbackoff "google.golang.org/grpc/backoff"

	"devctl/api"
	"devctl/internal/base/backoff"
)

// callTimeout is the time limit for one request to etcd. It is short because a member that hangs uses all of it. The
// next request goes to another member.
const callTimeout = 2 * time.Second

// buffer is the size, in bytes, of the buffers of a connection.
const buffer = 4096

// window is how many bytes a member may send before the client confirms them.
const window = 1 << 20

// Endpoints returns the URLs of etcd on the main nodes.
func Endpoints(mains []api.Peer) []string {
	out := make([]string, len(mains))
	for i, m := range mains {
		out[i] = "https://" + net.JoinHostPort(m.Address, strconv.Itoa(api.EtcdClientPort))
	}
	return out
}

// KeepEndpoints lets a client follow main nodes that move, until it is closed. While mains returns none, the endpoints stay.
func KeepEndpoints(cli *clientv3.Client, interval time.Duration, mains func() []api.Peer) {
	for range backoff.Ticks(cli.Ctx(), interval) {
		if now := Endpoints(mains()); len(now) > 0 && !slices.Equal(now, cli.Endpoints()) {
			cli.SetEndpoints(now...)
		}
	}
}

// Dial returns a client for the etcd members at endpoints (URLs). It does not wait for a connection: calls fail while
// there is none. The caller closes the client.
func Dial(endpoints []string, tls *tls.Config) (*clientv3.Client, error) {
	cli, err := clientv3.New(clientv3.Config{
		Endpoints:   endpoints,
		TLS:         tls,
		DialTimeout: 3 * time.Second,
		// A member that was paused, or whose machine is gone, closes no connection. These settings detect that.
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: 3 * time.Second,
		MaxUnaryRetries:      3,
		Logger:               zap.NewNop(), // the caller logs errors itself, once
		DialOptions: []grpc.DialOption{
			// gRPC's own buffers are 32 KiB each, for each of the members. Our messages are small.
			grpc.WithReadBufferSize(buffer), grpc.WithWriteBufferSize(buffer),
			// Without fixed windows, gRPC measures the connection with a ping after each answer.
			grpc.WithStaticStreamWindowSize(window), grpc.WithStaticConnWindowSize(window),
			grpc.WithChainUnaryInterceptor(askAgain),
			grpc.WithDisableServiceConfig(), grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy": "` + sparingName + `"}`),
			// By default, gRPC waits 1 s after the first failure and up to two minutes later. On a machine that boots, etcd
			// starts just after its first client.
			grpc.WithConnectParams(grpc.ConnectParams{
				Backoff:           grpcbackoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 3 * time.Second},
				MinConnectTimeout: 3 * time.Second,
			}),
		},
	})
	if err != nil {
		return nil, fmt.Errorf("connect to etcd at %v: %w", endpoints, err)
	}
	return cli, nil
}

// askAgain repeats requests that etcd rejects because a user or role changed after they had arrived. Such a request was
// not carried out, and nothing is wrong with it. While a stack starts, every node that joins changes users and roles.
func askAgain(ctx context.Context, method string, req, reply any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	retry := backoff.Backoff{Min: 2 * time.Millisecond, Max: 100 * time.Millisecond}
	for {
		err := invoke(ctx, method, req, reply, conn, opts...)
		if !errors.Is(rpctypes.Error(err), rpctypes.ErrAuthOldRevision) || retry.Wait(ctx) != nil {
			return err
		}
	}
}

// refusedByLearner reports whether a member rejected a request because it is still a learner. The next attempt goes to
// another member, so this is not a problem.
func refusedByLearner(err error) bool {
	return errors.Is(err, rpctypes.Error(rpctypes.ErrGRPCNotSupportedForLearner))
}

// Snapshot is the content of a prefix in etcd at one revision.
type Snapshot struct {
	Revision int64
	Written  int64             // no value was written after this revision; unlike Revision, it does not grow with other keys
	Values   map[string][]byte // by key, without the prefix

	revisions map[string]int64 // of the values
}

// List reads everything under prefix, with a quorum.
func List(ctx context.Context, cli *clientv3.Client, prefix string) (Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := cli.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return Snapshot{}, fmt.Errorf("list %s: %w", prefix, err)
	}
	s := Snapshot{Revision: resp.Header.Revision, Values: make(map[string][]byte, len(resp.Kvs))}
	s.revisions = revisionsOf(resp, prefix)
	for _, kv := range resp.Kvs {
		s.Values[string(kv.Key[len(prefix):])], s.Written = kv.Value, max(s.Written, kv.ModRevision)
	}
	return s, nil
}

// listRevisions returns the revision of the last write of each key under prefix, and etcd's current one.
func listRevisions(ctx context.Context, cli *clientv3.Client, prefix string, opts ...clientv3.OpOption) (map[string]int64, int64, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := cli.Get(ctx, prefix, append(opts, clientv3.WithPrefix(), clientv3.WithKeysOnly())...)
	if err != nil {
		return nil, 0, fmt.Errorf("list %s: %w", prefix, err)
	}
	return revisionsOf(resp, prefix), resp.Header.Revision, nil
}

func revisionsOf(resp *clientv3.GetResponse, prefix string) map[string]int64 {
	out := make(map[string]int64, len(resp.Kvs))
	for _, kv := range resp.Kvs {
		out[string(kv.Key[len(prefix):])] = kv.ModRevision
	}
	return out
}

// Get reads the JSON value at key, with a quorum. found is false if the key does not exist. revision is that of the
// key's last change.
func Get[T any](ctx context.Context, cli *clientv3.Client, key string) (value T, revision int64, found bool, err error) {
	raw, revision, found, err := GetRaw(ctx, cli, key)
	if err != nil || !found {
		return value, 0, false, err
	}
	if err := json.Unmarshal(raw, &value); err != nil {
		return value, 0, false, fmt.Errorf("decode %s: %w", key, err)
	}
	return value, revision, true, nil
}

// GetRaw is like Get, for values that are not JSON.
func GetRaw(ctx context.Context, cli *clientv3.Client, key string) (value []byte, revision int64, found bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := cli.Get(ctx, key)
	if err != nil {
		return nil, 0, false, fmt.Errorf("read %s: %w", key, err)
	}
	if len(resp.Kvs) == 0 {
		return nil, 0, false, nil
	}
	return resp.Kvs[0].Value, resp.Kvs[0].ModRevision, true, nil
}

// Created returns the revisions of now and of the time when the key was created. It fails if the key does not exist, or if etcd's
// quorum does not answer before ctx ends.
func Created(ctx context.Context, cli *clientv3.Client, key string) (created, now int64, err error) {
	resp, err := cli.Get(ctx, key, clientv3.WithKeysOnly())
	switch {
	case err != nil:
		return 0, 0, fmt.Errorf("read %s: %w", key, err)
	case ctx.Err() != nil:
		return 0, 0, fmt.Errorf("read %s: %w", key, ctx.Err())
	case len(resp.Kvs) == 0:
		return 0, 0, fmt.Errorf("%s does not exist", key)
	}
	return resp.Kvs[0].CreateRevision, resp.Header.Revision, nil
}

// ParseNodes decodes node records and sorts them by name. It ignores records that do not parse, and records that name
// another node than their key. A node may only write its own key.
func ParseNodes(values map[string][]byte) []api.NodeRecord {
	records := make([]api.NodeRecord, 0, len(values))
	for _, name := range slices.Sorted(maps.Keys(values)) {
		var r api.NodeRecord
		if json.Unmarshal(values[name], &r) == nil && r.Name == name {
			records = append(records, r)
		}
	}
	return records
}

// ParseAssignments decodes assignments by unit. If one of them does not parse, it fails. Without that assignment, its
// unit would be removed.
func ParseAssignments(values map[string][]byte) (map[string]api.Assignment, error) {
	out := make(map[string]api.Assignment, len(values))
	for unit, raw := range values {
		var a api.Assignment
		if err := json.Unmarshal(raw, &a); err != nil {
			return nil, fmt.Errorf("decode assignment of %s: %w", unit, err)
		}
		if a.Unit != unit {
			return nil, fmt.Errorf("assignment of %s contains unit %q", unit, a.Unit)
		}
		out[unit] = a
	}
	return out, nil
}
