package login

import (
	"context"
	"os"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/sso"
)

// followPause is the time between two reads of the sessions. Agents only rewrite files twice a minute, which is too slow for a logout.
const followPause = 2 * time.Second

// runAgent tells the node's proxy which sessions are valid, until ctx ends. Without etcd, the proxy keeps those that it has.
func runAgent(ctx context.Context, n kind.Node) error {
	for range backoff.Ticks(ctx, followPause) {
		if err := follow(ctx, n); err != nil && ctx.Err() == nil {
			n.Log.Warn("cannot update the sessions of the login, retrying", "error", err)
		}
	}
	return context.Cause(ctx)
}

func follow(ctx context.Context, n kind.Node) error {
	if _, err := os.Stat(sso.SessionsFile); err != nil {
		return nil // no service needs a login
	}
	ctx, cancel := context.WithTimeout(ctx, 5*followPause)
	defer cancel()
	valid, err := n.Secret(ctx, sso.SecretSessions)
	if err != nil {
		return err
	}
	return haproxy.SetPatterns(ctx, api.ServicesProxySocket, sso.SessionsFile, strings.Fields(valid))
}
