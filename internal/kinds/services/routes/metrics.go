package routes

import (
	"context"

	"devctl/api"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

func measure(ctx context.Context, _ kind.Node, a api.Assignment, to metric.Subject) error {
	p, found := proxyOf(a.Unit)
	if !found {
		return nil
	}
	return haproxy.MeasureServices(ctx, p.Socket(), to)
}
