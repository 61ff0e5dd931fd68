package awsnode

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"devctl/api"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/controller"
)

// s3 stores what was claimed, behind a metadata service that has the caller's name in every path.
type s3 struct {
	mu      sync.Mutex
	objects map[string]string
	network string // ID of the machine's VPC
	down    bool
}

func (s *s3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r.URL.Path {
	case "/latest/api/token":
		_, _ = io.WriteString(w, "token")
	case "/latest/meta-data/iam/security-credentials/":
		_, _ = io.WriteString(w, "main")
	case "/latest/meta-data/iam/security-credentials/main":
		_, _ = io.WriteString(w, `{"Code":"Success","AccessKeyId":"A","SecretAccessKey":"S","Token":"T"}`)
	case "/latest/meta-data/instance-id":
		_, _ = io.WriteString(w, "i-1")
	case "/latest/meta-data/placement/region":
		_, _ = io.WriteString(w, "eu-central-1")
	case "/latest/meta-data/placement/availability-zone":
		_, _ = io.WriteString(w, "eu-central-1a")
	case "/latest/meta-data/local-ipv4":
		_, _ = io.WriteString(w, "10.10.0.11")
	case "/latest/meta-data/mac":
		_, _ = io.WriteString(w, "02:00")
	case "/latest/meta-data/network/interfaces/macs/02:00/vpc-id":
		_, _ = io.WriteString(w, s.network)
	default:
		there, exists := s.objects[r.URL.Path]
		switch {
		case s.down:
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.Method == http.MethodGet && exists:
			_, _ = io.WriteString(w, there)
		case exists:
			w.WriteHeader(http.StatusPreconditionFailed)
		default:
			body, _ := io.ReadAll(r.Body)
			s.objects[r.URL.Path] = string(body)
		}
	}
}

// TestFoundingOnAWS checks that only the first machine of each slot of the first main nodes may found the cluster,
// whatever the groups do.
func TestFoundingOnAWS(t *testing.T) {
	t.Parallel()
	store := &s3{objects: map[string]string{}}
	server := httptest.NewServer(store)
	defer server.Close()
	c := Cloud{aws.Client{Metadata: aws.Metadata{Base: server.URL}, Endpoint: func(string) string { return server.URL }}, "s3://bucket/registry"}
	const three, five = "main-1=a,main-2=b,main-3=c", "main-1=a,main-2=b,main-3=c,main-4=d,main-5=e"
	for _, step := range []struct {
		what, name, machine, mains, network string
		down                                bool
		want                                bool
		err                                 string
	}{
		{what: "nobody answers", name: "main-1", machine: "i-1", mains: three, down: true, err: "claim s3://bucket/registry/founding/network: Service Unavailable (503): "},
		{what: "the first main", name: "main-1", machine: "i-1", mains: three, want: true},
		{what: "the second", name: "main-2", machine: "i-2", mains: three, want: true},
		{what: "the first once more, after a reboot before etcd had data", name: "main-1", machine: "i-1", mains: three, want: true},
		{what: "a machine in the first's place", name: "main-1", machine: "i-11", mains: three},
		{what: "the third, late", name: "main-3", machine: "i-3", mains: three, want: true},
		{what: "a slot that is added later", name: "main-4", machine: "i-4", mains: five},
		{what: "a first machine that is told of more mains", name: "main-3", machine: "i-3", mains: five},
		{what: "a new network with the same range", name: "main-1", machine: "i-21", mains: five, network: "vpc-2", want: true},
		{what: "a machine in its place", name: "main-1", machine: "i-22", mains: five, network: "vpc-2"},
		{what: "nobody answers later", name: "main-1", machine: "i-1", mains: three, down: true, err: "claim s3://bucket/registry/founding/network: Service Unavailable (503): "},
	} {
		store.mu.Lock()
		store.down, store.network = step.down, cmp.Or(step.network, "vpc-1")
		store.mu.Unlock()
		got, err := c.Founds(t.Context(), step.name, step.machine, step.mains)
		if got != step.want || (err == nil) != (step.err == "") || err != nil && err.Error() != step.err {
			t.Errorf("%s: %v, %v, want %v", step.what, got, err, step.want)
		}
	}
}

func TestEquip(t *testing.T) {
	t.Parallel()
	config := controller.Config{Identity: api.Identity{Stack: "prod", Name: "main-1"}}
	if err := New("s3://machines/registry/10-10-0-0-16").Equip(&config); err != nil {
		t.Fatal(err)
	}
	for want, got := range map[string]string{
		"s3://machines/snapshots": config.Snapshots.(s3store.Snapshots).Folder,
		"s3://kept/prod":          config.Backups(api.BackupSpec{Folder: "s3://kept/prod"}).(s3store.Backups).Folder,
		"devctl-prod-worker":      config.Workers.(scalingGroup).name,
		"prod":                    config.Spares.(scalingGroups).stack,
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	err := New("s3://machines").Equip(&config)
	if want := `DEVCTL_REGISTRY is "s3://machines", which is not in a bucket`; err == nil || err.Error() != want {
		t.Errorf("error = %v, want %s", err, want)
	}
}
