package upcmd

import (
	"context"

	"devctl/api"
	"devctl/internal/cli/session"
	"devctl/internal/kinds/web/dnsrecords"
	"devctl/stacks"
)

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

// planRecordRemoval reads the token while the state has it. Call the result when the controllers are gone, because they
// would create the records again.
func planRecordRemoval(ctx context.Context, d *session.Session, spec *stacks.Spec) (remove func()) {
	if spec == nil || !spec.KeepsRecords() {
		return func() {}
	}
	out, err := session.ReadOutputs(ctx, d, spec.Stack)
	return func() {
		if out != nil && out.Secrets[dnsrecords.Secret] != "" {
			zone := dnsrecords.ZoneOf(spec.Deployment(api.ServiceImages{}, out), out.Secrets[dnsrecords.Secret])
			err = zone.Clear(ctx)
		}
		if err != nil {
			d.Warnf("the stack's DNS records may stay: %s. Delete its A records, and their TXT records _devctl.", err)
		}
	}
}
