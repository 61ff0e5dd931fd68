package stacks

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/network/hostnet"
)

func parseOneServer(line string) (*Spec, error) {
	const base = "config:\n  devctl:provider: servers\n  devctl:servers: {main-1: {ssh: root@192.0.2.1}}\n  "
	return Parse("spec", []byte(base+line), "prod")
}

func TestFirewallOfServers(t *testing.T) {
	t.Parallel()
	const ten = "[10.0.0.0/8]"
	for line, want := range map[string]string{
		"":                          "ssh all, 9443 all, 80 all, 443 all",
		"devctl:adminCidrs: " + ten: "ssh [ten], 9443 [ten], 7020 [ten], 80 all, 443 all",
		"devctl:apiCidrs: " + ten:   "ssh all, 9443 [ten], 80 all, 443 all",

		"devctl:endpoint: {balancers: " + ten + "}":         "ssh all, 9443 all, 80 all, 443 all, 7030 [ten]",
		"devctl:endpoint: {portCidrs: {8080: [0.0.0.0/0]}}": "ssh all, 9443 all, 80 all, 443 all, 8080 all",
		"devctl:endpoint: {portCidrs: {8080: []}}":          "ssh all, 9443 all, 80 all, 443 all",
		"devctl:endpoint: {clientCidrs: " + ten + "}": "ssh all, 9443 all, 80 all, 443 [ten 192.0.2.1/32], " +
			"30000-31999 [ten], 8080 [ten]",
	} {
		spec, err := parseOneServer(line)
		if err != nil {
			t.Fatal(err)
		}
		ports := []api.ServicePort{{Target: 80, Published: 8080}}
		spec.Publish([]api.Service{{Name: "web", Sites: []api.Site{{Host: "shop.test"}}, Ports: ports}})
		var network hostnet.Network
		if err := json.Unmarshal([]byte(spec.ServerNetwork()), &network); err != nil {
			t.Fatal(err)
		}
		got := fmt.Sprint("ssh ", network.Admins)
		for _, open := range network.Open {
			got += fmt.Sprintf(", %s %v", open.Ports, open.From)
		}
		if got = strings.NewReplacer("[0.0.0.0/0]", "all", "10.0.0.0/8", "ten").Replace(got); got != want {
			t.Errorf("%q opens %s, want %s", line, got, want)
		}
	}
}

func TestEndpointOfServers(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"":                                       ".10 inside, 192.0.2.1 outside, record false",
		"devctl:endpoint: {address: 192.0.2.50}": ".10 inside, 192.0.2.50 outside",
		"devctl:endpoint: {address: 192.0.2.1}":  "must be a free address",

		"devctl:dns: {provider: cloudflare, zone: test}":         "record true",
		"devctl:dns: {provider: cloudflare, zone: op.test}":      "record false",
		"devctl:dns: {provider: cloudflare}":                     "dns.zone: is missing",
		"devctl:dns: {provider: cloudflare, zone: test, key: a}": "for rfc2136 only",
		"devctl:dns: {provider: rfc2136, zone: test, key: a}":    "dns.server: is missing",

		"devctl:endpoint: {balancers: [10.0.0.5/32], portCidrs: {443: [10.0.0.0/24]}}":                  "192.0.2.1 outside",
		"devctl:endpoint: {balancers: [10.0.0.5/32], clientCidrs: [192.0.2.0/24]}":                      "closes port 443 to the load balancer",
		"devctl:endpoint: {balancers: [10.0.0.5/32], portCidrs: {80: []}}":                              "closes port 80 to the load balancer",
		"devctl:endpoint: {balancers: [0.0.0.0/0]}":                                                     "can claim the address of any visitor",
		"devctl:endpoint: {balancers: [10.0.0.5]}":                                                      "must be an IPv4 range",
		"devctl:endpoint: {balancers: [198.0.0.0/8]}":                                                   "must not overlap",
		"devctl:endpoint: {balancers: [10.0.0.5/32]}\n  devctl:dns: {provider: cloudflare, zone: test}": "remove one",
	} {
		spec, err := parseOneServer(line)
		got := fmt.Sprint(err)
		if err == nil {
			inner := spec.Deployment(api.ServiceImages{}, nil).Endpoint.Address
			got = fmt.Sprintf("%s inside, %s outside, record %t", inner, spec.EndpointAddress(), spec.HasRecord("shop.test"))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q gives %s, want %s", line, got, want)
		}
	}
}
