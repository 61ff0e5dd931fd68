package haproxy

import (
	"context"
	"maps"
	"regexp"
	"slices"

	"devctl/api"
	"devctl/internal/base/metric"
)

// onlyBackends are the arguments of "show stat" that leave out the servers.
const onlyBackends = "-1 2 -1"

// Measure adds the traffic of the load balancer behind a runtime socket.
func Measure(ctx context.Context, sock string, to metric.Subject) error {
	return measure(ctx, sock, "show stat "+onlyBackends, to)
}

// MeasureServices is Measure for a Proxy. sock is the socket of its master process.
func MeasureServices(ctx context.Context, sock string, to metric.Subject) error {
	return measure(ctx, sock, "@1 show stat "+onlyBackends+";quit", to)
}

func measure(ctx context.Context, sock, question string, to metric.Subject) error {
	text, err := ask(ctx, sock, question)
	if err != nil {
		return err
	}
	rows, err := parseStats(text)

	byService := map[string]traffic{}
	for _, row := range rows {
		if service := serviceOf(row.fields[0]); service != "" {
			byService[service] = append(byService[service], row)
		}
	}
	for _, service := range slices.Sorted(maps.Keys(byService)) {
		byService[service].addTo(to.With("service", service))
	}
	return err
}

// traffic has a row for each backend of a service.
type traffic []statRow

func (t traffic) sum(column string) (sum float64) {
	for _, row := range t {
		sum += float64(row.sum(column))
	}
	return sum
}

func (t traffic) addTo(to metric.Subject) {
	to.Add("devctl_proxy_connections", "Open connections, or requests in progress.", t.sum("scur"))
	to.Add("devctl_proxy_sessions_total", "Connections, or requests.", t.sum("stot"))
	to.Add("devctl_proxy_received_bytes_total", "Bytes from clients.", t.sum("bin"))
	to.Add("devctl_proxy_sent_bytes_total", "Bytes to clients.", t.sum("bout"))

	if !slices.ContainsFunc(t, func(row statRow) bool { return row.text("hrsp_2xx") != "" }) {
		return // it has no HTTP
	}
	for _, code := range []string{"2xx", "3xx", "4xx", "5xx"} {
		to.With("code", code).Add("devctl_proxy_responses_total", "HTTP responses, including the proxy's own errors.", t.sum("hrsp_"+code))
	}
}

// serviceBackend matches the backends of a Site and of a Listener.
var serviceBackend = regexp.MustCompile(`^(?:_front\.([^.]+)\.\d+(?:\.\w+)?|([^_].*)-\d+(?:-h2|-single)?)$`)

// serviceOf returns the service to which a backend leads, or "" if it has none of its own.
func serviceOf(name string) string {
	if name == backend {
		return api.ServiceRedis
	}
	if found := serviceBackend.FindStringSubmatch(name); found != nil {
		return found[1] + found[2]
	}
	return ""
}
