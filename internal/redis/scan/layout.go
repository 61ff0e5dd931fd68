package scan

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// database is one that has keys, on one server.
type database struct {
	address string
	number  int
	keys    int64
}

// primaries returns the addresses of the servers to read. For a cluster, it also describes who owns which slots.
func (s Source) primaries(ctx context.Context) (addresses, slots []string, err error) {
	c, disconnect := s.connect(ctx, s.options.Addr, 0)
	defer disconnect()
	if err := c.Ping(ctx).Err(); err != nil && !unavailable(err) {
		return nil, nil, err
	}

	//lint:ignore SA1019 its successor only came with Redis 7.0
	ranges, err := c.ClusterSlots(ctx).Result()
	if errors.As(err, new(redis.Error)) {
		switch info := c.Info(ctx, "cluster").Val(); {
		case strings.Contains(info, "cluster_enabled:1"):
			return nil, nil, fmt.Errorf("it is a cluster, but does not list its shards: %w", err)
		case strings.Contains(info, "cluster_enabled:0"), unavailable(err):
			return []string{s.options.Addr}, nil, nil
		}
	}
	if err != nil {
		return nil, nil, err
	}

	for _, r := range ranges {
		if len(r.Nodes) == 0 {
			return nil, nil, fmt.Errorf("the slots %d to %d have no primary", r.Start, r.End)
		}
		address := s.reachable(r.Nodes[0].Addr)
		slots = append(slots, fmt.Sprint(r.Start, r.End, r.Nodes[0].ID, address))
		addresses = append(addresses, address)
	}
	if len(addresses) == 0 {
		return nil, nil, errors.New("it is a cluster without slots")
	}
	slices.Sort(slots)
	slices.Sort(addresses)
	return slices.Compact(addresses), slots, nil
}

// reachable completes the address of a member that does not know its own host.
func (s Source) reachable(address string) string {
	host, port, _ := net.SplitHostPort(address)
	if host == "" || host == "?" {
		host, _, _ = net.SplitHostPort(s.options.Addr)
	}
	return net.JoinHostPort(host, port)
}

// databases returns those of a server that have keys.
func (s Source) databases(ctx context.Context, address string) (all []database, err error) {
	c, disconnect := s.connect(ctx, address, 0)
	defer disconnect()
	info, err := c.Info(ctx, "keyspace").Result()
	if unavailable(err) {
		return probeDatabases(ctx, c)
	}
	if err != nil {
		return nil, err
	}

	for line := range strings.Lines(info) {
		db := database{address: address}
		if _, err := fmt.Sscanf(line, "db%d:keys=%d", &db.number, &db.keys); err == nil {
			all = append(all, db)
		}
	}
	if len(all) == 0 { // a proxy may answer without this section
		return probeDatabases(ctx, c)
	}
	return all, nil
}

// maxDatabases ends the search on a server that accepts any number.
const maxDatabases = 1024

// probeDatabases selects one database after the other, for a server that forbids INFO.
func probeDatabases(ctx context.Context, c *redis.Client) (all []database, err error) {
	conn := c.Conn()
	defer conn.Close()
	for number := range maxDatabases {
		if number > 0 {
			err := conn.Select(ctx, number).Err()
			if errors.As(err, new(redis.Error)) { // that was its last one, or this user only gets database 0
				break
			}
			if err != nil {
				return nil, err
			}
		}

		keys, err := conn.DBSize(ctx).Result()
		if err != nil && !unavailable(err) {
			return nil, err
		}
		if keys > 0 || err != nil {
			all = append(all, database{address: c.Options().Addr, number: number, keys: keys})
		}
	}
	return all, nil
}
