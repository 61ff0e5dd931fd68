package ingress

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/internal/kinds/kind"
)

// CertificateKey is the key of a Compose file that gives hosts the user's own certificate.
const CertificateKey = "x-devctl.host_certificate"

// expiryNotice is how early the status asks for a new certificate, unless a third of its lifetime is shorter.
const expiryNotice = 30 * 24 * time.Hour

// ownRecord describes a certificate that the user supplies.
type ownRecord struct {
	Placeholder string    `json:"placeholder"` // another certificate has another one
	Issued      time.Time `json:"issued"`
	Expires     time.Time `json:"expires"`
	Incomplete  bool      `json:"incomplete,omitempty"` // it lacks its intermediate
}

// ownCertificates returns the placeholders of the user's certificates by host. An environment has none, but it uses
// that of a wildcard that includes its host.
func ownCertificates(services []api.Service) map[string]string {
	out := map[string]string{}
	var ofEnvironments []api.Site
	for _, s := range services {
		for _, site := range s.Sites {
			if s.OfEnvironment != "" {
				ofEnvironments = append(ofEnvironments, site)
			} else if site.Certificate != "" {
				out[site.Host] = site.Certificate
			}
		}
	}
	for _, site := range ofEnvironments {
		wildcard := out[api.WildcardOf(site.Host)]
		if wildcard != "" && out[site.Host] == "" {
			out[site.Host] = wildcard
		}
	}
	return out
}

// managedHosts returns the hosts whose certificates the stack gets and renews.
func managedHosts(d api.Deployment) []string {
	own := ownCertificates(d.Services)
	return slices.DeleteFunc(d.Hosts(), func(host string) bool { return own[host] != "" })
}

// Uncertified returns the wildcards that would need a certificate from an ACME server.
func Uncertified(d api.Deployment) (out []Problem) {
	directory := issuerOf(d).directory
	if directory == "" {
		return nil
	}
	const text = "has %s, but %s only certifies a wildcard through DNS, which devctl cannot change: " +
		"name a secret with your own certificate in %s, or list each name"
	own := ownCertificates(d.Services)
	for _, s := range d.OwnServices() {
		for _, host := range api.Hosts([]api.Service{s}) {
			if api.IsWildcard(host) && own[host] == "" {
				out = append(out, Problem{Service: s.Name, Text: fmt.Sprintf(text, host, nameOf(directory), CertificateKey)})
			}
		}
	}
	return out
}

// copyOwn makes each new certificate of the user that of its host. So clients keep it after the user has removed it.
func copyOwn(ctx context.Context, l kind.Leader, s kind.State) error {
	known, news := key.In(s.Values), records{}
	for host, placeholder := range ownCertificates(s.Deployment.Services) {
		if known[host].Supplied && known[host].Own.Placeholder == placeholder {
			continue
		}
		name, _ := secretref.Name(placeholder) // the deployment was checked
		text, err := l.Secret(ctx, name)
		if err != nil {
			return fmt.Errorf("read the certificate of %s: %w", host, err)
		}

		own := certificate(TidyCertificate(text))
		r, err := own.describe(host)
		if err != nil {
			return err
		}
		if err := install(ctx, l.Controller, host, own); err != nil {
			return err
		}
		r.Supplied = true
		r.Own = ownRecord{Placeholder: placeholder, Issued: r.Issued, Expires: r.Expires, Incomplete: lacksIntermediate(text)}
		news[host] = r
	}
	return note(ctx, l.Store, news)
}

// own returns the user's certificates by host, as far as the leader has read them.
func (all records) own(d api.Deployment) map[string]ownRecord {
	out := map[string]ownRecord{}
	for host, placeholder := range ownCertificates(d.Services) {
		if all[host].Own.Placeholder == placeholder {
			out[host] = all[host].Own
		}
	}
	return out
}

// ownSummary describes the user's certificates for the status, or returns "".
func (all records) ownSummary(d api.Deployment) string {
	own := slices.Collect(maps.Values(all.own(d)))
	if len(own) == 0 {
		return ""
	}
	first := slices.MinFunc(own, func(a, b ownRecord) int { return a.Expires.Compare(b.Expires) })
	hosts := fmt.Sprint(len(own), " hosts")
	if len(own) == 1 {
		hosts = "1 host"
	}
	return hosts + " with your own certificate, valid until " + first.Expires.UTC().Format(time.DateOnly)
}

// ownWarnings names the user's certificates that are incomplete or not valid, or soon will not be.
func (all records) ownWarnings(d api.Deployment, now time.Time) (out api.Conditions) {
	d.Services = d.OwnServices() // environments only share them
	own := all.own(d)
	for _, host := range slices.Sorted(maps.Keys(own)) {
		r := own[host]
		if r.Incomplete && len(d.Endpoint.TrustedProxies) == 0 { // a CDN knows the CA of its origin certificates
			const text = "clients cannot verify your certificate of %s, because it lacks the certificate of its issuer"
			c := api.CodeHTTPSIncomplete.Of(host, text, host)
			out = append(out, c.WithNext("put fullchain.pem and the key into its secret, and run `devctl deploy`"))
		}

		var state string
		switch left := r.Expires.Sub(now); {
		case now.Before(r.Issued):
			state = "is not valid before " + r.Issued.UTC().Format(time.DateTime) + " UTC"
		case left <= 0:
			state = "has expired"
		case left < min(expiryNotice, r.Expires.Sub(r.Issued)/3):
			state = "expires on " + r.Expires.UTC().Format(time.DateOnly)
		default:
			continue
		}
		c := api.CodeHTTPSInvalid.Of(host, "your certificate of %s %s", host, state)
		out = append(out, c.WithNext("put a new one into its secret, and run `devctl deploy`"))
	}
	return out
}
