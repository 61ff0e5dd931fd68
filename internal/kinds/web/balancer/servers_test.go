package balancer

import (
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

func onServers(floating string) api.Target {
	return api.Target{Deployment: api.Deployment{
		Balancer: api.BalancerSpec{Instances: 2, StatsPort: 7020},
		Nodes: []api.Identity{
			{Name: "main-1", Role: api.RoleMain, Works: true, Address: "198.18.0.11"},
			{Name: "main-2", Role: api.RoleMain, Works: true, Address: "198.18.0.12"},
		},
		Endpoint: api.EndpointSpec{
			Platform: api.PlatformServers, Address: "198.18.0.10", Floating: floating,
			Servers: map[string]string{"main-1": "192.0.2.1", "main-2": "192.0.2.2"},
		},
	}}
}

func TestEveryServerHoldsTheEndpoint(t *testing.T) {
	v := kind.View{Deployment: onServers("").Deployment}
	for _, u := range place(api.Target{Deployment: v.Deployment}, nil) {
		if !Runs(u.Assignment) || u.Endpoint != "198.18.0.10" {
			t.Errorf("%s runs %s for the endpoint %q", u.Node, u.Unit, u.Endpoint)
		}
		v.Assignments, v.Holders = append(v.Assignments, u.Assignment), append(v.Holders, u.Node)
	}
	if problems := status(v).Conditions; len(v.Holders) != 2 || len(problems) > 0 {
		t.Errorf("the holders %v have the problems %q", v.Holders, problems)
	}
}

func TestFloatingAddressMovesOnTheLAN(t *testing.T) {
	movers := slices.DeleteFunc(place(onServers("192.0.2.50"), nil), func(u kind.Unit) bool { return u.Endpoint == "" })
	if len(movers) != 2 || movers[0].Endpoint != "192.0.2.50" {
		t.Fatalf("got %+v", movers)
	}
	config := strings.Join(strings.Fields(movers[0].Files[0].Content), " ")
	for _, want := range []string{
		"interface ${device:192.0.2.1} virtual_router_id 50",
		"unicast_src_ip 192.0.2.1 unicast_peer { 192.0.2.2 }",
		"192.0.2.50/32 dev ${device:192.0.2.1}",
	} {
		if !strings.Contains(config, want) {
			t.Errorf("%q is not in %s", want, config)
		}
	}
}
