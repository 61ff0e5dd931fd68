package planview

import (
	"encoding/json"
	"fmt"
	"slices"

	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/resources"
)

const everybody = "0.0.0.0/0"

// inbound are the ranges that a cloud's firewall lets in, by ports such as 22/tcp.
type inbound map[string][]string

// add adds the rules in the inputs of a resource, which is one rule or a firewall with a list of them.
func (in inbound) add(inputs map[string]any) {
	var r struct {
		Type, Protocol   string
		FromPort, ToPort int
		CIDRBlocks       []string
		InboundRules     []struct {
			Protocol, PortRange string
			SourceAddresses     []string
		}
	}
	text, _ := json.Marshal(inputs)
	_ = json.Unmarshal(text, &r) // it skips values that are only known during the update
	if network, ok := inputs["network"].(string); ok {
		in.addServers(network)
	}
	if r.Type == "ingress" {
		ports := fmt.Sprint(r.FromPort, "/", r.Protocol)
		if r.ToPort != r.FromPort {
			ports = fmt.Sprint(r.FromPort, "-", r.ToPort, "/", r.Protocol)
		}
		in[ports] = append(in[ports], r.CIDRBlocks...)
	}
	for _, rule := range r.InboundRules {
		ports := rule.PortRange + "/" + rule.Protocol
		in[ports] = append(in[ports], rule.SourceAddresses...)
	}
}

// ofFirewall finds the ports that were limited to some addresses, and open to all.
func (r *risks) ofFirewall(events []engine.Event) {
	before, after := inbound{}, inbound{}
	for _, e := range events {
		if e.Kind != engine.KindPlanned {
			continue
		}
		before.add(e.Old)
		if e.Op != engine.OpDelete {
			after.add(e.New)
		}
	}
	var opened []string
	for ports, ranges := range before {
		if !slices.Contains(ranges, everybody) && slices.Contains(after[ports], everybody) {
			opened = append(opened, ports)
		}
	}
	if len(opened) == 0 {
		return
	}
	slices.SortFunc(opened, resources.ByNumber)
	if ssh := slices.Index(opened, "22/tcp"); ssh >= 0 {
		opened[ssh] += " (SSH)"
	}
	text := "The firewall opens " + firstFew(opened) + " to the whole internet."
	*r = append(*r, Risk{Notice: NoticeProtection, Text: text, group: driver.GroupNetwork})
}
