package stacks

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/components"
)

func TestPublishedPortsInFirewall(t *testing.T) {
	t.Parallel()
	s := &Spec{Endpoint: Endpoint{StatsPort: 8082, ClientCIDRs: []string{"203.0.113.0/24"}}}
	s.Page.Port, s.MrRedis.Port = 8080, 5656
	web := api.Service{Ports: []api.ServicePort{{Published: 8081}, {Published: 8080}, {Target: 5432}}, UDP: []api.ServicePort{{Published: 5656}, {Target: 53}}}
	for n := range 20 {
		web.UDP = append(web.UDP, api.ServicePort{Published: 10000 + n})
	}
	for range 2 { // the page only moves once
		s.Publish([]api.Service{web})
	}
	var got []string
	for _, r := range s.Firewall() {
		if strings.HasSuffix(r.Name, "-clients") || r.Protocol == components.UDP {
			got = append(got, fmt.Sprintf("%s %s %d-%d", r.Name, r.Protocol, r.First, r.Last))
		}
	}
	want := []string{
		"tunnel-from-worker udp 4789-4789", "instances-udp-from-worker udp 20000-29999",
		"port-8080-from-clients tcp 8080-8080", "port-8081-from-clients tcp 8081-8081",
		"port-8083-from-clients tcp 8083-8083", "port-5656-from-clients tcp 5656-5656",
		"udp-5656-from-clients udp 5656-5656", "udp-10000-from-clients udp 10000-10019",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rules (-want +got):\n%s", diff)
	}
}
