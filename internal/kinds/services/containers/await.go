package containers

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/routes"
)

func awaitURL(ctx context.Context, c kind.Call) error {
	return awaitPage(ctx, liveness.Page{URL: c.Args[0], Expect: c.Args[1]})
}

func awaitVisit(ctx context.Context, c kind.Call) error {
	return awaitPage(ctx, liveness.Page{URL: c.Args[0], Expect: c.Args[1], Host: c.Args[2]})
}

// awaitPage returns when a page first answers as expected. It stays silent, because the agent reports why a check fails.
func awaitPage(ctx context.Context, page liveness.Page) error {
	for begun := time.Now(); page.Fetch(ctx) != nil; {
		if err := backoff.Sleep(ctx, liveness.StartPause(time.Since(begun))); err != nil {
			return err
		}
	}
	return nil
}

// awaitPort keeps an instance without a check from counting as ready before it listens. Otherwise the next one would stop too early.
// It only waits while another instance listens: many programs never open the ports of their image.
func awaitPort(ctx context.Context, c kind.Call) error {
	own := strings.Split(c.Args[0], ",")
	var asked time.Time
	for begun := time.Now(); !listens(ctx, own) && !crashed(); {
		if time.Since(asked) > 5*time.Second {
			if asked = time.Now(); !listens(ctx, routes.Neighbours(own)) {
				break
			}
		}
		if err := backoff.Sleep(ctx, liveness.StartPause(time.Since(begun))); err != nil {
			return err
		}
	}
	return nil
}

// listens reports whether one of the addresses (host:port) accepts a connection.
func listens(ctx context.Context, addresses []string) bool {
	return slices.ContainsFunc(addresses, func(address string) bool {
		conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
		if err == nil {
			_ = conn.Close() // nothing was sent
		}
		return err == nil
	})
}
