package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/base/lists"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// PublishAndWrite lets this machine's programs reach a stack, and prints its addresses.
func PublishAndWrite(ctx context.Context, sess *session.Session, spec *stacks.Spec, running provision.Running) error {
	publishErr := sess.PublishAll(ctx, spec, running.Outputs, running.Status)
	var hostsErr error // the stack runs anyway, so its addresses come first
	dns := map[string]string{}
	if publishErr == nil {
		var problems []string
		problems, hostsErr = visitHosts(ctx, sess, spec, running.Outputs, &running.Status, "", dns)
		warnOfAll(sess, problems)
		sess.SaidBefore(spec.Stack, "dns", slices.Sorted(maps.Values(dns)))
	}
	if ctx.Err() != nil && hostsErr != nil {
		return hostsErr
	}

	ops.MarkOutdated(&running.Status, running.Outputs.Configs)
	if err := writeSummary(sess, spec, running.Outputs, running.Status, running.Changed, dns); err != nil {
		return err
	}

	if publishErr != nil {
		err := fmt.Errorf("stack %q runs, but not all of its addresses work: %w", spec.Stack, publishErr)
		return ops.WithNext(err, "solve this, and run %s", "up")
	}
	return hostsErr
}

// writeSummary prints the result of `up`: how to reach the stack, what is left to do, and what to try.
func writeSummary(sess *session.Session, spec *stacks.Spec, out *stacks.Outputs, status api.Status, changed bool,
	dns map[string]string) error {
	style := sess.OutStyle()
	nodes := ops.Count(len(status.Nodes), "node", "nodes")
	headline := fmt.Sprintf("Stack %s is up: %s", style.Bold(status.Stack), nodes)
	if !changed {
		headline = fmt.Sprintf("No changes: stack %s is up, %s", style.Bold(status.Stack), nodes)
	}

	addresses := output.NewGrid()
	commands := output.NewGrid()
	commands.Row("  "+sess.Command("status --watch"), style.Faint("# show nodes, services and the endpoint"))
	headline += view.IntroduceKinds(sess, spec, out, status, addresses, commands)

	if closed := len(spec.Servers) > 0 && len(spec.AdminCIDRs) == 0; !closed {
		addresses.Row("  Stats page", view.ClientURL(out.StatsURL))
	}
	addresses.Optional("  Console", status.ConsoleURL())
	composed, _ := sess.Services().Load(spec, &compose.Vault{}) // it was just deployed
	for _, service := range status.Services {
		for _, address := range urls(out.Endpoint.Address, withOpenPorts(spec, service), composed) {
			addresses.Row("  "+service.Name, address)
		}
	}

	return output.WriteLines(sess.Streams.Out, slices.Concat(
		[]string{headline + "."},
		addresses.Lines(),
		beforeBrowsing(sess, spec, out, status),
		missingRecords(sess, spec, *out, dns),
		afterLostServer(spec, out),
		outdatedNodes(sess, spec, status),
		displacedNodes(sess, spec, status),
		onOneMachine(sess, spec, status),
		[]string{"", "Try:"},
		commands.Lines(),
	))
}

// withOpenPorts returns a service without the ports that the firewall closes.
func withOpenPorts(spec *stacks.Spec, s api.ServiceStatus) api.ServiceStatus {
	s.Ports = lists.Filter(s.Ports, func(p api.ServicePort) bool { return !spec.Closes(p.Published, false) })
	s.UDP = lists.Filter(s.UDP, func(p api.ServicePort) bool { return !spec.Closes(p.Published, true) })
	return s
}

// missingRecords lists the DNS records that users must create themselves. It leaves out the hosts that lead to the stack already.
func missingRecords(sess *session.Session, spec *stacks.Spec, out stacks.Outputs, dns map[string]string) []string {
	out.Records = maps.Clone(out.Records)
	for host, problem := range dns {
		if problem == "" && len(out.ClientAddresses()) == 1 { // with several, one record is enough to pass
			delete(out.Records, host)
		}
	}

	records := deploy.MissingRecords(&out)
	if len(records) == 0 || len(spec.Balancers()) > 0 {
		return nil
	}
	return []string{
		"",
		sess.OutStyle().Warn("The stack has no DNS records for these hosts. Create them, unless they exist:"),
		"  " + strings.Join(records, "\n  "),
	}
}

// outdatedNodes names the nodes with an older machine configuration, and says how to replace them.
func outdatedNodes(sess *session.Session, spec *stacks.Spec, status api.Status) []string {
	names := ops.Outdated(status.Nodes)
	if len(names) == 0 {
		return nil
	}

	lines := []string{"", sess.OutStyle().Warn(ops.OutdatedText(names) + ".")}
	for _, line := range renewal(sess, spec.Provider, status.Nodes) {
		lines = append(lines, "  "+line)
	}
	return lines
}

