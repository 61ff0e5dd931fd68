package haproxy

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/base/metric"
)

// showBackends asks for a line of CSV for each backend, without its servers.
const showBackends = "show stat -1 2 -1"

// Measure adds the traffic of the load balancer behind a runtime socket.
func Measure(ctx context.Context, sock string, to metric.Subject) error {
	return measure(ctx, sock, showBackends, to)
}

// MeasureServices is Measure for the HAProxy in front of the services. sock is that of its master process.
func MeasureServices(ctx context.Context, sock string, to metric.Subject) error {
	return measure(ctx, sock, "@1 "+showBackends+";quit", to)
}

func measure(ctx context.Context, sock, question string, to metric.Subject) error {
	text, err := ask(ctx, sock, question)
	if err != nil {
		return err
	}
	all, err := parseTraffic(text)
	for _, service := range slices.Sorted(maps.Keys(all)) {
		all[service].addTo(to.With("service", service))
	}
	return err
}

// traffic is the sum of a service's backends.
type traffic struct {
	open, sessions, received, sent float64
	http                           bool
	responses                      [len(statusClasses)]float64
}

var statusClasses = [...]string{"2xx", "3xx", "4xx", "5xx"}

func (t traffic) addTo(to metric.Subject) {
	to.Add("devctl_proxy_connections", "Open connections, or requests in progress.", t.open)
	to.Add("devctl_proxy_sessions_total", "Connections, or requests.", t.sessions)
	to.Add("devctl_proxy_received_bytes_total", "Bytes from clients.", t.received)
	to.Add("devctl_proxy_sent_bytes_total", "Bytes to clients.", t.sent)
	if !t.http {
		return
	}
	for i, code := range statusClasses {
		to.With("code", code).Add("devctl_proxy_responses_total", "HTTP responses, including the proxy's own errors.", t.responses[i])
	}
}

// parseTraffic reads the answer to showBackends, and returns the traffic by service.
func parseTraffic(text string) (map[string]traffic, error) {
	header, rows, _ := strings.Cut(text, "\n")
	if !strings.HasPrefix(header, "# pxname,") {
		return nil, fmt.Errorf("ask HAProxy for its counters: unexpected answer %.100q", text)
	}
	columns, out := strings.Split(header, ","), map[string]traffic{}
	for line := range strings.Lines(rows) {
		fields := strings.Split(line, ",")
		service := serviceOf(fields[0])
		if service == "" || len(fields) < len(columns) {
			continue
		}
		add := func(sum *float64, column string) (found bool) {
			value, err := strconv.ParseFloat(fields[max(slices.Index(columns, column), 0)], 64)
			*sum += value
			return err == nil
		}
		t := out[service]
		add(&t.open, "scur")
		add(&t.sessions, "stot")
		add(&t.received, "bin")
		add(&t.sent, "bout")
		for i, code := range statusClasses {
			t.http = add(&t.responses[i], "hrsp_"+code) || t.http
		}
		out[service] = t
	}
	return out, nil
}

// serviceBackend matches the backends of a Site and of a Listener.
var serviceBackend = regexp.MustCompile(`^(?:_front\.([^.]+)\.\d+(?:\.\w+)?|([^_].*)-\d+(?:-h2)?)$`)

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
