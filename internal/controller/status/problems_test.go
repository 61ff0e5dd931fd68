package status

import (
	"crypto/x509"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

func TestCertificates(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	in := func(days int) time.Time { return now.AddDate(0, 0, days) }
	nodes := []api.NodeRecord{
		{Name: "main-1", CertificateExpires: in(29)},
		{Name: "data-1", CertificateExpires: in(31)},
		{Name: "worker-1"}, // its agent is older
	}
	ca, err := pki.NewAuthority("test", now)
	if err != nil {
		t.Fatal(err)
	}
	endpoint, err := ca.Issue(pki.Profile{Validity: 25 * 24 * time.Hour}, now)
	if err != nil {
		t.Fatal(err)
	}
	s := state.State{Nodes: nodes, Endpoint: endpoint, Deployment: &api.Deployment{Balancer: api.BalancerSpec{TLS: api.TLSRequired}}}
	got := certificates(s, in(20), &x509.Certificate{NotAfter: in(-1)})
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
	if diff := cmp.Diff(problems, certificateProblems(got, now).Sentences()); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}

func TestSnapshotProblem(t *testing.T) {
	t.Parallel()
	s := state.State{Deployment: &api.Deployment{}, Values: kind.Values{}}
	kind.Backups.Set(s.Values, api.BackupStatus{SnapshotProblem: "no room"})
	if got := snapshotProblems(s).Sentences(); !slices.Equal(got, []string{"etcd's last snapshot failed: no room"}) {
		t.Errorf("the problems are %q", got)
	}
}
