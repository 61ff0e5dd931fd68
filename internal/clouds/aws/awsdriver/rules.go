package awsdriver

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/components"
	"devctl/internal/api/rulename"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
)

// rules returns the rules of a group whose descriptions begin with prefix, unless they are saved.
//
// A new group allows all outgoing traffic until the provider deletes that rule. An unsaved group may still have it. It
// gets a name that the program does not contain, so the next run deletes it.
func (a Account) rules(ctx context.Context, group driver.Resource, prefix string, saved []driver.Resource) ([]driver.Resource, error) {
	known := withSplitRules(saved)
	var found []driver.Resource
	all, err := a.Client.Rules(ctx, group.ID)
	for _, r := range all {
		purpose, ours := purposeOf(r, prefix)
		isDefault := r.Egress && r.Description == "" && r.Protocol == "-1" && r.CIDR == anywhere
		if isDefault && !driver.HasID(saved, group.ID) {
			purpose, ours = "default-of-"+group.ID, true
		}

		if r.Group == group.ID {
			r.Group = "self"
		}
		rule := named(r, purpose)
		if name := nameOf(rule); ours && !driver.Has(known, typeRule, name) {
			id := importID(group.ID, rule, peerOf(r))
			found = append(found, driver.Resource{Type: typeRule, Name: name, ID: id})
		}
	}
	return found, err
}

// keepMark in its description shows that a foreign rule is wanted.
const keepMark = "devctl:keep"

// purposeOf reads the description that devctl gives its rules. devctl has none for IPv6.
func purposeOf(r aws.Rule, prefix string) (purpose string, ours bool) {
	purpose, ours = strings.CutPrefix(r.Description, prefix)
	return purpose, ours && r.CIDRv6 == "" && !strings.Contains(purpose, keepMark)
}

func named(r aws.Rule, purpose string) rulename.Rule {
	return rulename.Rule{
		Purpose: purpose, Egress: r.Egress, Protocol: r.Protocol, First: max(r.First, 0), Last: max(r.Last, 0), CIDR: r.CIDR,
	}
}

// withSplitRules adds the rules that a migration would give an older state.
func withSplitRules(saved []driver.Resource) []driver.Resource {
	known := slices.Clone(saved)
	for _, r := range saved {
		known = append(known, splitRule(r)...)
	}
	return known
}

// ForeignRules implements driver.RuleFinder. It compares what rules allow, because an edit in the console keeps the
// description.
func (a Account) ForeignRules(ctx context.Context, id string, saved []driver.Resource) (found []string, _ error) {
	own := lists.Map(driver.OfType(saved, typeRule), savedRuleOf)
	known := withSplitRules(saved)

	for _, group := range driver.OfType(saved, ec2Types["security-group"]) {
		all, err := a.Client.Rules(ctx, group.ID)
		if err != nil {
			return nil, fmt.Errorf("list the rules of security group %s: %w", group.Name, err)
		}

		for _, r := range all {
			isSaved := slices.ContainsFunc(own, func(s savedRule) bool { return s.SecurityGroupID == group.ID && s.has(r) })
			if isSaved || strings.Contains(r.Description, keepMark) {
				continue
			}

			remedy := "the spec: delete this rule, or write " + keepMark + " into its description"
			if purpose, ours := purposeOf(r, components.Made(id, "")); ours && !driver.Has(known, typeRule, nameOf(named(r, purpose))) {
				remedy = "the state: it has devctl's description, so up removes it unless the spec allows it"
			}
			found = append(found, fmt.Sprintf("security group %s (%s) allows %s, which is not in %s",
				group.Name, group.ID, describeRule(r), remedy))
		}
	}
	slices.Sort(found)
	return found, nil
}

// savedRule has the inputs of a rule in a state.
type savedRule struct {
	Type, Protocol, SecurityGroupID string
	FromPort, ToPort                int

	CIDRBlocks, IPv6CIDRBlocks, PrefixListIDs []string
	SourceSecurityGroupID                     string
	Self                                      bool
}

func savedRuleOf(r driver.Resource) (s savedRule) {
	r.Decode(&s)
	return s
}

// has reports whether a rule of its group is this one, or one of its ranges.
func (s savedRule) has(r aws.Rule) bool {
	peers := slices.Concat(s.CIDRBlocks, s.IPv6CIDRBlocks, s.PrefixListIDs, []string{s.SourceSecurityGroupID})
	if s.Self {
		peers = append(peers, s.SecurityGroupID)
	}

	samePorts := !hasPorts(r) || s.FromPort == r.First && s.ToPort == r.Last
	return (s.Type == "egress") == r.Egress && s.Protocol == r.Protocol && samePorts && slices.Contains(peers, peerOf(r))
}

func hasPorts(r aws.Rule) bool { return r.Protocol == "tcp" || r.Protocol == "udp" }

func peerOf(r aws.Rule) string { return cmp.Or(r.CIDR, r.CIDRv6, r.PrefixList, r.Group) }

// describeRule returns what a rule allows, such as "tcp 22 from 0.0.0.0/0".
func describeRule(r aws.Rule) string {
	traffic := "protocol " + r.Protocol
	switch {
	case hasPorts(r):
		traffic = r.Protocol + " " + api.PortRange{First: r.First, Last: r.Last}.Numbers()
	case r.Protocol == "-1":
		traffic = "all traffic"
	}

	if r.Egress {
		return traffic + " to " + peerOf(r)
	}
	return traffic + " from " + peerOf(r)
}

// nameOf returns the name of a rule in the program. Those of a VPC endpoint never change, and only have a purpose.
func nameOf(r rulename.Rule) string {
	group, _, _ := strings.Cut(r.Purpose, "-")
	if !slices.Contains(api.Roles(), api.Role(group)) {
		return r.Purpose
	}
	return r.Name()
}

func importID(group string, r rulename.Rule, source string) string {
	direction := "ingress"
	if r.Egress {
		direction = "egress"
	}
	return fmt.Sprintf("%s_%s_%s_%d_%d_%s", group, direction, r.Protocol, r.First, r.Last, source)
}

// splitRule implements driver.Driver.Migrate. Before devctl 0.3.0, a rule had its purpose as its name, and all its
// ranges. AWS keeps a rule for each range, and the provider finds it by its content, so only the state changes.
func splitRule(old driver.Resource) (parts []driver.Resource) {
	if old.Type != typeRule {
		return nil
	}

	in := savedRuleOf(old)
	rule := rulename.Rule{
		Purpose: old.Name, Egress: in.Type == "egress", Protocol: in.Protocol, First: in.FromPort, Last: in.ToPort,
	}

	hasRange := strings.Contains(old.Name, "/")
	hasPorts := len(in.CIDRBlocks) == 0 && strings.HasSuffix(old.Name, fmt.Sprint("-", rule.Last))
	isExtra := strings.Contains(old.Name, "@")
	if hasRange || hasPorts || isExtra || nameOf(rule) == old.Name {
		return nil
	}

	if len(in.CIDRBlocks) <= 1 {
		rule.CIDR = cmp.Or(in.CIDRBlocks...)
		return []driver.Resource{{Type: typeRule, Name: rule.Name(), ID: old.ID}}
	}
	for _, rule.CIDR = range in.CIDRBlocks {
		parts = append(parts, driver.Resource{
			Type: typeRule, Name: rule.Name(), ID: importID(in.SecurityGroupID, rule, rule.CIDR),
			Properties: map[string]any{"cidrBlocks": []string{rule.CIDR}},
		})
	}
	return parts
}
