package clouds

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"devctl/api/facts"
	"devctl/components"
	"devctl/components/digitalocean"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/orphans"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
	"devctl/test/size"
)

const typePool, workerTag = "digitalocean:index/dropletAutoscale:DropletAutoscale", "devctl-digitalocean-worker"

type workerDroplet struct {
	ID      int    `json:"id"`
	Member  int    `json:"droplet_id"` // the same
	Name    string `json:"name"`
	Network string `json:"vpc_uuid"`
	pool    string
}

// sea is a stack on DigitalOcean, whose API also has the droplets of workers.
type sea struct {
	*stack
	mu      sync.Mutex
	workers []workerDroplet
	made    int
}

func newSea(t *testing.T) (*sea, setting) {
	size.Long(t, "it runs the engine many times")
	s := &sea{stack: newStack(t, "digitalocean", nil, func(_ *testing.T, spec *stacks.Spec, images []string) components.Cloud {
		o := digitalOceanOptions(spec, images)
		o.Keep = func(string) bool { return true }
		return digitalocean.New(o)
	})}
	s.options.Refresh = true
	v := shipped(t, "digitalocean").edit(t, "count: 6", "count: 3\n      disk: 10GiB")
	s.up(v)
	return s, v
}

func (s *sea) add(d workerDroplet) workerDroplet {
	s.made++
	d.ID, d.Member = s.made, s.made
	s.workers = append(s.workers, d)
	return d
}

// serve answers requests about workers, and reports whether r is one.
func (s *sea) serve(w http.ResponseWriter, r *http.Request) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	pool := s.ids("DropletAutoscale")["worker"]
	outside := func(d workerDroplet) bool { return d.pool != pool }
	for pool != "" && len(slices.DeleteFunc(slices.Clone(s.workers), outside)) < 2 {
		s.add(workerDroplet{Name: workerTag + "-of-a-pool", Network: s.ids("Vpc")["network"], pool: pool})
	}
	named := func(d workerDroplet) bool { return r.URL.Path == fmt.Sprint("/v2/droplets/", d.ID) }
	answer := map[string]any{}
	switch {
	case r.URL.Query().Get("tag_name") == workerTag:
		answer["droplets"] = s.workers
	case strings.HasSuffix(r.URL.Path, "/members"):
		answer["droplets"] = slices.DeleteFunc(slices.Clone(s.workers), outside)
	case r.Method == http.MethodPost:
		var d workerDroplet
		_ = json.NewDecoder(r.Body).Decode(&d)
		answer["droplet"] = s.add(d)
	case r.Method == http.MethodDelete && slices.ContainsFunc(s.workers, named):
		s.workers = slices.DeleteFunc(s.workers, named)
	case strings.HasSuffix(r.URL.Path, "/dangerous"):
		s.workers = slices.DeleteFunc(s.workers, func(d workerDroplet) bool { return !outside(d) })
		return false
	default:
		return false
	}
	_ = json.NewEncoder(w).Encode(answer)
	return true
}

func (s *sea) left(v setting) orphans.Finder {
	left := s.leftovers(v)
	opened, _ := left.Account(s.t.Context(), left.Spec, "")
	extended := opened.(dodriver.Account)
	rest, _ := url.Parse(extended.API.API)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.serve(w, r) {
			httputil.NewSingleHostReverseProxy(rest).ServeHTTP(w, r)
		}
	}))
	s.t.Cleanup(server.Close)
	extended.API.API = server.URL
	left.Account = func(context.Context, *stacks.Spec, string) (driver.Account, error) { return extended, nil }
	return left
}

