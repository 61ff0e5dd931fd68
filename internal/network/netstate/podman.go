package netstate

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"devctl/units"
)

// netavarkTable has the rules of podman 5. podman 4 uses iptables.
const netavarkTable = "inet netavark"

var (
	portMatch = regexp.MustCompile(`\b(?:tcp|udp) (?:--)?dport (\d+)`)
	dnatMatch = regexp.MustCompile(`(?:dnat (?:ip )?to|--to-destination) ([0-9.]+)`)
	jumpMatch = regexp.MustCompile(`(?:jump|goto) (\S+)|-j (NETAVARK\S+)`)
	netMatch  = regexp.MustCompile(`[0-9a-f.:]+[.:][0-9a-f]*/\d+`)
)

// ReadPodman returns what the kernel has in the tables that podman uses.
func ReadPodman(ctx context.Context) (Ruleset, error) {
	s, err := Read(ctx, netavarkTable)
	if err != nil || len(s.Rules) > 0 {
		return s, err
	}
	if _, err := exec.LookPath("iptables-save"); err != nil {
		return s, nil
	}
	return Read(ctx, "nat", "filter")
}

// OfContainer returns the rules that podman has created for the container with an address. These are the rules of its
// published ports, and those that all containers on its bridge share.
func (s Ruleset) OfContainer(address netip.Addr) []Rule {
	ports := map[string]bool{}
	for _, r := range s.Rules {
		if to := dnatMatch.FindStringSubmatch(r.Text); to != nil && to[1] == address.String() {
			ports[portMatch.FindString(r.Text)] = true
		}
	}
	candidates := slices.DeleteFunc(slices.Clone(s.Rules), func(r Rule) bool {
		return !r.ofPodman() || !r.serves(address, ports)
	})
	return reachable(candidates)
}

// ofPodman reports whether podman has created a rule. The tables of iptables also have those of other programs.
func (r Rule) ofPodman() bool {
	return ofNft(r.Table) || strings.HasPrefix(r.Chain, "NETAVARK") || strings.Contains(r.Text, "-j NETAVARK")
}

// serves reports whether a rule of podman is not only there for other containers or networks.
func (r Rule) serves(address netip.Addr, ports map[string]bool) bool {
	if to := dnatMatch.FindStringSubmatch(r.Text); to != nil {
		return to[1] == address.String()
	}
	if port := portMatch.FindStringSubmatch(r.Text); port != nil && port[1] != "53" {
		return ports[port[0]]
	}
	return !slices.ContainsFunc(netMatch.FindAllString(r.Text, -1), func(text string) bool {
		network, err := netip.ParsePrefix(text)
		own := netip.MustParsePrefix(units.ContainerNetwork).Overlaps(network)
		return err == nil && !own && !network.Addr().IsMulticast() && !network.Addr().IsLoopback()
	})
}

// isHook reports whether the line attaches a chain of nft to the kernel.
func (r Rule) isHook() bool { return strings.HasPrefix(r.Text, "type ") }

// reachable returns the rules of those chains that a packet can get to.
func reachable(rules []Rule) []Rule {
	chains := map[Rule]bool{}
	for before := -1; before < len(chains); {
		before = len(chains)
		for _, r := range rules {
			chain := Rule{r.Table, r.Chain, ""}
			builtIn := !ofNft(r.Table) && !strings.HasPrefix(r.Chain, "NETAVARK")
			if !builtIn && !r.isHook() && !chains[chain] {
				continue
			}
			chains[chain] = true
			if to := jumpMatch.FindStringSubmatch(r.Text); to != nil {
				chains[Rule{r.Table, to[1] + to[2], ""}] = true
			}
		}
	}
	return slices.DeleteFunc(rules, func(r Rule) bool { return !chains[Rule{r.Table, r.Chain, ""}] })
}

// Restore adds the rules of OfContainer that s lacks, each at its old place. It changes no other rule, because podman
// may be starting another container.
func (s Ruleset) Restore(ctx context.Context, containers ...[]Rule) error {
	wanted := merge(containers)
	for _, table := range Tables(s.Lacks(wanted)) {
		rules := slices.DeleteFunc(slices.Clone(wanted), func(r Rule) bool { return r.Table != table })
		load, input := exec.CommandContext(ctx, "nft", "-f", "-"), s.nftInput(table, rules)
		if !ofNft(table) {
			load = exec.CommandContext(ctx, "iptables-restore", "--wait=5", "--noflush")
			input = s.iptablesInput(table, rules)
		}
		if _, err := output(load, input); err != nil {
			return fmt.Errorf("restore podman's rules in the table %s: %w", table, err)
		}
	}
	return nil
}

// merge joins lists of rules without repeating those that they share.
func merge(lists [][]Rule) []Rule {
	var all Ruleset
	for _, r := range slices.Concat(lists...) {
		if !all.has(r) {
			all.add(r, 0)
		}
	}
	return all.Rules
}

// insertion is a missing rule, and the position of the one that it follows. That is 0 at the start of a chain.
type insertion struct {
	Rule
	after int
}

// insertions returns the rules that s lacks, the last one first. In this order, no insertion moves the place of another.
func (s Ruleset) insertions(rules []Rule) (out []insertion) {
	last := map[string]int{}
	for _, r := range rules {
		switch {
		case r.Text == "" || r.isHook():
		case s.has(r):
			last[r.Chain] = max(last[r.Chain], s.positions[r])
		default:
			out = append(out, insertion{r, last[r.Chain]})
		}
	}
	slices.Reverse(out)
	return out
}

func (s Ruleset) nftInput(table string, rules []Rule) string {
	var hooks, chains, lines strings.Builder
	for _, r := range s.Lacks(rules) {
		if r.isHook() {
			fmt.Fprintf(&hooks, "add chain %s %s { %s }\n", table, r.Chain, r.Text)
		} else if r.Text == "" {
			fmt.Fprintf(&chains, "add chain %s %s\n", table, r.Chain)
		}
	}
	for _, r := range s.insertions(rules) {
		if r.after == 0 {
			fmt.Fprintf(&lines, "insert rule %s %s %s\n", table, r.Chain, r.Text)
		} else {
			fmt.Fprintf(&lines, "add rule %s %s position %d %s\n", table, r.Chain, r.after, r.Text)
		}
	}
	return "add table " + table + "\n" + hooks.String() + chains.String() + lines.String()
}

func (s Ruleset) iptablesInput(table string, rules []Rule) string {
	var b strings.Builder
	for _, r := range s.Lacks(rules) {
		if r.Text == "" {
			fmt.Fprintf(&b, "-N %s\n", r.Chain)
		}
	}
	for _, r := range s.insertions(rules) {
		fmt.Fprintf(&b, "-I %s %d %s\n", r.Chain, r.after+1, r.Text)
	}
	return "*" + table + "\n" + b.String() + "COMMIT\n"
}
