package aws

import (
	"fmt"
	"strings"
	"testing"

	"devctl/stacks"
)

func TestCompanyTags(t *testing.T) {
	t.Parallel()
	r, _ := register(t, loadSpec(t, func(s *stacks.Spec) {
		s.AWS.Tags = stacks.Tags{"team": "shop"}
		s.Nodes.Data.Disk = 20 * stacks.GiB
	}))

	for key, made := range r.resources {
		tags := fmt.Sprint(made.Inputs["tags"])
		if made.Inputs["tags"] != nil && !strings.Contains(tags, "team:shop") && !strings.Contains(tags, "key:team") {
			t.Errorf("%s has the tags %s", key, tags)
		}
	}
	for _, name := range r.ofType("LaunchTemplate") {
		for _, launched := range r.resources["LaunchTemplate "+name].Inputs["tagSpecifications"].([]any) {
			if text := fmt.Sprint(launched); !strings.Contains(text, "team:shop") {
				t.Errorf("the machines of %s get %s", name, text)
			}
		}
	}
}

func TestPermissionsBoundary(t *testing.T) {
	t.Parallel()
	const boundary = "arn:aws:iam::123456789012:policy/boundary"
	r, _ := register(t, loadSpec(t, func(s *stacks.Spec) { s.AWS.PermissionsBoundary = boundary }))

	for _, name := range []string{"main", "worker", "data"} {
		if got := r.resources["Role "+name].Inputs["permissionsBoundary"]; got != boundary {
			t.Errorf("role %s has the boundary %v", name, got)
		}
	}
}

func TestARM(t *testing.T) {
	t.Parallel()
	r, _ := register(t, loadSpec(t, func(s *stacks.Spec) { s.Architecture = "arm64" }))

	if asked := fmt.Sprint(r.invokes); !strings.Contains(asked, `"fedora-coreos-45.20261201.3.2-aarch64"`) {
		t.Errorf("the lookup is %s", asked)
	}
	if got := r.resources["Bundle haproxy"].Inputs["architecture"]; got != "arm64" {
		t.Errorf("the image of HAProxy is for %v", got)
	}
}

func TestOnlyALeavingZoneMovesWorkers(t *testing.T) {
	t.Parallel()
	for zone, want := range map[string]string{"eu-central-1a": "[AZRebalance]", "eu-central-1d": "<nil>"} {
		r, _ := register(t, loadSpec(t, func(s *stacks.Spec) { s.Keep(map[string]string{zone: "10.10.0.0/19"}, nil, nil) }))
		if got := fmt.Sprint(r.resources["Group worker"].Inputs["suspendedProcesses"]); got != want {
			t.Errorf("with a subnet in %s, the group suspends %s, want %s", zone, got, want)
		}
	}
}

func TestPublicAddressesOfDataNodes(t *testing.T) {
	t.Parallel()
	peered := []string{"10.20.0.0/16", "100.64.0.0/20"}
	for name, c := range map[string]struct {
		egress       stacks.PortCIDRs
		had, wantOne bool
	}{
		"no key":            {},
		"HTTPS and DNS":     {egress: stacks.PortCIDRs{}, wantOne: true},
		"a peered VPC":      {egress: stacks.PortCIDRs{"5432": peered}},
		"that and HTTPS":    {egress: stacks.PortCIDRs{"5432": peered, "443": {anywhere}}, wantOne: true},
		"an address to use": {egress: stacks.PortCIDRs{"5432": peered}, had: true, wantOne: true},
		"a removed key":     {had: true},
	} {
		r, _ := register(t, loadSpec(t, func(s *stacks.Spec) {
			s.Nodes.Data.Disk = 20 * stacks.GiB
			s.Egress = c.egress
			s.KeepDataAddresses = c.had
		}))
		if _, has := r.resources["Eip data-1"]; has != c.wantOne {
			t.Errorf("%s: data-1 has a public address: %t", name, has)
		}
	}
}
