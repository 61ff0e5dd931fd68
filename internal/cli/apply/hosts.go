package apply

import (
	"context"
	"maps"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/ops/host"
	"devctl/internal/ops/reach"
	"devctl/internal/pki"
	"devctl/stacks"
)

// AwaitHosts waits until the URLs of an environment answer, or with "" those of the stack itself. It only warns of DNS and
// certificates, but fails if a service only answers with errors. It warns of each problem in the stack's DNS only once.
func AwaitHosts(ctx context.Context, sess *session.Session, spec *stacks.Spec, out *stacks.Outputs,
	st *api.Status, environment string) error {
	dns := map[string]string{}
	problems, err := visitHosts(ctx, sess, spec, out, st, environment, dns)
	if environment == "" {
		problems = lists.Without(problems, sess.SaidBefore(spec.Stack, "dns", slices.Sorted(maps.Values(dns))))
	}
	warnOfAll(sess, problems)
	return err
}

func warnOfAll(sess *session.Session, problems []string) {
	for _, problem := range problems {
		sess.Warnf("%s.", problem)
	}
}

// visitHosts waits for the URLs, and returns their problems. It fills dns as reach.Hosts does, and updates the rows of st,
// which count the certificates.
func visitHosts(ctx context.Context, sess *session.Session, spec *stacks.Spec, out *stacks.Outputs,
	st *api.Status, environment string, dns map[string]string) ([]string, error) {
	urls := st.Within(environment).URLs()
	if len(urls) == 0 || sess.Network == nil {
		return nil, nil
	}

	stack, err := sess.Connected(out)
	if err != nil {
		return nil, err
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
		DNS:      dns,
	}
	problems, err := hosts.Await(ctx, st, urls)
	if err != nil {
		return nil, err
	}

	failing, err := reach.Failing(ctx, stack, *st, environment)
	return append(problems, failing...), err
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