// displacedNodes names the nodes outside the spec's zones, and says how to move them.
func displacedNodes(sess *session.Session, spec *stacks.Spec, status api.Status) []string {
	names := stackstate.Displaced(spec, status.Nodes)
	if len(names) == 0 {
		return nil
	}

	warning := fmt.Sprintf("%s in a zone that the spec no longer lists: %s.",
		ops.Count(len(names), "node is", "nodes are"), strings.Join(names, ", "))
	advice := fmt.Sprintf("  %s moves one; continue with the next when %s says healthy",
		sess.Command("up --allow-replace "+names[0]), sess.Command("status"))
	return []string{"", sess.OutStyle().Warn(warning), advice}
}

// urls returns where clients reach a service. Addresses that a browser can probably open have a scheme.
func urls(endpoint string, s api.ServiceStatus, all []compose.Service) []string {
	tls := slices.ContainsFunc(all, func(c compose.Service) bool { return c.Name == s.Name && c.Certificate != "" })
	addresses := view.Published(endpoint, s)
	for _, p := range s.Ports {
		web := p.HTTP || slices.Contains(api.WebPorts, p.Target) || p.Published == 80
		switch i := slices.Index(addresses, view.ClientAddress(endpoint, p.Published)); {
		case i < 0:
		case web && tls, p.Target == 443, p.Target == 8443:
			addresses[i] = "https://" + addresses[i]
		case web:
			addresses[i] = "http://" + addresses[i]
		}
	}
	return addresses
}

// renewal says how to replace outdated nodes, one line for each way.
func renewal(sess *session.Session, provider string, nodes []api.NodeStatus) []string {
	if !api.Platform(provider).Facts().Rented && len(ops.Outdated(nodes)) > 0 {
		return []string{sess.Command("up") + " replaces them one by one"}
	}

	workers := ops.NamesOf(nodes, func(n api.NodeStatus) bool { return n.Outdated && n.Role == api.RoleWorker })
	slots := ops.NamesOf(nodes, func(n api.NodeStatus) bool { return n.Outdated && n.Role != api.RoleWorker })
	cloud := facts.Of(provider)

	var lines []string
	if len(workers) > 0 {
		command := sess.Command("up")
		if sess.HasOwnProgram() {
			command = sess.Command("roll")
		}
		lines = append(lines, strings.Join(workers, ", ")+": "+command+" replaces them, new ones first")
	}
	if len(slots) > 0 {
		lines = append(lines, strings.Join(slots, ", ")+": "+sess.Command("roll")+" replaces them one by one; "+cloud.Title+" never does by itself")
	}
	return lines
}

// afterLostServer says what clients notice if nothing leads them away from a lost server.
func afterLostServer(spec *stacks.Spec, out *stacks.Outputs) []string {
	if len(out.Addresses) < 2 || !spec.HasFixedRecords() {
		return nil
	}
	return []string{
		"",
		"If a server is lost, clients that get its address wait or fail until you delete its A records.",
		"  Put your hosting company's load balancer in front, and name it in devctl:endpoint.balancers.",
		"  With devctl:dns in the spec, the records follow the servers that answer.",
		"  On a shared LAN, devctl:endpoint.address moves one address between the servers.",
	}
}

// onOneMachine returns the lines that say what a stack of working main nodes loses with one machine.
func onOneMachine(sess *session.Session, spec *stacks.Spec, st api.Status) []string {
	if len(st.Nodes) == 1 && len(st.Missing) == 0 && st.Nodes[0].Works {
		return []string{"", "Everything runs on " + st.Nodes[0].Name + ". To keep serving without it, the stack needs " +
			forFailover(compose.WithServices(*spec, sess.Environ())) + "."}
	}

	var lines []string
	for _, row := range st.Kinds {
		if row.Name == api.OneCopyRow {
			lines = append(lines, "  "+row.Text)
		}
	}
	if len(lines) == 0 {
		return nil
	}

	head := "This data is still on one machine (" + sess.Command("status") + " shows the current list):"
	return append([]string{"", sess.OutStyle().Warn(head)}, lines...)
}

// forFailover lists what a stack of one machine needs to keep serving without it.
func forFailover(spec *stacks.Spec) string {
	needs := []string{"three machines"}
	if slices.ContainsFunc(spec.Composed, func(s api.Service) bool { return len(s.Volumes) > 0 }) {
		needs = append(needs, "volumes with `replicated: true`")
	}
	if spec.HasFixedRecords() {
		needs = append(needs, "a load balancer (devctl:endpoint.balancers) or DNS that follows (devctl:dns)")
	}
	return strings.Join(needs, ", and ")
}
