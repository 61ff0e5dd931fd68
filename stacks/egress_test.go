package stacks

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

func specOfText(t *testing.T, text string) *Spec {
	t.Helper()
	s, err := Parse("f", []byte(text), "prod")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func wantProblems(t *testing.T, got []Problem, want string) {
	t.Helper()
	if diff := cmp.Diff(strings.TrimSpace(want), strings.Join(Summarize(got), "\n")); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}

func TestEgressOnAllProviders(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"":                    "[]",
		"  devctl:egress: {}": "[{443 [0.0.0.0/0]} {53 [0.0.0.0/0]} {53/udp [0.0.0.0/0]}]",
		`  devctl:egress: {443/tcp: [], "53": [192.0.2.1/32], 9000-9500: [192.0.2.7/32, 10.0.0.0/8, 10.0.0.0/8]}`: "[{443 []} {53 [192.0.2.1/32]} " +
			"{53/udp [0.0.0.0/0]} {9000-9500 [10.0.0.0/8 192.0.2.7/32]}]",
	} {
		for _, base := range []string{local, awsSpec, digitaloceanSpec} {
			s := specOfText(t, base+"  devctl:services: [team.yaml]\n"+line)
			if got := fmt.Sprint(s.Deployment(api.ServiceImages{}, nil).Egress); got != want {
				t.Errorf("%s with %q: got %s, want %s", s.Provider, line, got, want)
			}
			if notes := s.Notes(); (len(notes) > 0) != (line == "" && base != local) {
				t.Errorf("%s with %q has the notes %v", s.Provider, line, notes)
			}
		}
	}
}

func TestMistakesInPortCIDRs(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		awsSpec + `  devctl:egress:
    smtp: [mail.example.com]
    587: 0.0.0.0/0
    587/tcp: []
    90-80: []
    80: [169.254.169.254/32, 10.10.0.0/24]
    1-65535: [0.0.0.0/0]`: `
f:6:5: devctl:egress.smtp: is not a port from 1 to 65535, must be like 587, 514/udp or 9000-9100
f:6:12: devctl:egress.smtp[0]: is "mail.example.com", must be an IPv4 range, for example 192.0.2.0/24
f:7:10: devctl:egress.587: is "0.0.0.0/0", must be a list of IPv4 ranges, for example [203.0.113.0/24], or [0.0.0.0/0] for all addresses
f:8:5: devctl:egress.587: is given twice, first in line 7: keep one of them
f:9:5: devctl:egress.90-80: is not a port from 1 to 65535, must be like 587, 514/udp or 9000-9100
f:10:10: devctl:egress.80[0]: is 169.254.169.254/32, must be a range of other machines, or 0.0.0.0/0 for all: containers never reach reserved addresses, such as the metadata service
f:10:30: devctl:egress.80[1]: is 10.10.0.0/24, must be left out: containers reach devctl:network.cidr without this key, if the firewall of the destination admits them
f:11:15: devctl:egress.1-65535[0]: is 0.0.0.0/0, must be one address (/32) or a private range, because on clouds the controllers have port 9443 at public addresses; or leave out this port`,
		awsSpec + `  devctl:nodes: {data: {disk: 20GiB}}
  devctl:endpoint:
    portCidrs:
      mr-redis: []
      70000: []
      7010: []
      7020: []
      30005: []
      80-90: []
      85: []
      85/udp: []`: `
f:8:7: devctl:endpoint.portCidrs.mr-redis: unknown port: did you mean mrRedis?
f:9:7: devctl:endpoint.portCidrs.70000: is not a port from 1 to 65535, must be like 587, 514/udp or 9000-9100, or one of redis, redisServers, postgres, page, mrRedis
f:10:7: devctl:endpoint.portCidrs.7010: must leave out 7010: use the key redis for it
f:11:7: devctl:endpoint.portCidrs.7020: must leave out 7020: devctl:adminCidrs says who reaches it
f:12:7: devctl:endpoint.portCidrs.30005: must leave out 30000-31999: use the key redisServers for it
f:14:7: devctl:endpoint.portCidrs.85: overlaps 80-90: list each port once`,
		local + "  devctl:egress: [0.0.0.0/0]\n  devctl:endpoint: {portCidrs: {80: []}}": `
f:3:18: devctl:egress: is a list, must be a mapping from ports to lists of IPv4 ranges, for example {587: [0.0.0.0/0]}, or {} for HTTPS and DNS
f:4:32: devctl:endpoint.portCidrs: is given, must be left out on the local provider, whose endpoint only this machine reaches`,
	} {
		_, err := Parse("f", []byte(text), "prod")
		invalid, ok := errors.AsType[*SpecError](err)
		if !ok {
			t.Fatalf("got %v for:\n%s", err, text)
		}
		wantProblems(t, invalid.Problems, want)
	}
}
