package upcmd

import (
	"context"

	"devctl/api"
	"devctl/internal/cli/session"
	"devctl/internal/kinds/web/dnsrecords"
	"devctl/stacks"
)

// planRecordRemoval reads the token while the state has it. Call the result when the controllers are gone, because they
// would create the records again.
func planRecordRemoval(ctx context.Context, sess *session.Session, spec *stacks.Spec) (remove func()) {
	if spec == nil || !spec.KeepsRecords() {
		return func() {}
	}
	out, err := session.ReadOutputs(ctx, sess, spec.Stack)
	return func() {
		if out != nil && out.Secrets[dnsrecords.Secret] != "" {
			zone := dnsrecords.ZoneOf(spec.Deployment(api.ServiceImages{}, out), out.Secrets[dnsrecords.Secret])
			err = zone.Clear(ctx)
		}
		if err != nil {
			sess.Warnf("the stack's DNS records may stay: %s. Delete its A records, and their TXT records _devctl.", err)
		}
	}
}
