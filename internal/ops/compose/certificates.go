package compose

import (
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/web/ingress"
)

// hostCertificates obeys the key host_certificate: a secret for all hosts of a service, or a mapping from some of them
// to secrets.
func (l *reader) hostCertificates(out *Service, e extension) {
	// A pull request must work without the key of a certificate.
	if e.HostCertificate == nil || e.HostCertificate == "" || l.vault.Environment != "" {
		return
	}

	path := "services." + out.Name + "." + ingress.CertificateKey
	if e.Host == nil {
		l.report(path, "only works with host")
		return
	}

	hosts := api.Hosts([]api.Service{out.Service})
	secrets := map[string]string{}
	if name, forAll := e.HostCertificate.(string); forAll {
		for _, host := range hosts {
			secrets[host] = name
		}
	} else if decode(e.HostCertificate, &secrets) != nil {
		l.report(path, "must be the name of a secret, or like {example.com: SECRET}")
		return
	}

	for _, host := range slices.Sorted(maps.Keys(secrets)) {
		if !slices.Contains(hosts, host) {
			l.report(path, "has %.80q, must be one of the service's hosts: %s", host, strings.Join(hosts, ", "))
			continue
		}
		placeholder := l.hostCertificate(path, host, secrets[host])
		for i, site := range out.Sites {
			if site.Host == host {
				out.Sites[i].Certificate = placeholder
			}
		}
	}
}

// hostCertificate returns the placeholder of a secret with a host's certificate. It is the same for all services,
// because they can share a host.
func (l *reader) hostCertificate(path, host, name string) string {
	secret, found := l.project.Secrets[name]
	if !found { // the name is not shown, because it may be the key itself
		l.report(path, "must be the name of an entry under the top-level key secrets")
		return ""
	}
	text, ok := l.content(path, name, types.FileObjectConfig(secret))
	if text == "" && secret.Environment != "" && l.vault.partial() { // CI withholds a secret in this way
		text = l.standIn(secret.Environment)
	}
	if ok && l.known(secret) && !strings.HasPrefix(text, standInPrefix) {
		if err := ingress.CheckCertificate(text, host); err != nil {
			l.report(path, "names %s, which %s", name, err)
		}
		text = ingress.TidyCertificate(text)
	}
	return l.vault.Hide(containers.HostsOwner, name, text)
}

// assumeHostCertificates is AssumeUnchanged for the certificates of a service's hosts.
func (v *Vault) assumeHostCertificates(s *api.Service, other api.Service) {
	for i, site := range s.Sites {
		for _, theirs := range other.Sites {
			if theirs.Host == site.Host && v.isStandIn(site.Certificate) && v.isKnownSecret(theirs.Certificate) {
				s.Sites[i].Certificate = theirs.Certificate
			}
		}
	}
}
