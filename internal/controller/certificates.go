package controller

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/pki"
)

// keepCertificate creates the certificate that the load balancers show to clients, and replaces it in time. The agents read it twice
// a minute.
func (l *leader) keepCertificate(ctx context.Context, s state) error {
	if s.deployment == nil || s.deployment.Endpoint.Address == "" {
		return nil
	}
	names := append([]string{s.deployment.Endpoint.Address}, s.deployment.Endpoint.Names...)
	if !s.deployment.Endpoint.Platform.Cloud() {
		names = append(names, "127.0.0.1") // for the clients of a gateway
	}
	names = append(names, "localhost") // older versions of pg for Node.js verify this name instead of an IP address
	reason := s.endpoint.Due(l.authority.Cert, names, l.now())
	if reason == "" {
		return nil
	}
	own, err := l.authority.Issue(pki.Profile{CommonName: names[0], Addresses: names, Server: true, Validity: l.lifetime}, l.now())
	if err != nil {
		return err
	}
	if err := l.write(ctx, clientv3.OpPut(discovery.SecretKey(api.SecretEndpoint), own.Cert+own.Key)); err != nil {
		return fmt.Errorf("store the certificate of the endpoint: %w", err)
	}
	l.log.Info("the endpoint has a new certificate", "reason", reason)
	return nil
}

// checkCertificates refuses certificates that HAProxy would refuse. All services share it. before is the current deployment, or nil:
// its secrets are stored, so a request need not repeat them.
func checkCertificates(req api.DeployRequest, before *api.Deployment) error {
	for _, s := range req.Deployment.Services {
		text, sent := req.Secrets[strings.TrimSuffix(strings.TrimPrefix(s.Certificate, "${secret:"), "}")]
		now := before.Service(s.Name)
		stored := !sent && now != nil && now.Certificate == s.Certificate
		if s.Certificate == "" || s.Certificate == api.EndpointCertificate || stored {
			continue
		}
		if _, err := tls.X509KeyPair([]byte(text), []byte(text)); err != nil {
			return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("the certificate of service %q is not a certificate with its key: %s", s.Name, err)}
		}
	}
	return nil
}

// expiryNotice is how long before a certificate expires the status warns. Renewal starts much earlier.
const expiryNotice = 30 * 24 * time.Hour

// certificates returns the certificates that the stack needs, sorted by their end. authority is when the stack's authority
// expires, and client is the certificate of the request.
func (s state) certificates(authority time.Time, client *x509.Certificate) []api.CertificateStatus {
	all := []api.CertificateStatus{{Owner: api.OwnerAuthority, Expires: authority}}
	if client != nil && !slices.Contains(client.Subject.Organization, orgUser) { // a user's access is meant to end soon
		all = append(all, api.CertificateStatus{Owner: api.OwnerAdmin, Expires: client.NotAfter})
	}
	if expires, err := s.endpoint.Expires(); err == nil {
		all = append(all, api.CertificateStatus{Owner: api.OwnerEndpoint, Expires: expires})
	}
	for _, n := range s.nodes {
		if !n.CertificateExpires.IsZero() { // older agents do not report it
			all = append(all, api.CertificateStatus{Owner: n.Name, Expires: n.CertificateExpires})
		}
	}
	slices.SortStableFunc(all, func(a, b api.CertificateStatus) int { return a.Expires.Compare(b.Expires) })
	return all
}

// certificateProblems returns the certificates that expire soon.
func certificateProblems(all []api.CertificateStatus, now time.Time) []string {
	var out []string
	for _, c := range all {
		if c.Expires.Sub(now) >= expiryNotice {
			continue
		}
		owner, next := c.Owner, fmt.Sprintf("find out why it was not renewed: devctl logs %s devctl-agent", c.Owner)
		if owner == api.OwnerAuthority || owner == api.OwnerAdmin {
			owner, next = "the stack's "+owner, "renew it: devctl up"
		}
		if owner == api.OwnerEndpoint {
			owner, next = "the stack's "+owner, "find out why the controllers have not renewed it: devctl logs devctl-controller"
		}
		out = append(out, fmt.Sprintf("the certificate of %s expires on %s; %s", owner, c.Expires.Format(time.DateOnly), next))
	}
	return out
}
