package routes

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
	"devctl/internal/redis/sentinel"
	"devctl/internal/sso"
)

// followers give each proxy of this node its instances.
var followers = map[haproxy.Proxy]*haproxy.Follower{
	haproxy.ServicesProxy: {Socket: haproxy.ServicesProxy.Socket(), File: haproxy.ServicesProxy.RoutingFile()},
	haproxy.DatabaseProxy: {Socket: haproxy.DatabaseProxy.Socket(), File: haproxy.DatabaseProxy.RoutingFile()},
}

// renews reports whether a proxy needs no reload for the new content of a file. The login's own loop sets its sessions.
func renews(a api.Assignment, before string, after api.File) bool {
	p, found := proxyOf(a.Unit)
	setElsewhere := slices.Contains([]string{sentinel.SentinelsPath, sso.SessionsFile, haproxy.TokensFile}, after.Path)
	return found && (before == after.Content || after.Live || setElsewhere || p.Renews(before, after))
}

// renew gives a running proxy its new files. If the runtime API fails, a reload has the same result.
func renew(ctx context.Context, n kind.Node, a api.Assignment, files []api.File) error {
	p, _ := proxyOf(a.Unit)
	_, _ = nodeRouter.lead(ctx, nil) // if one does not answer, the router does this later

	var err error
	for range renewTries {
		if err = giveFiles(ctx, p, files); err == nil {
			return nil
		}
	}
	n.Log.Warn("cannot change the running proxy, reloading it", "unit", a.Unit, "error", err)
	return n.Reload(ctx, a.Unit)
}

// renewTries keeps one late answer on a busy machine from causing a reload.
const renewTries = 3

func giveFiles(ctx context.Context, p haproxy.Proxy, files []api.File) error {
	var errs []error
	for _, f := range files {
		switch f.Path {
		case p.RoutingFile():
			errs = append(errs, followers[p].Follow(ctx))
		case haproxy.TokensFile:
			errs = append(errs, haproxy.SetPatterns(ctx, p.Socket(), f.Path, strings.Fields(f.Content)))
		}
	}
	return errors.Join(errs...)
}

// comparePause is the time between two comparisons of the proxies with their files.
const comparePause = 2 * time.Second

// followInstances deletes servers after their last connection, and corrects a proxy that has read its files while they
// changed. It needs neither etcd nor the controllers.
func followInstances(ctx context.Context, n kind.Node) {
	failing := map[haproxy.Proxy]int{}
	for range backoff.Ticks(ctx, comparePause) {
		for p, follower := range followers {
			err := follower.Follow(ctx)
			if err == nil || errors.Is(err, os.ErrNotExist) { // the node lacks the proxy, or that does not run
				delete(failing, p)
				continue
			}
			failing[p]++
			if failing[p] == int(ReloadTime/comparePause) { // it does not answer during a reload
				n.Log.Warn("cannot give a proxy its instances, retrying", "unit", p.Unit(), "error", err)
			}
		}
	}
}
