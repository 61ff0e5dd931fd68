// Package bench measures SET and GET on a Redis Cluster or server that may be in use, and writes reports.
package bench

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/internal/redis"
)

// KeyPrefix is the start of all keys that a benchmark writes.
const KeyPrefix = "devctl-bench:"

const (
	askTimeout = 10 * time.Second // to log in, to find the primaries, and to delete keys
	keyGrace   = time.Minute      // how long a key outlives its measurements if the program is killed
)

// ErrNoRoom means that Redis has too little free memory for any of the sizes.
var ErrNoRoom = errors.New("too little memory is free")

// ErrNoDisk means that the logs of Redis would take more than half of the disk space that was free at the start.
var ErrNoDisk = errors.New("too little disk space is free")

// Bench is a load, and the Redis that gets it.
type Bench struct {
	Name     string // of this Redis, for the report
	Address  string // of a server, or of any member of a cluster
	Login    redis.Credentials
	TLS      *tls.Config // nil: none
	Sizes    []Size
	Clients  int
	Duration time.Duration // of all measurements together
	// FreeDisk returns the bytes that are free on the fullest disk to which Redis may write its log.
	FreeDisk func(context.Context) int64
	// Starting is called before each size.
	Starting func(Size)
}

// Run measures one size after the other. It stops at the first failure, and returns what it has measured until then. If ctx ends, it
// still deletes its keys, unless hard ends too.
func (b Bench) Run(ctx, hard context.Context) (Report, error) {
	report := Report{Target: b.Name, TLS: b.TLS != nil, Started: time.Now().UTC().Truncate(time.Second)}
	reserve := b.FreeDisk(ctx) / 2
	for _, size := range b.Sizes {
		shares, err := b.divide(ctx, size)
		if errors.Is(err, ErrNoRoom) {
			report.Skipped = append(report.Skipped, size)
			continue
		}
		if err == nil {
			var results []Result
			results, err = b.measureSize(ctx, size, shares, b.FreeDisk(ctx)-reserve)
			report.Primaries = len(shares)
			report.Results = append(report.Results, results...)
			err = errors.Join(err, b.deleteKeys(hard, shares))
		}
		if err != nil {
			report.Problem = strings.ReplaceAll(err.Error(), context.Canceled.Error(), "interrupted")
			return report, err
		}
	}
	if len(report.Results) == 0 {
		return report, fmt.Errorf("%w for values of %s", ErrNoRoom, slices.Min(b.Sizes))
	}
	return report, nil
}

// each returns the duration of one measurement.
func (b Bench) each() time.Duration { return b.Duration / time.Duration(2*len(b.Sizes)) }

func (b Bench) lifetime() time.Duration { return (2*b.each() + keyGrace).Round(time.Second) }

// divide spreads the load over the primaries, by the room that they have now.
func (b Bench) divide(ctx context.Context, size Size) ([]share, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	primaries, err := redis.Primaries(ctx, b.Address, b.Login, b.TLS)
	if err != nil {
		return nil, err
	}
	shares := make([]share, len(primaries))
	for i, p := range primaries {
		if shares[i], err = newShare(p, size, (b.Clients+i)/len(primaries), KeyPrefix+rand.Text()[:12]); err != nil {
			return nil, err
		}
	}
	return shares, nil
}

// measureSize writes keys, and then reads them. disk is how many bytes the logs of Redis may grow.
func (b Bench) measureSize(ctx context.Context, size Size, shares []share, disk int64) (results []Result, err error) {
	b.Starting(size)
	var clients []*client
	value := bulk(strings.Repeat("0", int(size)))
	for _, s := range shares {
		writes := s.writes(size, disk/int64(len(shares)))
		if writes < 1 {
			return nil, fmt.Errorf("%w for values of %s", ErrNoDisk, size)
		}
		for _, keys := range s.keys {
			clients = append(clients, newClient(s, keys, size, value, b.lifetime(), writes))
		}
	}
	defer func() { _ = together(clients, (*client).close) }()
	if err := together(clients, func(c *client) error { return c.connect(ctx, b.Login, b.TLS) }); err != nil {
		return nil, err
	}
	for _, command := range []Command{Set, Get} {
		result, err := measure(ctx, clients, command, size, b.each())
		if ctx.Err() != nil {
			return results, ctx.Err()
		}
		results = append(results, result)
		if err != nil {
			return results, fmt.Errorf("%s of %s: %w", command, size, err)
		}
	}
	return results, nil
}

// deleteKeys deletes the keys by their names, wherever their slots are now.
func (b Bench) deleteKeys(ctx context.Context, shares []share) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	err := together(shares, func(s share) error {
		_, err := redis.Ask(ctx, b.Address, b.Login, b.TLS, append([]string{"DEL"}, slices.Concat(s.keys...)...)...)
		return err
	})
	if err != nil {
		return fmt.Errorf("delete the benchmark's keys, which expire within %s: %w", b.lifetime(), err)
	}
	return nil
}
