package controller

import (
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/pki"
	"devctl/test/poll"
)

func TestCertificates(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	in := func(days int) time.Time { return now.AddDate(0, 0, days) }
	nodes := []api.NodeRecord{
		{Identity: api.Identity{Name: "main-1"}, CertificateExpires: in(29)},
		{Identity: api.Identity{Name: "data-1"}, CertificateExpires: in(31)},
		{Identity: api.Identity{Name: "worker-1"}}, // its agent is older
	}
	ca, err := pki.NewAuthority("test", now)
	if err != nil {
		t.Fatal(err)
	}
	endpoint, err := ca.Issue(pki.Profile{Validity: 25 * 24 * time.Hour}, now)
	if err != nil {
		t.Fatal(err)
	}
	s := state{nodes: nodes, endpoint: endpoint, deployment: &api.Deployment{Balancer: api.BalancerSpec{TLS: api.TLSRequired}}}
	got := s.certificates(in(20), &x509.Certificate{NotAfter: in(-1)})
	want := []api.CertificateStatus{
		{Owner: api.OwnerAdmin, Expires: in(-1)}, {Owner: api.OwnerAuthority, Expires: in(20)},
		{Owner: api.OwnerEndpoint, Expires: in(25)}, {Owner: "main-1", Expires: in(29)}, {Owner: "data-1", Expires: in(31)},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("certificates (-want +got):\n%s", diff)
	}
	problems := []string{
		"the certificate of the stack's admin expires on 2026-11-20; renew it: devctl up",
		"the certificate of the stack's authority expires on 2026-12-11; renew it: devctl up",
		"the certificate of the stack's endpoint expires on 2026-12-16; find out why the controllers have not renewed it: devctl logs devctl-controller",
		"the certificate of main-1 expires on 2026-12-20; find out why it was not renewed: devctl logs main-1 devctl-agent",
	}
	if diff := cmp.Diff(problems, certificateProblems(got, now)); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}

// TestEndpointCertificate deploys with TLS for clients. The certificate follows the endpoint's names.
func TestEndpointCertificate(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	cli := c.admin()
	d := testDeployment(2, 3)
	startAgents(t, c, d.Nodes)
	d.Balancer.TLS = api.TLSOptional
	root := c.etcd(c.load("controller"))
	for _, names := range [][]string{nil, {"redis.example.com"}} {
		d.Endpoint.Names = names
		if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the endpoint has a certificate for all of its names", func() error {
			own := pki.Pair{Cert: get(t, root, discovery.SecretKey(api.SecretEndpoint))}
			if why := own.Due(c.ca.Cert, append(names, d.Endpoint.Address), time.Now()); why != "" {
				return errors.New(why)
			}
			return nil
		})
		eventuallyStatus(t, cli, settled)
	}
}

// TestCheckCertificates checks the certificate of a service. A request for other passwords does not repeat it.
func TestCheckCertificates(t *testing.T) {
	t.Parallel()
	own, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	d := api.Deployment{Services: []api.Service{{Name: "web", Certificate: "${secret:app-web-pem}"}}}
	for name, tc := range map[string]struct {
		before  *api.Deployment
		secrets map[string]string
		good    bool
	}{
		"a new one":              {nil, map[string]string{"app-web-pem": own.Cert + own.Key}, true},
		"nonsense":               {nil, map[string]string{"app-web-pem": "nonsense"}, false},
		"none":                   {&api.Deployment{}, nil, false},
		"the stored one":         {&d, nil, true},
		"nonsense instead of it": {&d, map[string]string{"app-web-pem": "nonsense"}, false},
	} {
		if err := checkCertificates(api.DeployRequest{Deployment: d, Secrets: tc.secrets}, tc.before); (err == nil) != tc.good {
			t.Errorf("%s: %v", name, err)
		}
	}
}
