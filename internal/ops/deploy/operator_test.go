package deploy_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/dockerfile"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/opstest"
	"devctl/internal/ops/rollout"
	"devctl/internal/ops/serviceimages"
	"devctl/stacks"
)

// deployers are controllers that take services from an operator.
type deployers struct {
	opstest.Controllers
	got []api.ServicesRequest
}

func (c *deployers) Services(context.Context) (api.Assigned, error) { return c.Assigned, nil }

func (c *deployers) Hash(_ context.Context, text string) (string, error) {
	return api.ServiceHash([]byte("key"), text), nil
}

func (c *deployers) DeployServices(_ context.Context, req api.ServicesRequest) (api.DeployResponse, error) {
	c.got = append(c.got, req)
	return api.DeployResponse{Revision: "new", Changed: true}, c.Refuse
}

// store has one image, and counts how often the nodes got images.
type store struct {
	serviceimages.Store // nil: a test that needs more methods fails
	provided            int
	building            func()
	kept                []string
}

func (*store) LeaseImages(context.Context, []string) error { return nil }

func (*store) Builder(context.Context) (dockerfile.Builder, error) { return dockerfile.Builder{}, nil }

func (*store) Close() error { return nil }

func (*store) ImageID(context.Context, string) (string, error) { return "sha256:0123456789abcdef", nil }

// ImageCheck finds no check.
func (*store) ImageCheck(context.Context, string) (*api.HealthCheck, error) { return nil, nil }

func (*store) ImageProcess(context.Context, string) (images.Process, error) {
	return images.Process{}, nil
}

func (*store) StoredImage(context.Context, string) (images.Stored, error) {
	return images.Stored{ID: "sha256:0123456789abcdef"}, nil
}

func (*store) ImagePorts(context.Context, string) ([]int, error) { return nil, nil }

func (*store) ImageVolumes(context.Context, string) ([]string, error) { return nil, nil }

func (s *store) ProvideServices(_ context.Context, _ string, _ *images.Set, _ []images.Service, used func() ([]string, error), _ func(string)) (err error) {
	s.provided++
	s.building()
	s.kept, err = used()
	return err
}

// TestRunServices deploys services for an operator. What the controllers would refuse is refused before any image is sent.
func TestRunServices(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "team.yaml")
	spec, err := stacks.Parse("Pulumi.local.yaml", []byte(opstest.SpecText+"  devctl:services: ["+file+"]\n"), "local")
	if err != nil {
		t.Fatal(err)
	}
	c := &deployers{}
	s := &store{building: func() { c.Assigned.Worked = []api.Service{{Image: "of another user"}} }}
	c.Statuses = []api.Status{{Stack: "local", Deployed: "new", Settled: true, Healthy: true}}
	c.Assigned = api.Assigned{Deployed: "old", Deployment: &api.Deployment{}}
	stack, _ := opstest.StackOf(&c.Controllers)
	stack.API = c
	deploy := func(compose string) error {
		if err := os.WriteFile(file, []byte(compose), 0o600); err != nil {
			t.Fatal(err)
		}
		work := deploy.Deploy{
			Spec:    spec,
			Outputs: &stacks.Outputs{},
			Review:  func(context.Context, deploy.Redeployment) error { return nil },
			Rollout: rollout.Rollout{
				Stack: stack, Timeout: time.Minute, Event: func(api.Event) {}, Status: func(api.Status) {}, Started: func() {},
			},
			Services: deploy.Services{Environ: func() []string { return nil }, Images: func(string) (serviceimages.Store, error) { return s, nil }},
		}
		_, _, err := work.RunServices(t.Context())
		return err
	}

	if err := deploy("services: {web: {image: web, cap_add: [SYS_ADMIN]}}"); err == nil || s.provided > 0 || !strings.Contains(err.Error(), "SYS_ADMIN") {
		t.Errorf("images were sent %d times, and the error is %v", s.provided, err)
	}
	if err := deploy("services: {web: {image: web, environment: {A: b}}}"); err != nil || s.provided != 1 {
		t.Errorf("images were sent %d times, and the error is %v", s.provided, err)
	}
	if !slices.Contains(s.kept, "of another user") {
		t.Errorf("an image that was deployed during the build is not among %q", s.kept)
	}
	if len(c.got) != 1 || c.got[0].Base != "old" || c.got[0].Services[0].Image != "localhost/devctl-services/web:0123456789ab" {
		t.Errorf("the controllers got %+v", c.got)
	}
	c.Statuses = []api.Status{{Stack: "local", Deployed: "new"}, {Stack: "local", Deployed: "newer"}}
	if err := deploy("services: {web: {image: web}}"); err == nil || !strings.Contains(err.Error(), "somebody has deployed another version") {
		t.Errorf("the error of a replaced deployment is %v", err)
	}
	c.Refuse = errors.New("there is another deployment")
	if err := deploy("services: {web: {image: web}}"); err == nil || !strings.Contains(err.Error(), c.Refuse.Error()) {
		t.Errorf("the error is %v", err)
	}
}
