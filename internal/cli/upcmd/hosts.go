package upcmd

import (
	"context"

	"devctl/api"
	"devctl/internal/cli/session"
	"devctl/internal/ops/reach"
	"devctl/stacks"
)

// awaitHosts waits until the URLs of an environment answer, or with "" those of the stack itself. It only warns of the
// others, because the deployment has worked. It updates the rows of st, which count the certificates.
func awaitHosts(ctx context.Context, d *session.Session, spec *stacks.Spec, out *stacks.Outputs,
	st *api.Status, environment string) error {
	urls := st.Within(environment).URLs()
	if len(urls) == 0 || d.Network == nil {
		return nil
	}
	stack, err := d.Connected(out)
	if err != nil {
		return err
	}
	defer stack.API.Close()
	hosts := reach.Hosts{
		Stack: stack, Network: d.Network, Now: d.Now, Endpoint: out.Endpoint.Address, CA: out.CACert,
		Local: d.Driver(spec.Provider).Host != nil, Proxied: len(spec.Endpoint.TrustedProxies) > 0,
		Others: out.ClientAddresses()[1:], Kept: spec.KeepsRecords(), Hosted: len(spec.Servers) > 0,
		Balanced: len(spec.Balancers()) > 0,
	}
	problems, err := hosts.Await(ctx, st, urls)
	if err != nil {
		return err
	}
	for _, problem := range append(problems, reach.Failing(ctx, stack, *st, environment)...) {
		d.Warnf("%s.", problem)
	}
	return nil
}
