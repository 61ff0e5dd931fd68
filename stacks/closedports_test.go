package stacks

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
)

// publishing returns a spec for one server with the ports of a Compose file for development.
func publishing(t *testing.T, line string) *Spec {
	t.Helper()
	spec, err := parseOneServer(line)
	if err != nil {
		t.Fatal(err)
	}
	spec.Publish([]api.Service{{
		Name:  "all",
		Ports: []api.ServicePort{{Target: 80, Published: 80}, {Target: 1, Published: 6379}, {Target: 2, Published: 6380}},
		UDP:   []api.ServicePort{{Target: 514, Published: 514}},
	}})
	return spec
}

func wantOnly(t *testing.T, problems []Problem, want string) {
	t.Helper()
	if got := fmt.Sprint(problems); len(problems) > 1 || (want == "") != (len(problems) == 0) || !strings.Contains(got, want) {
		t.Errorf("got %s, want %q", got, want)
	}
}

func TestClosedPortNotes(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"": "`portCidrs: {514/udp: [ADDRESS/32], 6379-6380: [ADDRESS/32]}`",
		"devctl:endpoint: {portCidrs: {514/udp: [0.0.0.0/0], 6379: []}}": "`portCidrs: {6380: [ADDRESS/32]}`",
		"devctl:endpoint: {clientCidrs: [10.0.0.0/8]}":                   "",
	} {
		wantOnly(t, publishing(t, line).ClosedPortNotes(), want)
	}
}

func TestKnownClosed(t *testing.T) {
	t.Parallel()
	if got := new(Outputs).KnownClosed(); got != nil {
		t.Errorf("outputs without ports would replace the stack's list with %q", got)
	}
	if got := (&Outputs{Published: []int{80}}).KnownClosed(); got == nil || len(got) > 0 {
		t.Errorf("outputs with only open ports give %#v, which does not clear the stack's list", got)
	}
}

func TestLockouts(t *testing.T) {
	t.Parallel()
	plain := Outputs{Endpoint: EndpointOutput{TLS: api.TLSOptional}}
	const redisClients = "portCidrs: {redisServers: [10.0.0.0/8]}"

	for name, tc := range map[string]struct {
		last           Outputs
		endpoint, want string
	}{
		"Redis has no clients":  {plain, "", ""},
		"Redis has clients":     {plain, redisClients, "devctl:endpoint.tls: is missing"},
		"TLS is decided":        {plain, redisClients + ", tls: required", ""},
		"TLS was required, too": {Outputs{Endpoint: EndpointOutput{TLS: api.TLSRequired}}, redisClients, ""},
	} {
		t.Run(name, func(t *testing.T) {
			wantOnly(t, publishing(t, "devctl:endpoint: {"+tc.endpoint+"}").Lockouts(&tc.last), tc.want)
		})
	}
}

func TestHostnamesOfACloudArePublic(t *testing.T) {
	t.Parallel()
	site := api.Service{Name: "web", Sites: []api.Site{{Host: "a.test"}}}
	published := api.Service{Name: "web", Ports: []api.ServicePort{{Target: 443, Published: 443}}}
	for _, tc := range []struct {
		line    string
		service api.Service
		want    string
	}{
		{"", site, "[0.0.0.0/0]"},
		{"", published, "[]"},
		{"  devctl:endpoint: {clientCidrs: []}", site, "[]"},
		{"  devctl:endpoint: {clientCidrs: [10.0.0.0/8]}", site, "[10.0.0.0/8]"},
	} {
		spec := specOfText(t, awsSpec+tc.line)
		spec.Publish([]api.Service{tc.service})
		var clients []string
		for _, r := range spec.Firewall() {
			if r.First == api.HTTPSPort {
				clients = append(clients, r.CIDRs...)
			}
		}
		if got := fmt.Sprint(clients); got != tc.want {
			t.Errorf("%q opens 443 of %+v to %s, want %s", tc.line, tc.service, got, tc.want)
		}
	}
}
