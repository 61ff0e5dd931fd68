package e2e

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// openSocket opens a WebSocket, and returns a function that sends something through it and back.
func openSocket(t *testing.T, s *stack, host string) (ping func() error) {
	t.Helper()
	client := visitor(s.endpoint(), rootsOf(s.outputs(t).CA), true)
	req, _ := http.NewRequest(http.MethodGet, "https://"+host+"/socket", nil)
	req.Header = http.Header{"Connection": {"Upgrade"}, "Upgrade": {"websocket"}, "Sec-Websocket-Key": {"dGhlIHNhbXBsZSBub25jZQ=="}}
	resp, err := client.Transport.RoundTrip(req)
	if err != nil || resp.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("open a WebSocket to %s: %v, %v", host, resp, err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	return func() error {
		fmt.Fprint(resp.Body.(io.Writer), "ping")
		_, err := io.ReadFull(resp.Body, make([]byte, len("ping")))
		return err
	}
}

// proxyProcesses returns the IDs of the processes of the services' proxy on the workers.
func proxyProcesses(t *testing.T, s *stack) (ids []string) {
	t.Helper()
	for _, worker := range []string{"worker-1", "worker-2"} {
		ids = append(ids, strings.Fields(docker(t, "exec", "devctl-"+s.name+"-"+worker, "pgrep", "--full", "^haproxy.*services-proxy"))...)
	}
	return ids
}

// releasesKeepSockets releases, scales and rolls back one service, while another one has a WebSocket.
func releasesKeepSockets(t *testing.T, s *stack) {
	const grace = 3 * time.Minute
	before := s.read(t, "stacks/team.yaml")
	deploy := func(keys string) {
		t.Helper()
		const shop = "  shop: {build: ./web, expose: [8080], stop_grace_period: %s, x-devctl: {host: shop.example.test}, %s}\n"
		s.write(t, "stacks/team.yaml", strings.Replace(before, "services:\n", "services:\n"+fmt.Sprintf(shop, grace, keys), 1))
		s.must(t, "deploy", "--yes")
	}
	deploy("environment: {COLOUR: one}")
	processes := proxyProcesses(t, s)
	other := openSocket(t, s, "api.example.test")
	stop := loadWith(t, "https://shop.example.test/slow", visitor(s.endpoint(), rootsOf(s.outputs(t).CA), true))

	deploy("environment: {COLOUR: two}")
	deploy("environment: {COLOUR: three}, deploy: {replicas: 2}")
	s.must(t, "rollback", "--yes")

	own := openSocket(t, s, "shop.example.test")
	begun := time.Now()
	deploy("environment: {COLOUR: four}, deploy: {update_config: {order: stop-first}}")
	if own() == nil || time.Since(begun) >= grace {
		t.Errorf("after %v, the old version still runs, or has waited for its WebSocket", time.Since(begun))
	}
	stop()

	if err := other(); err != nil {
		t.Errorf("the WebSocket of another service: %v", err)
	}
	for _, id := range proxyProcesses(t, s) {
		if !slices.Contains(processes, id) {
			t.Errorf("a proxy has reloaded: its process %s is not among %s", id, processes)
		}
	}
	s.write(t, "stacks/team.yaml", before)
	s.must(t, "deploy", "--yes")
}
