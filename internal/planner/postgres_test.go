package planner

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/pki"
)

// withShop gives the service web a database, whose primary is the first copy.
func withShop(d api.Target) api.Target {
	d.Images.Others, d.Services = "localhost/devctl/postgres:1", []api.Service{web(1)}
	d.Services[0].Postgres = "shop"
	d.Postgres = postgreshost.Arrange(d)
	s := &d.Postgres[0]
	s.Founder, s.Databases[0].Archive, s.Copies[0].State = 0, s.Archive, api.CopyPrimary
	return d
}

// rounds returns which instances change in each round, until nothing does. It also returns the last assignments.
func rounds(d api.Target, current []api.Assignment, lagging ...string) (out []string, _ []api.Assignment) {
	for {
		now := healthy(current)
		now.Lagging = lagging
		for _, n := range d.Nodes {
			now.Live[n.Name] = true
		}
		due := Next(Assignments(d, current), current, now)
		if len(due) == 0 {
			return out, current
		}
		current = apply(current, due)
		if some := short(slices.DeleteFunc(due, func(op Operation) bool { return op.Assignment.Instance == nil })); len(some) > 0 {
			out = append(out, strings.NewReplacer("app-", "", "shop_postgres-", "", "worker-", "@").Replace(strings.Join(some, ", ")))
		}
	}
}

func TestPostgresChanges(t *testing.T) {
	t.Parallel()
	_, current := rounds(withShop(running(3)), nil)
	minor := func(d *api.Target) { d.Images.Others = "localhost/devctl/postgres:2" }
	for name, c := range map[string]struct {
		change  func(*api.Target)
		lagging []string
		want    []string
	}{
		"a failover": {change: func(d *api.Target) {
			d.Postgres[0].Copies[0].State, d.Postgres[0].Copies[1].State = api.CopyDown, api.CopyPrimary
		}},
		"a minor version":     {change: minor, want: []string{"put 2 @2", "put 3 @3", "put 1 @1"}},
		"while a member lags": {change: minor, lagging: []string{"shop_postgres"}},
		"the line is removed": {change: func(d *api.Target) { d.Services[0].Postgres = "" }, want: []string{"put web-1 @1"}},
		"a missing database":  {change: func(d *api.Target) { d.Services[0].Postgres = "shop/reports" }},
		"a restore": {change: func(d *api.Target) { d.Postgres[0].Archive = "later" }, lagging: []string{"shop_postgres"},
			want: []string{"delete 1 @1, delete 2 @2, delete 3 @3", "put 2 @2, put 3 @3, put 1 @1"}},
		"fewer replicas": {change: func(d *api.Target) {
			d.Postgres[0].Copies, d.Volumes = d.Postgres[0].Copies[:2], map[string]string{d.Postgres[0].Volume(3): "worker-3"}
		}, want: []string{"delete 3 @3", "put new-3_run-discard @3"}},
	} {
		got, _ := rounds(with(withShop(running(3)), c.change), current, c.lagging...)
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestPostgresOnACloud(t *testing.T) {
	t.Parallel()
	d := deployment(2, 3, 0, 0)
	fromBucket(&d)
	d.Endpoint.Platform, d.Disks = facts.AWS, map[string]api.Disk{"data-1": {ID: "vol-1"}, "data-2": {ID: "vol-2"}, "data-3": {ID: "vol-3"}}
	_, all := rounds(withShop(d), nil)
	find := func(node, unit string) api.Assignment {
		at := slices.IndexFunc(all, func(a api.Assignment) bool { return a.Node == node && a.Unit == unit })
		if at < 0 {
			t.Fatalf("%s has no %s", node, unit)
		}
		return all[at]
	}
	var chain []string
	for a := find("data-2", "app-shop_postgres-2.service"); len(chain) < 3; chain = append(chain, a.Unit) {
		a = find("data-2", a.Needs)
	}
	if want := []string{"devctl-image-postgres.service", "postgres-bridge.service", "devctl-disk-vol-2.service"}; !slices.Equal(chain, want) {
		t.Errorf("the copy waits for %v, want %v", chain, want)
	}
	dir := t.TempDir()
	ca, err := pki.NewAuthority("test", time.Now())
	if err := errors.Join(err, ca.Store(dir, "authorities")); err != nil {
		t.Fatal(err)
	}
	for node, bind := range map[string]string{"worker-1": "bind :32000\n", "data-1": "bind 198.18.0.10:32000\n"} {
		proxy := find(node, "database-proxy.service")
		checkHAProxy(t, dir, proxy)
		config := proxy.Files[0].Content
		if !strings.Contains(config, bind) || strings.Count(config, ":32010 check port 32020") != 3 {
			t.Errorf("%s does not lead to the copies:\n%s", node, config)
		}
	}
}
