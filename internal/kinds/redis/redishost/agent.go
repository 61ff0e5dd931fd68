package redishost

import (
	"context"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/redis/sentinel"
)

// reportedFailure is how many attempts in a row fail before the agent logs it. A Sentinel restarts faster.
const reportedFailure = 10

// adjustTimeouts tells the node's Sentinel which primaries are only busy, until ctx ends. It needs no etcd.
func adjustTimeouts(ctx context.Context, n kind.Node) error {
	timeouts := sentinel.Timeouts{Sentinel: kind.HostPort(n.Address, api.SentinelPort)}
	defer timeouts.Close()
	isSentinel := func(a api.Assignment) bool { return a.Unit == sentinel.UnitName }
	password := ""
	failures := 0

	for pause := time.Second; backoff.Sleep(ctx, pause) == nil; {
		pause = time.Second
		if !slices.ContainsFunc(n.Assigned(), isSentinel) {
			continue
		}
		var err error
		if password == "" {
			password, err = sentinel.StoredPassword()
		}
		if password != "" {
			pause, err = timeouts.Adjust(ctx, password)
		}
		if err == nil {
			failures = 0
			continue
		}

		password = "" // a restore of etcd may have changed it
		failures++
		if failures >= reportedFailure {
			n.Log.Warn("cannot adjust the timeouts of the Sentinel, retrying", "error", err)
		}
	}
	return context.Cause(ctx)
}