func (s *sea) must(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// up updates the resources as devctl does.
func (s *sea) up(v setting) {
	s.t.Helper()
	var planned []engine.Event
	s.must(s.open(v).Preview(s.t.Context(), func(e engine.Event) { planned = append(planned, e) }))
	s.must(nil, s.left(v).Prepare(s.t.Context(), planned))
	s.must(s.open(v).Up(s.t.Context(), nil))
}

// has checks the workers' IDs, and whether they are old.
func (s *sea) has(v setting, want string) driver.Workers {
	s.t.Helper()
	workers, err := s.left(v).Workers(s.t.Context())
	s.must(nil, err)
	if got, err := workers.List(s.t.Context()); err != nil || fmt.Sprint(got) != want {
		s.t.Fatalf("the workers are %v, want %s: %v", got, want, err)
	}
	return workers
}

// destroysAtOnce destroys the stack as devctl does, in one run and without a refresh.
func (s *sea) destroysAtOnce(v setting) {
	s.t.Helper()
	s.options.Refresh = false
	s.world.Fail("delete", typePool, 1, "unexpected state 'deleting'")
	x := provision.Destroy{Stack: s.options.Stack, Forget: func(string) error { return nil }, Say: s.t.Logf}
	s.must(x.Run(s.t.Context(), s.open(v), s.left(v), func(ctx context.Context, op stackstate.Operation, _, _ string) (engine.Summary, error) {
		s.mu.Lock()
		if len(s.workers) > 0 {
			s.t.Errorf("%v still use the network", s.workers)
		}
		s.mu.Unlock()
		return op(ctx, func(engine.Event) {})
	}))
	if left := s.counts(); len(left) > 0 {
		s.t.Errorf("destroy left %v", left)
	}
}

func TestWorkersOutliveTheirPool(t *testing.T) {
	t.Parallel()
	s, v := newSea(t)
	s.has(v, "[{1 false} {2 false}]")
	v = v.edit(t, release, nextRelease)
	s.up(v)
	s.has(v, "[{1 true} {2 true} {3 false} {4 false}]")
	s.destroysAtOnce(v)
}

func TestManagedDroplets(t *testing.T) {
	t.Parallel()
	s, v := newSea(t)
	ctx := t.Context()
	v = v.edit(t, "  devctl:digitalocean:\n", "  devctl:digitalocean:\n    manageDroplets: true\n")
	s.up(v)
	workers := s.has(v, "[{1 true} {2 true}]")
	s.must(nil, workers.Grow(ctx, 3))
	s.must(nil, workers.End(ctx, "1"))
	s.has(v, "[{2 true} {3 false}]")
	s.checkTemplates()

	// The state learns about one loss, and about no successor.
	s.world.Lose(typeDroplet, "main-2")
	s.must(s.open(v).Refresh(ctx, nil))
	unaware, err := s.open(v).Export(ctx)
	s.must(nil, err)
	s.world.Lose(typeDroplet, "data-2")
	s.must(s.open(v).Up(ctx, nil))
	s.must(nil, s.open(v).Import(ctx, unaware, false))
	s.must(s.left(v).AdoptSuccessors(ctx))
	s.does("up after the controllers have replaced droplets", up, v)

	s.must(nil, s.open(v).Import(ctx, unaware, false))
	s.destroysAtOnce(v)
}

// checkTemplates checks that the controllers would create the same droplets as the engine, and that no pool shows user data.
func (s *sea) checkTemplates() {
	s.t.Helper()
	var templates facts.DropletTemplates
	for _, thing := range s.world.Things() {
		if content := thing.Inputs.Get("content"); thing.Name == facts.FleetObject && thing.Inputs.Get("acl").AsString() == "private" {
			s.must(nil, json.Unmarshal([]byte(content.AsString()), &templates))
		}
	}
	for _, thing := range s.world.Things() {
		t := templates[thing.Name]
		for name, got := range map[string]string{"name": t.Name, "size": t.Size, "image": t.Image, "vpcUuid": t.Network, "userData": t.UserData} {
			if thing.Type == typeDroplet && got != thing.Inputs.Get(name).AsString() {
				s.t.Errorf("the template of %s has the %s %q", thing.Name, name, got)
			}
		}
	}
	if got := templates["data-2"].Volumes; !slices.Equal(got, []string{s.ids("Volume")["disk-data-2"]}) || s.counts()["DropletAutoscale"] > 0 {
		s.t.Errorf("data-2 gets the volumes %v, and the account has %v", got, s.counts())
	}
}
