package balancer

import (
	"context"

	"devctl/api"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
)

func measure(ctx context.Context, _ kind.Node, a api.Assignment, to metric.Subject) error {
	if !Runs(a) {
		return nil
	}
	return haproxy.Measure(ctx, haproxy.Socket, to)
}
