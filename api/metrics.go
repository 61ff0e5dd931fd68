package api

import (
	"context"
	"io"
	"net/url"
)

// Paths for metrics. Prometheus and Grafana use them, so they need no VersionHeader.
const (
	PathMetrics       = "/v1/metrics"         // GET, GET ?node=NODE, GET ?node=NODE&unit=UNIT → Prometheus' text format
	PathMetricTargets = "/v1/metrics/targets" // GET → a list for Prometheus' HTTP service discovery
	PathPrometheus    = "/v1/prometheus"      // followed by a path of Prometheus' API that only reads, such as /api/v1/query
)

// Values of the label job in the answer at PathMetricTargets.
const (
	JobNodes    = "devctl-node"
	JobServices = "devctl-service"
)

// SettingMonitoring is the key of the spec that adds Prometheus and Alertmanager.
const SettingMonitoring = "devctl:monitoring"

// Their units and ports, on workers. The ports only accept the certificates of controllers and of OrgMonitoring.
const (
	PrometheusUnit   = "prometheus.service"
	AlertmanagerUnit = "alertmanager.service"
	PrometheusPort   = 9460
	AlertmanagerPort = 9461
)

// OrgMonitoring is the organisation in the certificate of a stack's own Prometheus. It may only read metrics.
const OrgMonitoring = "devctl:monitoring"

// ServiceMetrics is where each instance of a service serves its own metrics, with plain HTTP.
type ServiceMetrics struct {
	Port int    `json:"port"`
	Path string `json:"path"`
}

// Metrics returns those of the stack, of a node, or of an instance's unit on that node, in Prometheus' text format.
func (c *Client) Metrics(ctx context.Context, node, unit string) (io.ReadCloser, error) {
	return c.download(ctx, PathMetrics+"?"+url.Values{"node": {node}, "unit": {unit}}.Encode())
}
