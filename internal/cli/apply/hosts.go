package apply

import (
	"context"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/ops/host"
	"devctl/internal/ops/reach"
	"devctl/internal/pki"
	"devctl/stacks"
)

// AwaitHosts waits until the URLs of an environment answer, or with "" those of the stack itself. It only warns of DNS and
// certificates, but fails if a service only answers with errors. It updates the rows of st, which count the certificates.
func AwaitHosts(ctx context.Context, sess *session.Session, spec *stacks.Spec, out *stacks.Outputs,
	st *api.Status, environment string) error {
	urls := st.Within(environment).URLs()
	if len(urls) == 0 || sess.Network == nil {
		return nil
	}

	stack, err := sess.Connected(out)
	if err != nil {
		return err
	}
	defer stack.API.Close()

	hosts := reach.Hosts{
		Stack:    stack,
		Network:  sess.Network,
		Now:      sess.Now,
		Endpoint: out.Endpoint.Address,
		CA:       out.CACert,
		Local:    sess.Driver(spec.Provider).Host != nil,
		Proxied:  len(spec.Endpoint.TrustedProxies) > 0,
		Others:   out.ClientAddresses()[1:],
		Kept:     spec.KeepsRecords(),
		Hosted:   len(spec.Servers) > 0,
		Balanced: len(spec.Balancers()) > 0,
	}
	problems, err := hosts.Await(ctx, st, urls)
	if err != nil {
		return err
	}

	failing, err := reach.Failing(ctx, stack, *st, environment)
	for _, problem := range append(problems, failing...) {
		sess.Warnf("%s.", problem)
	}
	return err
}

// SitesOf returns the hosts in a status. It checks them again, because root writes them into a file.
func SitesOf(spec *stacks.Spec, out *stacks.Outputs, st api.Status) host.Sites {
	sites := host.Sites{Stack: spec.Stack, Address: view.ClientAddress(out.Endpoint.Address, 0), CA: string(pki.Bundle(out.CACert).Signer())}
	for _, url := range st.URLs() {
		site, err := ingress.ParseSite(strings.TrimPrefix(url, "https://"))
		name := strings.TrimPrefix(site.Host, api.WildcardPrefix) // the CA also counts for the names below each host
		if err == nil && !slices.Contains(sites.Hosts, name) {
			sites.Hosts = append(sites.Hosts, name)
		}
	}
	return sites
}

// beforeBrowsing returns lines about what the URLs of hosts still need, or nothing.
func beforeBrowsing(sess *session.Session, spec *stacks.Spec, out *stacks.Outputs, st api.Status) []string {
	sites := SitesOf(spec, out, st)
	switch {
	case len(sites.Hosts) == 0:
	case sess.Driver(spec.Provider).Host == nil:
		if at := slices.IndexFunc(st.Kinds, func(k api.KindStatus) bool { return k.Name == ingress.Row }); at >= 0 {
			return []string{"", "HTTPS: " + st.Kinds[at].Text + "."}
		}
	case !sess.Trust.Has(sites):
		return []string{"", "To open the https URLs on this machine, run this once:", "  " + sess.Command("trust")}
	}
	return nil
}
