package verify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/ops"
	"devctl/internal/ops/redisops"
	"devctl/internal/redis"
)

const (
	serverMemory = 8 << 20
	keySeconds   = "600" // a key expires if the command is killed
	value        = "verified"
)

// Keys of portCidrs for devctl's own ports.
const (
	clusterKey = "redis"
	serversKey = "redisServers"
)

// newName returns a name for a key or a server that nobody else uses.
func newName() string { return "devctl-verify-" + strings.ToLower(rand.Text()[:12]) }

// client sends commands through the endpoint.
type client struct {
	address    string
	login      redis.Credentials
	encryption *tls.Config
}

func (t Trial) client(port int, user, password, encryption string) client {
	address := net.JoinHostPort(t.Outputs.Endpoint.Address, strconv.Itoa(port))
	return client{address, redis.Credentials{User: user, Password: password}, t.Outputs.ClientTLS(encryption)}
}

func (c client) expect(ctx context.Context, want string, command ...string) error {
	got, err := redis.Ask(ctx, c.address, c.login, c.encryption, command...)
	if err == nil && fmt.Sprint(got) != want {
		err = fmt.Errorf("the answer is %v, not %s", got, want)
	}
	if err != nil {
		return fmt.Errorf("%s at %s: %w", command[0], c.address, err)
	}
	return nil
}

func (c client) put(ctx context.Context, key string) error {
	return c.expect(ctx, "OK", "SET", key, value, "NX", "EX", keySeconds)
}

func (c client) take(ctx context.Context, key string) error {
	return c.expect(ctx, value, "GETDEL", key)
}

// cluster writes, reads and deletes a key in each shard.
func (t Trial) cluster(ctx context.Context) (string, error) {
	e := t.Outputs.Endpoint
	if e.Port == 0 {
		return "", skipped("the stack has no Redis Cluster")
	}
	if err := t.reach(ctx, clusterKey, e.Port); err != nil {
		return "", err
	}
	c := t.client(e.Port, e.Username, t.Outputs.Secrets[api.SecretRedisApp], e.TLS)
	var errs []error
	for _, shard := range t.status.Redis.Shards {
		var slot int
		if _, err := fmt.Sscanf(shard.Slots, "%d", &slot); err != nil {
			continue // it has none
		}
		key := redis.KeyIn(slot, newName())
		err := c.put(ctx, key)
		if err == nil {
			err = c.take(ctx, key)
		}
		errs = append(errs, err)
	}
	if len(errs) == 0 {
		errs = append(errs, errors.New("no shard of the Redis Cluster has slots"))
	}
	return "wrote, read and deleted a key in " + ops.Count(len(errs), "shard", "shards"), ops.WithNext(errors.Join(errs...), "%s shows the shards", "status")
}

// server takes a Redis server through its whole life. On nodes, it is a service with a volume.
func (t Trial) server(ctx context.Context) (_ string, err error) {
	if !t.Cloud.WorkerVolumes && len(t.Outputs.Disks) == 0 {
		return "", skipped("Redis servers and volumes need devctl:nodes.data.disk")
	}
	if t.databasesClosed(ctx, serversKey, api.FirstServerPort) {
		return "", errClosed
	}
	req := api.RedisServerRequest{Name: newName(), Memory: serverMemory}
	defer func() { err = errors.Join(t.deleteServer(req.Name), err) }()
	s, err := redisops.Apply(ctx, t.Stack, "Creating", ops.Servers.CreateRedis, req, t.Outputs, t.Timeout)
	switch next, _ := errors.AsType[*ops.NextError](err); {
	case next != nil && s.State == api.ServerRunning: // its advice is about a server that will be gone
		return "", ops.WithNext(next.Err, "this machine must be in the ranges for Redis servers under devctl:endpoint")
	case next != nil:
		err = next.Err
	case err == nil:
		err = t.restoreKey(ctx, s)
	}
	return "created a Redis server with a volume, restored a key from its backup, and deleted it", ops.WithNext(err, "%s shows more", "logs devctl-controller")
}

// keyStores returns the team's Redis servers. Those of the page belong to visitors.
func (t Trial) keyStores(ctx context.Context) (out []database, err error) {
	all, err := t.Stack.API.RedisServers(ctx, "")
	for _, s := range all {
		if !s.Deleted && !s.FromPage() && s.Environment == "" {
			out = append(out, database{
				title: "Redis server " + s.Name, key: serversKey, port: s.Port, show: "redis show " + s.Name,
				write: func(ctx context.Context) error { return t.writeKey(ctx, s.Name) },
			})
		}
	}
	return out, err
}

// writeKey writes, reads and deletes a new key.
func (t Trial) writeKey(ctx context.Context, server string) error {
	found, err := t.Stack.API.RedisServers(ctx, server)
	if err != nil || len(found) == 0 {
		return cmp.Or(err, errors.New("it was just deleted"))
	}
	c, key := t.client(found[0].Port, redisops.ServerUser, found[0].Password, found[0].TLS), newName()
	if err := c.put(ctx, key); err != nil {
		return err
	}
	return c.take(ctx, key)
}

// restoreKey writes a key, takes a backup of the server, deletes the key, and gets it back.
func (t Trial) restoreKey(ctx context.Context, s api.RedisServerStatus) error {
	c := t.client(s.Port, redisops.ServerUser, s.Password, s.TLS)
	if err := c.put(ctx, s.Name); err != nil {
		return err
	}
	file, err := t.Stack.API.ServerData(ctx, s.Name)
	if err != nil {
		return err
	}
	defer file.Close()
	saved, err := io.ReadAll(file)
	if err != nil {
		return fmt.Errorf("read the backup: %w", err)
	}
	if err := c.take(ctx, s.Name); err != nil {
		return err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(saved)), nil }
	if err := t.Stack.API.RestoreServer(ctx, backup.Name(time.Now()), api.SavedServer{Name: s.Name, Memory: s.Memory}, open); err != nil {
		return err
	}
	return c.take(ctx, s.Name)
}

// deleteServer deletes the server if it exists. A request whose answer was lost may have created it.
func (t Trial) deleteServer(name string) error {
	ctx, cancel := context.WithTimeout(t.Hard, t.Timeout)
	defer cancel()
	all, err := t.Stack.API.RedisServers(ctx, "")
	if at := slices.IndexFunc(all, func(s api.RedisServerStatus) bool { return s.Name == name }); at >= 0 {
		const noBackup = true // it only has the keys of this test
		err = redisops.Delete(ctx, t.Stack, all[at].RedisServer, noBackup, t.Timeout)
	}
	return ops.WithNext(err, "%s removes the server of this test", "redis delete "+name)
}
