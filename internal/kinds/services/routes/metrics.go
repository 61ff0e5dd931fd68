package routes

import (
	"context"

	"devctl/api"
	"devctl/internal/base/metric"
	"devctl/internal/kinds/kind"
	"devctl/internal/proxy/haproxy"
	"devctl/units"
)

func measure(ctx context.Context, _ kind.Node, a api.Assignment, to metric.Subject) error {
	if a.Unit != units.ServicesProxyName {
		return nil
	}
	return haproxy.MeasureServices(ctx, api.ServicesProxySocket, to)
}
