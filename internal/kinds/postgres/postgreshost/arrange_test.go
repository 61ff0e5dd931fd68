package postgreshost

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/lists"
)

// stack returns a local stack with a worker in each of the zones, and a service for each of the lines.
func stack(zones string, lines ...string) api.Target {
	d := api.Target{Images: api.ServiceImages{Others: "localhost/devctl/postgres:1"}}
	for n, zone := range zones {
		d.Nodes = append(d.Nodes, api.Identity{Name: fmt.Sprint("worker-", n+1), Role: api.RoleWorker, Zone: string(zone)})
	}
	for n, line := range lines {
		d.Services = append(d.Services, api.Service{Name: fmt.Sprint("app", n), Postgres: line})
	}
	return d
}

// withShop adds a server that has data. Copy 1 is on worker-1, and so on. Fewer than 0 replicas means that they follow the nodes.
func withShop(d api.Target, replicas int, states ...string) api.Target {
	s := New("shop")
	s.Port, s.Founder, s.Replicas, s.Grows = api.FirstPostgresPort, 0, replicas, replicas < 0
	for n, state := range states {
		s.Copies = append(s.Copies, api.PostgresCopy{Number: n + 1, Node: fmt.Sprint("worker-", n+1), Zone: "abc"[n : n+1], State: state})
	}
	d.Postgres = append(d.Postgres, s)
	return d
}

func changed(d api.Target, change func(*api.Target)) api.Target {
	change(&d)
	return d
}

const primary, replica, down = api.CopyPrimary, api.CopyReplica, api.CopyDown

func TestArrange(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		d    api.Target
		want string // each server with its port, its databases, and its copies as NUMBER@WORKER
	}{
		"other zones first":      {stack("aabbc", "shop"), "shop:32000 shop 1@1 2@3 3@5"},
		"one zone":               {stack("aaaa", "shop"), "shop:32000 shop 1@1 2@2 3@3"},
		"one worker":             {stack("a", "shop", "shop", "shop/b", "wiki/c"), "shop:32000 shop b 1@1; wiki:32001 wiki c 1@1"},
		"the emptiest node":      {stack("aabc", "shop", "wiki"), "shop:32000 shop 1@1 2@3 3@4; wiki:32001 wiki 1@2 2@3 3@4"},
		"an invalid name":        {stack("a", "a'b"), ""},
		"without its line":       {withShop(stack("ab"), -1, primary, replica), "shop:32000 shop 1@1 2@2"},
		"more nodes":             {withShop(stack("abc"), -1, primary), "shop:32000 shop 1@1 2@2 3@3"},
		"chosen replicas":        {withShop(stack("abc"), 0, primary), "shop:32000 shop 1@1"},
		"the primary stays":      {withShop(stack("abc"), 0, replica, replica, primary), "shop:32000 shop 3@3"},
		"a broken member goes":   {withShop(stack("abc"), 1, down, primary, replica), "shop:32000 shop 2@2 3@3"},
		"none goes without lead": {withShop(stack("abc"), 0, down, replica, replica), "shop:32000 shop 1@1 2@2 3@3"},
		"a silent node keeps its member": {
			changed(withShop(stack("abca"), 2, down, primary, replica), func(d *api.Target) { d.Silent = []string{"worker-1"} }), "shop:32000 shop 1@1 2@2 3@3"},
		"a node leaves, and its volume still exists": {changed(withShop(stack("abca"), 2, replica, primary, replica), func(d *api.Target) {
			d.Nodes, d.Volumes = d.Nodes[1:], map[string]string{d.Postgres[0].Volume(1): "worker-1"}
		}), "shop:32000 shop 2@2 3@3 4@4"},
	} {
		before := fmt.Sprint(c.d.Postgres)
		var all []string
		for _, s := range Arrange(c.d) {
			text := fmt.Sprint(s.Name, ":", s.Port)
			for _, db := range s.Databases {
				text += " " + db.Name
			}
			for _, one := range s.Copies {
				text += fmt.Sprint(" ", one.Number, "@", strings.TrimPrefix(one.Node, "worker-"))
			}
			all = append(all, text)
		}
		if got := strings.Join(all, "; "); got != c.want || fmt.Sprint(c.d.Postgres) != before {
			t.Errorf("%s: got %q, want %q; the input is now %v", name, got, c.want, c.d.Postgres)
		}
	}
}

func TestObstacles(t *testing.T) {
	t.Parallel()
	noImage := func(d *api.Target) { d.Images = api.ServiceImages{} }
	for name, c := range map[string]struct {
		d    api.Target
		want string
	}{
		"a new server":         {stack("a", "shop"), ""},
		"quotes":               {stack("a", `a"b`), "is not a name"},
		"no image yet":         {changed(stack("a", "shop"), noImage), "must run `devctl up`"},
		"no disks":             {stack("", "shop"), "no disks"},
		"too many":             {stack("a", strings.Split("abcdefghijk", "")...), "app10 cannot get its database: a stack has at most 10"},
		"the line is removed":  {withShop(stack("a"), 0, primary), ""},
		"the image would go":   {changed(withShop(stack("a"), 0, primary), noImage), "add `devctl:postgres: {}`"},
		"another version":      {changed(withShop(stack("a"), 0, primary), func(d *api.Target) { d.Postgres[0].Version-- }), "has data of version 16"},
		"fewer nodes":          {withShop(stack("ab"), -1, replica, replica, primary), ""},
		"too few nodes":        {withShop(stack("ab"), 2, primary, replica, replica), "--replicas 1"},
		"the data would leave": {withShop(stack("a"), -1, down, primary), "no member that is in sync"},
		"a service has its port": {changed(stack("a", ""), func(d *api.Target) {
			d.Services[0].Ports = []api.ServicePort{{Target: 80, Published: 32010}}
		}), "publishes port 32010"},
		"a service replicates it": {changed(withShop(stack("a", ""), 0, primary), func(d *api.Target) {
			d.Services[0].Folders = []api.Volume{{Name: d.Postgres[0].Volume(1)}}
		}), "service app0 would mount"},
		"a service mounts it": {changed(withShop(stack("a", ""), 0, primary), func(d *api.Target) {
			d.Services[0].Volumes = []api.Volume{{Name: d.Postgres[0].Volume(1)}}
		}), "service app0 would mount"},
	} {
		if got := strings.Join(obstacles(c.d, nil), "; "); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestRights(t *testing.T) {
	t.Parallel()
	d := withShop(stack("a", "shop"), 0, primary)
	var host []api.Assignment
	for _, u := range Units(d, nil) {
		host = append(host, u.Assignment)
	}
	client := []api.Assignment{{Instance: &api.Instance{}, Files: []api.File{{Content: Connect(d)[0].Environment[URLVariable]}}}}
	for want, assigned := range map[string][]api.Assignment{
		"":                           nil,
		"secrets/postgres-new-shop;": client,
		"patroni/new/new/ and write;secrets/app-_endpoint;secrets/patroni-certificate-worker-1;secrets/postgres-new-_patroni;secrets/postgres-new-_replicator;secrets/postgres-new-postgres;": host,
	} {
		var keys []string
		for _, r := range rights(api.RoleData, assigned) {
			keys = append(keys, strings.TrimPrefix(r.Key, api.KeyRoot)+map[bool]string{true: " and write"}[r.Write]+";")
		}
		if got := strings.Join(lists.Union(keys), ""); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
