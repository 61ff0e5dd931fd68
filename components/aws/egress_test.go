package aws

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/stacks"
)

func TestEgressWithoutDisks(t *testing.T) {
	t.Parallel()
	before, _ := register(t, loadSpec(t, nil))
	after, _ := register(t, loadSpec(t, func(s *stacks.Spec) {
		s.Egress = stacks.PortCIDRs{"53": {}, "9000-9100": {"198.51.100.7/32", "10.0.0.0/8"}}
	}))
	got := map[string]string{}
	for name, r := range after.resources {
		if _, old := before.resources[name]; !old {
			got[name] = fmt.Sprintf("%v %v %v-%v %v", r.Inputs["type"], r.Inputs["protocol"], r.Inputs["fromPort"], r.Inputs["toPort"], r.Inputs["cidrBlocks"])
		}
	}
	want := map[string]string{
		"SecurityGroupRule worker-udp-53-to-0.0.0.0/0":              "egress udp 53-53 [0.0.0.0/0]",
		"SecurityGroupRule worker-tcp-9000-9100-to-10.0.0.0/8":      "egress tcp 9000-9100 [10.0.0.0/8]",
		"SecurityGroupRule worker-tcp-9000-9100-to-198.51.100.7/32": "egress tcp 9000-9100 [198.51.100.7/32]",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("new resources (-want +got):\n%s", diff)
	}
	if policy := fmt.Sprint(after.resources["VpcEndpoint s3"].Inputs["policy"]); !strings.Contains(policy, `"Action":["s3:*"],"Resource":["*"]`) {
		t.Errorf("the endpoint for S3 has the policy %s", policy)
	}
}

// TestRulesPerGroup compares the numbers in the refusal with the rules that a larger quota allows.
func TestRulesPerGroup(t *testing.T) {
	t.Parallel()
	var many []string
	for n := range rulesPerGroup {
		many = append(many, fmt.Sprintf("198.51.100.%d/32", n))
	}
	spec := loadSpec(t, func(s *stacks.Spec) { s.Egress, s.Endpoint.ClientCIDRs = stacks.PortCIDRs{"587": many}, many })
	run := func(quota int) (*recorder, error) {
		r, options := &recorder{resources: map[string]registered{}}, optionsOf(spec, daemonFile(t))
		options.RulesPerGroup = quota
		return r, pulumi.RunErr(stacks.Program(spec, New(options), "localhost/devctl/etcd:1", nil), pulumi.WithMocks("devctl", spec.Stack, r))
	}
	r, err := run(1000)
	if err != nil {
		t.Fatal(err)
	}
	rules := map[any]int{}
	for _, one := range r.resources {
		if cidrs, _ := one.Inputs["cidrBlocks"].([]any); one.Inputs["securityGroupId"] == "id of worker" {
			rules[one.Inputs["type"]] += max(1, len(cidrs))
		}
	}
	if _, err := run(rules["ingress"]); err != nil {
		t.Errorf("at the limit: %v", err)
	}
	_, err = run(0)
	for _, want := range []string{fmt.Sprint(rules["ingress"], " inbound"), fmt.Sprint(rules["egress"], " outbound")} {
		if !strings.Contains(fmt.Sprint(err), "worker nodes needs "+want+" rules, but AWS allows 60") {
			t.Errorf("got %v, want %s rules", err, want)
		}
	}
}

func TestRaisedQuota(t *testing.T) {
	t.Parallel()
	spec := loadSpec(t, func(s *stacks.Spec) {
		for n := range rulesPerGroup {
			s.Endpoint.ClientCIDRs = append(s.Endpoint.ClientCIDRs, fmt.Sprintf("198.51.100.%d/32", n))
		}
	})
	for quota, refused := range map[int]bool{0: true, 1000: false} {
		r, options := &recorder{resources: map[string]registered{}}, optionsOf(spec, daemonFile(t))
		options.RulesPerGroup = quota
		err := pulumi.RunErr(stacks.Program(spec, New(options), "localhost/devctl/etcd:1", nil), pulumi.WithMocks("devctl", spec.Stack, r))
		if (err != nil) != refused {
			t.Errorf("quota %d: got %v, want a refusal: %t", quota, err, refused)
		}
	}
}

func TestMainNodesReachTheIssuer(t *testing.T) {
	t.Parallel()
	before, _ := register(t, loadSpec(t, nil))
	after, _ := register(t, loadSpec(t, func(s *stacks.Spec) {
		s.Settings = map[string]any{"devctl:login.issuer": new("https://id.test:8443/realms/team")}
	}))
	var added []string
	for name := range after.resources {
		if _, old := before.resources[name]; !old && strings.HasPrefix(name, "SecurityGroupRule") {
			added = append(added, name)
		}
	}
	if diff := cmp.Diff([]string{"SecurityGroupRule main-tcp-8443-to-0.0.0.0/0"}, added); diff != "" {
		t.Errorf("new rules (-want +got):\n%s", diff)
	}
}
