package planner

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/units"
)

func service(name string, instances int, published ...int) api.Service {
	s := api.Service{Name: name, Instances: instances, Image: name + ":1", StopGrace: 10}
	for _, port := range published {
		s.Ports = append(s.Ports, api.ServicePort{Published: port, Target: 8000 + port})
	}
	return s
}

func web(instances int, published ...int) api.Service { return service("web", instances, published...) }

func after(s api.Service, others ...string) api.Service {
	for _, name := range others {
		s.DependsOn = append(s.DependsOn, api.Dependency{Service: name, Healthy: true})
	}
	return s
}

func withVolume(s api.Service, names ...string) api.Service {
	for _, name := range names {
		s.Volumes = append(s.Volumes, api.Volume{Name: name, Target: "/" + name})
	}
	return s
}

func everywhere(s api.Service) api.Service {
	s.Global = true
	return s
}

// fromBucket lets nodes download images.
func fromBucket(d *api.Target) { d.Images.Source = "s3://bucket/images" }

// oneZone puts all nodes into one zone, except the given one.
func oneZone(except string) func(*api.Target) {
	return func(d *api.Target) {
		for i := range d.Nodes {
			if d.Nodes[i].Zone = "a"; d.Nodes[i].Name == except {
				d.Nodes[i].Zone = "b"
			}
		}
	}
}

// running returns a deployment of workers and services, without Redis.
func running(workers int, services ...api.Service) api.Target {
	return with(deployment(workers, 0, 0, 0), func(d *api.Target) { d.Services = services })
}

// requested returns a deployment of two workers with a Redis server. The second one has its data.
func requested(s api.RedisServer) api.Target {
	return with(running(2), func(d *api.Target) {
		s.Group = s.Name
		d.Servers = []api.RedisServer{s}
		if s.Deleted {
			d.Volumes = map[string]string{s.Service(): "worker-2"}
		}
	})
}

// apps returns the operations on services from Compose files and on their proxy.
func apps(ops []Operation) []Operation {
	var out []Operation
	for _, op := range ops {
		if s := kinds.ServiceOf(op.Assignment); s != api.ServiceBalancer && s != api.ServiceRedis {
			out = append(out, op)
		}
	}
	return out
}

func TestServices(t *testing.T) {
	t.Parallel()
	newImage := web(2)
	newImage.Image = "web:2"
	newVariable := web(2)
	newVariable.Environment = map[string]string{"COLOUR": "green"}
	cases := map[string]struct {
		from, to api.Target
		want     []string
	}{
		"instances are spread": {running(3, service("api", 0)), running(3, web(4), service("jobs", 1)), []string{
			"put services-proxy.service on worker-1: /etc/devctl/services/services-proxy.service/hosts, /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-2: /etc/devctl/services/services-proxy.service/hosts, /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-3: /etc/devctl/services/services-proxy.service/hosts, /etc/devctl/services/services-proxy.service/network.json changed",
			"put app-web-1.service on worker-1: instance 1 of 4",
			"put app-web-2.service on worker-2: instance 2 of 4",
			"put app-web-3.service on worker-3: instance 3 of 4",
			"put app-web-4.service on worker-1: instance 4 of 4",
			"put app-jobs-1.service on worker-2: instance 1 of 1",
		}},
		"one on each worker": {with(running(4, web(0)), oneZone("worker-2")), with(running(4, everywhere(web(4))), oneZone("worker-2")), []string{
			"put services-proxy.service on worker-1: /etc/devctl/services/services-proxy.service/hosts, /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-2: /etc/devctl/services/services-proxy.service/hosts, /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-3: /etc/devctl/services/services-proxy.service/hosts, /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-4: /etc/devctl/services/services-proxy.service/hosts, /etc/devctl/services/services-proxy.service/network.json changed",
			"put app-web-1.service on worker-1: instance 1 of 4",
			"put app-web-2.service on worker-2: instance 2 of 4",
			"put app-web-3.service on worker-3: instance 3 of 4",
			"put app-web-4.service on worker-4: instance 4 of 4",
		}},
		"the first service": {running(2), running(2, web(1, 80)), []string{
			"put services-proxy.service on worker-1: leads to the stack's own services",
			"put services-proxy.service on worker-2: leads to the stack's own services",
			"put app-web-1.service on worker-1: instance 1 of 1",
		}},
		"a Redis server with replicas": {running(2), requested(api.RedisServer{Name: "cache", Port: 30000, Replicas: 2}), []string{
			"put sentinel.service on worker-1: replaces failed primaries of Redis servers",
			"put sentinel.service on worker-2: replaces failed primaries of Redis servers",
			"put sentinel.service on main-3: replaces failed primaries of Redis servers",
			"put database-proxy.service on worker-1: leads to the databases",
			"put services-proxy.service on worker-1: leads to the stack's own services",
			"put database-proxy.service on worker-2: leads to the databases",
			"put services-proxy.service on worker-2: leads to the stack's own services",
			"put app-cache_redis-1.service on worker-1: member 1 of 3",
			"put app-cache_redis-2.service on worker-2: member 2 of 3",
			"put app-cache_redis-3.service on worker-1: member 3 of 3",
		}},
		"its last copy is the primary": {requested(api.RedisServer{Name: "cache", Port: 30000, Replicas: 2, Primary: 3}), requested(api.RedisServer{Name: "cache", Port: 30000, Primary: 3}), nil},
		"it needs no replicas": {requested(api.RedisServer{Name: "cache", Port: 30000, Replicas: 2, Primary: 1}), requested(api.RedisServer{Name: "cache", Port: 30000, Primary: 1}), []string{
			"put database-proxy.service on worker-1: /etc/devctl/services/database-proxy.service/routes.json changed",
			"put services-proxy.service on worker-1: /etc/devctl/services/services-proxy.service/sentinels.json changed",
			"put database-proxy.service on worker-2: /etc/devctl/services/database-proxy.service/routes.json changed",
			"put services-proxy.service on worker-2: /etc/devctl/services/services-proxy.service/sentinels.json changed",
			"put app-cache_redis-1.service on worker-1: its unit file, /etc/devctl/services/app-cache_redis-1.service/file-1 changed",
			"delete sentinel.service on main-3: the deployment no longer places it there",
			"delete app-cache_redis-3.service on worker-1: the deployment no longer places it there",
			"delete sentinel.service on worker-1: the deployment no longer places it there",
			"delete app-cache_redis-2.service on worker-2: the deployment no longer places it there",
			"delete sentinel.service on worker-2: the deployment no longer places it there",
		}},
		"another image": {running(2, web(2)), running(2, newImage), []string{
			"put app-web-1.service on worker-1: its unit file changed",
			"put app-web-2.service on worker-2: its unit file changed",
		}},
		"another variable": {running(2, web(2)), running(2, newVariable), []string{
			"put app-web-1.service on worker-1: /etc/devctl/services/app-web-1.service/environment changed",
			"put app-web-2.service on worker-2: /etc/devctl/services/app-web-2.service/environment changed",
		}},
		"the last service": {running(2, web(1, 80)), running(2), []string{
			"delete app-web-1.service on worker-1: the deployment no longer places it there",
			"delete services-proxy.service on worker-1: the deployment no longer places it there",
			"delete services-proxy.service on worker-2: the deployment no longer places it there",
		}},
		"a service follows its volume": {running(3, web(0)), with(running(3, web(0), withVolume(service("db", 1), "data")), func(d *api.Target) {
			d.Volumes = map[string]string{"data": "worker-3"}
		}), []string{
			"put services-proxy.service on worker-1: /etc/devctl/services/services-proxy.service/hosts, /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-2: /etc/devctl/services/services-proxy.service/hosts, /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-3: /etc/devctl/services/services-proxy.service/hosts, /etc/devctl/services/services-proxy.service/network.json changed",
			"put app-db-1.service on worker-3: instance 1 of 1",
		}},
		"a Redis server": {running(2), requested(api.RedisServer{Name: "cache", Port: 30000}), []string{
			"put database-proxy.service on worker-1: leads to the databases",
			"put services-proxy.service on worker-1: leads to the stack's own services",
			"put database-proxy.service on worker-2: leads to the databases",
			"put services-proxy.service on worker-2: leads to the stack's own services",
			"put app-cache_redis-1.service on worker-1: member 1 of 1",
		}},
		"a deleted Redis server runs": {requested(api.RedisServer{Name: "cache"}), requested(api.RedisServer{Name: "cache", Deleted: true}), []string{
			"delete app-cache_redis-1.service on worker-1: the deployment no longer places it there",
			"delete database-proxy.service on worker-1: the deployment no longer places it there",
			"delete services-proxy.service on worker-1: the deployment no longer places it there",
			"delete database-proxy.service on worker-2: the deployment no longer places it there",
			"delete services-proxy.service on worker-2: the deployment no longer places it there",
		}},
		"a deleted Redis server has ended": {running(2), requested(api.RedisServer{Name: "cache", Deleted: true}), []string{
			"put app-cache_redis_run-discard.service on worker-2: somebody has deleted cache",
		}},
		"a worker more takes one instance that shares its worker": {running(2, web(4)), running(3, web(4)), []string{
			"put services-proxy.service on worker-1: /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-2: /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-3: leads to the stack's own services",
			"put app-web-3.service on worker-3: instance 3 of 4",
			"delete app-web-3.service on worker-1: the deployment no longer places it there",
		}},
		"a worker more moves no other instance": {running(2, web(2)), running(3, web(2)), []string{
			"put services-proxy.service on worker-1: /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-2: /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-3: leads to the stack's own services",
		}},
		"a worker less": {running(3, web(3)), with(running(3, web(3)), without("worker-3")), []string{
			"put services-proxy.service on worker-1: /etc/devctl/services/services-proxy.service/network.json changed",
			"put services-proxy.service on worker-2: /etc/devctl/services/services-proxy.service/network.json changed",
			"put app-web-3.service on worker-1: instance 3 of 3",
			"delete app-web-3.service on worker-3: the node is no longer part of the stack",
			"delete services-proxy.service on worker-3: the node is no longer part of the stack",
		}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			current := apply(nil, Assignments(tc.from, nil))
			if diff := cmp.Diff(tc.want, lines(apps(Assignments(tc.to, current)))); diff != "" {
				t.Errorf("operations (-want +got):\n%s", diff)
			}
		})
	}
}

// TestPortsStay checks that a service keeps its ports on the nodes when others come and go, and that no port is used
// twice.
func TestPortsStay(t *testing.T) {
	t.Parallel()
	current := apply(nil, Assignments(running(2, service("api", 2, 81), web(2, 80)), nil))
	before := ports(current)
	current = apply(current, Assignments(running(2, web(2, 80)), current))
	current = apply(current, Assignments(running(2, service("shop", 3, 82, 83), web(2, 80)), current))
	after := ports(current)
	used := map[int]string{}
	for unit, all := range after {
		if strings.HasPrefix(unit, "app-web") && !cmp.Equal(before[unit], all) {
			t.Errorf("%s had the ports %v and has %v", unit, before[unit], all)
		}
		for _, port := range all {
			if used[port] != "" {
				t.Errorf("%s and %s both use port %d", unit, used[port], port)
			}
			used[port] = unit
		}
	}
	if len(used) != 8 {
		t.Errorf("%d ports are in use, want 8: %v", len(used), after)
	}
}

// TestReadyPorts gives a service a check. The proxies only use the ready ports of an instance that has them, and these never change.
func TestReadyPorts(t *testing.T) {
	t.Parallel()
	checked := web(2, 80)
	checked.Health = &api.HealthCheck{Command: []string{"/check"}}
	d := running(2, service("api", 1, 81), checked)
	current := apply(nil, Assignments(running(2, web(2, 80)), nil))
	var steps []string
	for len(Assignments(d, current)) > 0 && len(steps) < 10 {
		current = apply(current, Next(Assignments(d, current), current, healthy(current)))
		proxy := current[slices.IndexFunc(current, func(a api.Assignment) bool { return a.Service == api.ServiceProxy })]
		step := ""
		for _, server := range regexp.MustCompile(`:(\d+) check `).FindAllStringSubmatch(proxy.Files[0].Content, -1) {
			step += " " + server[1]
		}
		steps = append(steps, step[1:])
	}
	want := []string{"20000 20001", "29999 20001", "29999 29998"}
	if got := slices.Compact(steps); !slices.Equal(got, want) {
		t.Errorf("the proxies check the ports %q, want %q", got, want)
	}
	checked.Instances++
	got := map[string][]int{}
	for _, op := range Assignments(running(2, service("api", 1, 81), checked), current) {
		if a := op.Assignment; a.Instance != nil {
			got[a.Unit] = slices.Collect(maps.Values(a.Instance.ReadyPorts))
		}
	}
	if diff := cmp.Diff(map[string][]int{"app-web-3.service": {29997}}, got); diff != "" {
		t.Errorf("changed instances and their ready ports, with a third one (-want +got):\n%s", diff)
	}
}

func ports(assignments []api.Assignment) map[string]map[int]int {
	out := map[string]map[int]int{}
	for _, a := range assignments {
		if a.Instance != nil {
			out[a.Unit] = a.Instance.Ports
		}
	}
	return out
}

func TestNextServices(t *testing.T) {
	t.Parallel()
	changed := func(services ...api.Service) []api.Service {
		for i := range services {
			services[i].Image += "-new"
		}
		return services
	}
	both := running(2, service("api", 2), web(2))
	successorFirst := func(image string) api.Service {
		s := web(1)
		s.Image, s.StartFirst = image, true
		return s
	}
	twice := successorFirst("web:1")
	twice.Instances = 2
	migration := running(2, changed(service("db", 2))[0], after(service("migrate", 0), "db"))
	migration.Services[1].Trigger, migration.Runs = &api.Trigger{Attempts: 1}, []api.Run{{Service: "migrate", Number: 1, Node: "worker-1"}}
	tick := func(run int64) api.Target {
		d := running(2, service("tick", 0))
		d.Services[0].Trigger, d.Runs = &api.Trigger{Attempts: 1}, []api.Run{{Service: "tick", Number: run, Node: "worker-1"}}
		return d
	}
	cases := map[string]nextCase{
		"a run that has ended goes when the next one starts": {tick(1), tick(2), nil, []string{"put app-tick_run-2 worker-1", "delete app-tick_run-1 worker-1"}},
		"the proxies come first":                             {running(2), both, nil, []string{"put services-proxy worker-1", "put services-proxy worker-2"}},
		"everything new starts at once, while the proxies change": {running(2, web(2)), both, nil, []string{
			"put services-proxy worker-1", "put services-proxy worker-2", "put app-api-1 worker-1", "put app-api-2 worker-2",
		}},
		"also while the proxies load an earlier change": {running(2, web(2)), both, func(o *Observed) {
			set(*o, "worker-1", "services-proxy.service", "reloading", "")
			set(*o, "worker-2", "services-proxy.service", "reloading", "")
		}, []string{
			"put services-proxy worker-1", "put services-proxy worker-2", "put app-api-1 worker-1", "put app-api-2 worker-2",
		}},
		"an instance waits for its image": {with(running(2, web(1)), fromBucket), with(running(2, changed(web(1))...), fromBucket), nil, []string{
			"put devctl-image-web-1-new worker-1",
		}},
		"a successor waits for its image": {with(running(2, successorFirst("web:1")), fromBucket), with(running(2, successorFirst("web:2")), fromBucket), nil, []string{
			"put services-proxy worker-1", "put services-proxy worker-2", "put devctl-image-web-2 worker-1",
		}},
		"a service waits for another one": {running(2, web(0)), running(2, service("db", 1), after(web(1), "db")), nil, []string{
			"put services-proxy worker-1", "put services-proxy worker-2", "put app-db-1 worker-1",
		}},
		"a service that runs does not wait": {running(2, service("db", 1), web(2)), running(2, service("db", 1), after(changed(web(2))[0], "db")), func(o *Observed) {
			set(*o, "worker-1", "app-db-1.service", "failed", "")
		}, []string{"put app-web-1 worker-2"}},
		"each service changes one instance at a time": {both, running(2, changed(service("api", 2), web(2))...), nil, []string{
			"put app-api-1 worker-1", "put app-web-1 worker-1",
		}},
		"a broken service holds back only itself": {both, running(2, changed(service("api", 2), web(2))...), func(o *Observed) {
			set(*o, "worker-2", "app-api-2.service", "activating", "")
		}, []string{"put app-api-2 worker-2", "put app-web-1 worker-1"}},
		"a broken load balancer holds back no service": {both, running(2, changed(service("api", 2), web(2))...), func(o *Observed) {
			set(*o, "worker-1", "haproxy.service", "failed", "")
		}, []string{"put app-api-1 worker-1", "put app-web-1 worker-1"}},
		"a broken service holds back no load balancer": {both, with(both, func(d *api.Target) { d.Images.HAProxy = "haproxy:2" }), func(o *Observed) {
			set(*o, "worker-2", "app-api-2.service", "failed", "")
		}, []string{"put haproxy worker-1", "put services-proxy worker-1"}},
		"an instance waits for a worker that is missing": {both, running(2, changed(service("api", 2))[0], web(2)), func(o *Observed) {
			delete(o.Live, "worker-2")
		}, nil},
		"an instance leaves when its successor is ready": {running(3, web(3)), with(running(3, web(3)), without("worker-3")), nil, []string{
			"put services-proxy worker-1", "put services-proxy worker-2", "put app-web-3 worker-1",
		}},
		"a service that is no longer wanted ends": {both, running(2, web(2)), func(o *Observed) {
			set(*o, "worker-2", "app-api-2.service", "failed", "")
		}, []string{"delete app-api-1 worker-1", "delete app-api-2 worker-2"}},
		"not while a proxy loads its configuration": {both, running(2, web(2)), func(o *Observed) {
			set(*o, "worker-2", "services-proxy.service", "reloading", "")
		}, nil},
		"a proxy that has failed holds back nothing": {both, running(2, web(2)), func(o *Observed) {
			set(*o, "worker-2", "services-proxy.service", "failed", "")
		}, []string{"delete app-api-1 worker-1"}},
		"a renamed service waits until the old one has left its volume": {
			running(1, withVolume(service("db", 1), "data")), running(1, withVolume(service("pg", 1), "data")),
			func(o *Observed) { o.Changed = []string{"pg"} }, []string{"put services-proxy worker-1"},
		},
		"a service without instances ends": {both, running(2, service("api", 0), web(2)), func(o *Observed) { o.Changed = []string{"api"} }, []string{
			"delete app-api-1 worker-1",
		}},
		"a broken instance that is no longer wanted holds back no successor": {
			running(2, twice), running(2, successorFirst("web:2")), func(o *Observed) {
				o.Changed = []string{"web"}
				set(*o, "worker-2", units.InstanceName(successorFirst("web:1"), 2), "failed", "")
			}, []string{"put services-proxy worker-1", "put services-proxy worker-2", "put " + strings.TrimSuffix(units.InstanceName(successorFirst("web:2"), 1), ".service") + " worker-1"},
		},
		"a run waits for the update of what it needs": {running(2, service("db", 2), *migration.Service("migrate")), migration, func(o *Observed) {
			o.Changed = []string{"db", "migrate"}
		}, []string{"put app-db-1 worker-1"}},
		"not for an update that waits for a worker": {running(2, service("db", 2), *migration.Service("migrate")), migration, func(o *Observed) {
			o.Changed = []string{"db", "migrate"}
			delete(o.Live, "worker-2")
		}, []string{"put app-migrate_run-1 worker-1"}},
		"not before a changed one works": {both, running(2, changed(web(2))...), func(o *Observed) { o.Changed = []string{"web"} }, []string{
			"put app-web-1 worker-1",
		}},
	}
	checkNext(t, cases)
}

// TestRenameOneAtATime renames services that must not run twice. The old name must end first, and the new one must come.
func TestRenameOneAtATime(t *testing.T) {
	t.Parallel()
	singleton := service("db", 1)
	singleton.Singleton = true
	for _, s := range []api.Service{withVolume(service("db", 1), "data"), singleton} {
		d := running(2, s)
		current := apply(nil, Assignments(d, nil))
		d.Services[0].Name = "pg"
		for step := 0; len(Assignments(d, current)) > 0; step++ {
			now := healthy(current)
			now.Changed = []string{"pg"}
			current = apply(current, Next(Assignments(d, current), current, now))
			if len(ports(current)) > 1 || step > 10 {
				t.Fatalf("after step %d, these instances run: %v", step, ports(current))
			}
		}
	}
}

// TestSwappedPorts swaps the published ports of two services, and later ends an instance. It must not get its old port back.
func TestSwappedPorts(t *testing.T) {
	t.Parallel()
	d := running(2, service("a", 2, 80), service("b", 1, 81))
	current := apply(nil, Assignments(d, nil))
	d = running(2, service("a", 2, 80), service("b", 1, 81))
	d.Services[0].Ports[0].Published, d.Services[1].Ports[0].Published = 81, 80
	current = apply(current, Next(Assignments(d, current), current, healthy(current)))
	d.Services[0].Instances = 1
	if got := short(Assignments(d, current)); !slices.Equal(got, []string{"delete app-a-2 worker-2"}) {
		t.Errorf("the operations are %q: the proxies must not change yet", got)
	}
}

// TestRenameKeepsTLS checks that a published port stays encrypted while the service with the old name still runs.
func TestRenameKeepsTLS(t *testing.T) {
	t.Parallel()
	d := running(1, service("shop", 1, 443))
	d.Services[0].Certificate = api.EndpointCertificate
	current := apply(nil, Assignments(d, nil))
	d.Services[0].Name = "store"
	if config := apps(Assignments(d, current))[0].Assignment.Files[0].Content; !strings.Contains(config, "bind :443 ssl crt ") {
		t.Errorf("the proxy has the configuration:\n%s", config)
	}
}

// TestRemovalKeepsTLS checks that a published port stays encrypted until the last instance of a removed service has ended.
func TestRemovalKeepsTLS(t *testing.T) {
	t.Parallel()
	d := running(1, service("shop", 1, 443), service("web", 1, 80))
	d.Services[0].Certificate = api.EndpointCertificate
	current := apply(nil, Assignments(d, nil))
	d.Services = d.Services[1:]
	puts := slices.DeleteFunc(Assignments(d, current), func(op Operation) bool { return op.Kind == Delete })
	for _, a := range apply(current, puts) {
		if a.Service == api.ServiceProxy && !strings.Contains(a.Files[0].Content, "bind :443 ssl crt ") {
			t.Errorf("the proxy has the configuration:\n%s", a.Files[0].Content)
		}
	}
}

// TestVolumesStayTogether has a task that needs the volumes of two other services.
func TestVolumesStayTogether(t *testing.T) {
	t.Parallel()
	nightly := withVolume(service("nightly", 0), "data", "uploads")
	nightly.Trigger = &api.Trigger{Attempts: 1}
	d := running(2, withVolume(service("app", 1), "uploads"), withVolume(service("db", 1), "data"), nightly)
	d.Runs = []api.Run{{Service: "nightly", Number: 1, Node: "worker-2"}}
	var nodes []string
	for _, op := range Assignments(d, nil) {
		if op.Assignment.Instance != nil {
			nodes = append(nodes, op.Assignment.Node)
		}
	}
	if want := []string{"worker-1", "worker-1", "worker-1"}; !slices.Equal(nodes, want) {
		t.Errorf("they run on %v, want %v", nodes, want)
	}
}

// TestNoGap changes services step by step. Port 80 must lead to a ready instance all the time.
func TestNoGap(t *testing.T) {
	t.Parallel()
	first := func(image string, instances int) api.Service {
		s := web(instances, 80)
		s.Image, s.StartFirst = image, true
		return s
	}
	otherPort := web(2, 80)
	otherPort.Ports[0].Target++
	twoPorts := func(name string) api.Service {
		s := service(name, 2, 80, 81)
		s.Ports[1].Target = s.Ports[0].Target
		return s
	}
	running := func(s api.Service) api.Target { return running(2, s) }
	for name, tc := range map[string]struct {
		from, to api.Service
		most     int // instances at the same time
	}{
		"another port in the container":        {web(2, 80), otherPort, 2},
		"another name":                         {web(2, 80), service("shop", 2, 80), 4},
		"another name, with two ports":         {twoPorts("web"), twoPorts("shop"), 4},
		"the only instance, successor first":   {first("web:1", 1), first("web:2", 1), 2},
		"three instances, one successor first": {first("web:1", 3), first("web:2", 3), 4},
		"fewer instances":                      {first("web:1", 3), first("web:2", 1), 4},
	} {
		for _, rollback := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", rollback ", rollback), func(t *testing.T) {
				t.Parallel()
				current := apply(nil, Assignments(running(tc.from), nil))
				now := healthy(current)
				for step := 0; ; step++ {
					if tc.to.Name != tc.from.Name && !rollback { // after a rollback, no service counts as changed
						now.Changed = []string{tc.to.Name}
					}
					next := Next(Assignments(running(tc.to), current), current, now)
					if len(next) == 0 {
						break
					}
					current = apply(current, next)
					count := 0
					for _, a := range current {
						if a.Instance != nil {
							count++
						}
						if a.Service == api.ServiceProxy {
							checkNames(t, a.Files[0].Content)
						}
						if a.Service == api.ServiceProxy && !leadsToReady(a.Files[0].Content, current, now) {
							t.Fatalf("after step %d, %v, port 80 leads to no ready instance:\n%s", step, short(next), a.Files[0].Content)
						}
					}
					if count > tc.most {
						t.Fatalf("after step %d, %v, there are %d instances, want at most %d", step, short(next), count, tc.most)
					}
					now = healthy(current)
				}
				if left := Assignments(running(tc.to), current); len(left) > 0 {
					t.Errorf("in the end there is still to do:\n%s", strings.Join(lines(left), "\n"))
				}
			})
		}
	}
}

// TestDrain drains workers and lets them take instances again. Each instance must start before the old one ends.
func TestDrain(t *testing.T) {
	t.Parallel()
	d := running(3, withVolume(service("db", 1), "data"), service("lone", 1, 80), everywhere(service("probe", 3)), web(3))
	d.Volumes = map[string]string{"data": "worker-1"}
	current := apply(nil, Assignments(d, nil))
	for _, step := range []struct{ drained, want string }{
		{"worker-1 worker-2", "db1 lone3 probe1 probe2 probe3 web3 web3 web3"},
		{"worker-1 worker-2 worker-3", "db1 lone3 probe1 probe2 probe3 web3 web3 web3"},
		{"worker-2", "db1 lone3 probe1 probe2 probe3 web1 web3 web3"},
		{"", "db1 lone3 probe1 probe2 probe3 web1 web2 web3"},
	} {
		d.Drained = strings.Fields(step.drained)
		for turn := 0; len(Assignments(d, current)) > 0; turn++ {
			now := healthy(current)
			next := Next(Assignments(d, current), current, now)
			current = apply(current, next)
			if ready := slices.DeleteFunc(apart(current, ""), func(a api.Assignment) bool { return !now.Done(a) }); len(ready) < 8 || turn > 20 {
				t.Fatalf("without %q, %d instances are ready after turn %d: %v", step.drained, len(ready), turn, short(next))
			}
		}
		var got []string
		for _, a := range apart(current, "") {
			got = append(got, a.Service+strings.TrimPrefix(a.Node, "worker-"))
		}
		if slices.Sort(got); strings.Join(got, " ") != step.want {
			t.Errorf("without %q, the instances are %v, want %s", step.drained, got, step.want)
		}
	}
}

func TestRefusedNodes(t *testing.T) {
	t.Parallel()
	d := running(2, withVolume(web(1), "data"))
	d.Services[0].Memory, d.Sizes = 3<<20, map[string]int64{"worker-1": 1 << 20, "worker-2": 2 << 20}
	if got, want := Obstacles(d, nil), "no node has the 3 MiB in the memory limit of web: worker-1 has 1 MiB, worker-2 has 2 MiB"; !slices.Equal(got, []string{want}) {
		t.Errorf("the obstacles are %q", got)
	}
	d.Services[0].Memory = 2 << 20
	if got := apart(apply(nil, Assignments(d, nil)), "worker-1"); len(got) != 1 {
		t.Error("it is not on the only worker with enough memory")
	}
	d.Volumes = map[string]string{"data": "worker-9"}
	if got := apart(apply(nil, Assignments(d, nil)), ""); len(got) > 0 {
		t.Errorf("it starts on %s without its data", got[0].Node)
	}
}

// checkNames fails if two servers of a listener have the same name. HAProxy would refuse the configuration.
func checkNames(t *testing.T, config string) {
	t.Helper()
	for listener := range strings.SplitSeq(config, "\n\n") {
		seen := map[string]bool{}
		for line := range strings.Lines(listener) {
			if words := strings.Fields(line); len(words) > 1 && words[0] == "server" {
				if seen[words[1]] {
					t.Fatalf("two servers are %s:\n%s", words[1], listener)
				}
				seen[words[1]] = true
			}
		}
	}
}

// leadsToReady reports whether a configuration of the proxy has one listener on port 80, with a ready instance behind it.
func leadsToReady(config string, current []api.Assignment, now Observed) bool {
	_, listener, _ := strings.Cut(config, "    bind :80\n")
	listener, _, _ = strings.Cut(listener, "\nlisten")
	return strings.Count(config, "bind :80\n") == 1 && slices.ContainsFunc(current, func(i api.Assignment) bool {
		if i.Instance == nil || !now.Done(i) {
			return false
		}
		server := fmt.Sprintf(":%d", i.Instance.Ports[i.Instance.Listens[0].Target])
		return strings.Contains(listener, server+" check ") || strings.Contains(listener, server+"\n")
	})
}

// TestSingletonMoves checks that a singleton leaves a worker that does not respond, and that it is never assigned to two.
func TestSingletonMoves(t *testing.T) {
	t.Parallel()
	alone := func(s api.Service) api.Service {
		s.Singleton = true
		return s
	}
	silent := func(names ...string) func(*api.Target) {
		return func(d *api.Target) { d.Silent = names }
	}
	changed := alone(web(1, 80))
	changed.Image = "web:2"
	for name, tc := range map[string]struct {
		to    api.Target
		moves bool
	}{
		"its worker is silent":                 {with(running(3, alone(web(1, 80))), silent("worker-1")), true},
		"its worker is silent during a change": {with(running(3, changed), silent("worker-1")), true},
		"its worker leaves the stack":          {with(running(3, alone(web(1, 80))), without("worker-1")), true},
		"another worker is silent":             {with(running(3, alone(web(1, 80))), silent("worker-2")), false},
		"all are silent":                       {with(running(3, alone(web(1, 80))), silent("worker-1", "worker-2", "worker-3")), false},
		"it has a volume": {with(running(3, alone(withVolume(web(1, 80), "data"))), func(d *api.Target) {
			d.Silent, d.Volumes = []string{"worker-1"}, map[string]string{"data": "worker-1"}
		}), false},
		"others are silent, too": {with(running(3, web(3, 80)), silent("worker-1")), false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from := running(3, tc.to.Services...)
			from.Services = []api.Service{tc.to.Services[0]}
			from.Services[0].Image = "web:1"
			current := apply(nil, Assignments(from, nil))
			before := len(apart(current, "worker-1"))
			for {
				now := healthy(current)
				for _, node := range tc.to.Silent {
					delete(now.Live, node)
				}
				next := Next(Assignments(tc.to, current), current, now)
				if len(next) == 0 {
					break
				}
				current = apply(current, next)
				if all := len(apart(current, "")); all > tc.to.Services[0].Instances {
					t.Fatalf("after %v there are %d instances", short(next), all)
				}
			}
			if moved := len(apart(current, "worker-1")) > before; moved != tc.moves {
				t.Errorf("it moves: %v, want %v", moved, tc.moves)
			}
		})
	}
}

// TestSingletonRunsWhileItsImageTravels drains the worker of a singleton on a cloud.
func TestSingletonRunsWhileItsImageTravels(t *testing.T) {
	t.Parallel()
	s := web(1, 80)
	s.Singleton = true
	from := with(running(2, s), fromBucket)
	to := with(from, func(d *api.Target) { d.Drained = []string{"worker-1"} })
	current := apply(nil, Assignments(from, nil))
	on := func(loaded bool) (nodes []string) {
		for range 10 {
			now := healthy(current)
			for _, a := range current {
				if a.Auxiliary && a.Node == "worker-2" && !loaded {
					set(now, a.Node, a.Unit, "activating", a.Hash)
				}
			}
			current = apply(current, Next(Assignments(to, current), current, now))
		}
		for _, a := range apart(current, "") {
			nodes = append(nodes, a.Node)
		}
		return nodes
	}
	if before, after := on(false), on(true); !slices.Equal(before, []string{"worker-1"}) || !slices.Equal(after, []string{"worker-2"}) {
		t.Errorf("it runs on %v during the download, and then on %v", before, after)
	}
}

// placesOf returns the nodes of a service's instances by number.
func placesOf(all []api.Assignment, service string) map[int]string {
	out := map[int]string{}
	for _, a := range all {
		if a.Service == service && a.Instance != nil {
			out[a.Instance.Number] = a.Node
		}
	}
	return out
}

// TestNewVersionKeepsItsNodes has a global service that starts first. No worker may be without it during an update.
func TestNewVersionKeepsItsNodes(t *testing.T) {
	t.Parallel()
	agent := service("agent", 2)
	agent.Global, agent.StartFirst = true, true
	d := running(2, agent, web(1))
	current := apply(nil, Assignments(d, nil))
	d.Services[0].Image = "agent:2"
	if before, after := placesOf(current, "agent"), placesOf(apply(current, Assignments(d, current)), "agent"); !maps.Equal(before, after) {
		t.Errorf("the instances move from %v to %v", before, after)
	}
}

func TestSpreadingNeedsRoom(t *testing.T) {
	t.Parallel()
	small, large := web(2), service("xl", 1)
	small.Memory, large.Memory = 1<<30, 7<<29
	d := running(2, large)
	d.Sizes = map[string]int64{"worker-1": 4 << 30, "worker-2": 4 << 30}
	current := apply(nil, Assignments(d, nil))
	d.Services = append(d.Services, small)
	for pass := range 2 {
		current = apply(current, Assignments(d, current))
		if got := placesOf(current, "web"); got[1] != "worker-2" || got[2] != "worker-2" {
			t.Errorf("after pass %d, the instances are on %v", pass, got)
		}
	}
}

// TestUpdateWaitsForDependency adds or changes a database, together with a service that needs it.
func TestUpdateWaitsForDependency(t *testing.T) {
	t.Parallel()
	db, next := service("db", 1), web(1)
	db.Image, next.Image, next.DependsOn = "db:2", "web:2", []api.Dependency{{Service: "db", Healthy: true}}
	d := running(2, db, next)
	for name, tc := range map[string]struct {
		from   api.Target
		silent string
		want   []string
	}{
		"a new one":     {running(2, web(1)), "", []string{"db", "web"}},
		"a changed one": {running(2, service("db", 1), web(1)), "", []string{"db", "web"}},
		"a silent one":  {running(2, service("db", 1), web(1)), "worker-1", []string{"web"}},
	} {
		current := apply(nil, Assignments(tc.from, nil))
		var passes []string
		for range 5 {
			now := healthy(current)
			now.Changed = []string{"db", "web"}
			delete(now.Live, tc.silent)
			ops, changed := Next(Assignments(d, current), current, now), ""
			for _, op := range ops {
				if op.Assignment.Instance != nil {
					changed += op.Assignment.Service
				}
			}
			if current = apply(current, ops); changed != "" {
				passes = append(passes, changed)
			}
		}
		if !slices.Equal(passes, tc.want) {
			t.Errorf("%s: the passes change %q, want %q", name, passes, tc.want)
		}
	}
}

// TestRestartWaitsForProxies changes the proxies and an instance. Its clients must already have the new settings.
func TestRestartWaitsForProxies(t *testing.T) {
	t.Parallel()
	next := web(1, 81)
	next.Image = "web:2"
	from, to := running(1, web(1, 80)), running(1, next)
	checkNext(t, map[string]nextCase{
		"it runs": {from, to, nil, []string{"put services-proxy worker-1"}},
		"it is down": {from, to, func(now *Observed) { set(*now, "worker-1", "app-web-1.service", "failed", "") },
			[]string{"put services-proxy worker-1", "put app-web-1 worker-1"}},
	})
}

// TestSingletonKeepsItsAddress moves a singleton while a lower address is free. Clients may have looked up its name only once.
func TestSingletonKeepsItsAddress(t *testing.T) {
	t.Parallel()
	alone := web(1, 80)
	alone.Singleton = true
	current := apply(nil, Assignments(running(2, service("api", 1), alone), nil))
	d := running(2, alone)
	current = apply(current, Assignments(d, current))
	before := apart(current, "")[0]
	d.Drained = []string{before.Node}
	for range 10 {
		current = apply(current, Next(Assignments(d, current), current, healthy(current)))
	}
	if now := apart(current, "")[0]; now.Node == before.Node || now.Instance.Address != before.Instance.Address {
		t.Errorf("it was on %s as %s, and is on %s as %s", before.Node, before.Instance.Address, now.Node, now.Instance.Address)
	}
}

// TestBecomesSingleton changes a service with a broken instance to a repaired singleton. The others end first.
func TestBecomesSingleton(t *testing.T) {
	t.Parallel()
	to := web(1, 80)
	to.Image, to.Singleton = "web:2", true
	successorFirst := web(1, 80)
	successorFirst.StartFirst = true
	for name, from := range map[string]api.Service{"several instances": web(3, 80), "the successor first": successorFirst} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			current := apply(nil, Assignments(running(3, from), nil))
			for {
				now := healthy(current)
				for _, a := range current {
					if a.Instance != nil && a.Instance.Number == 1 && !a.Instance.Singleton {
						set(now, a.Node, a.Unit, "failed", "")
					}
				}
				next := Next(Assignments(running(3, to), current), current, now)
				if len(next) == 0 {
					break
				}
				for _, op := range next {
					if others := apart(current, ""); op.alone() && op.Kind == Put && len(others) > 1 {
						t.Fatalf("it starts while %d others run", len(others)-1)
					}
				}
				current = apply(current, next)
			}
			if all := apart(current, ""); len(all) != 1 || !all[0].Instance.Singleton {
				t.Errorf("in the end there are %d instances: %+v", len(all), all)
			}
		})
	}
}

// TestBecomesSingletonWhileCutOff checks that an instance without a fence keeps its place. It still runs there.
func TestBecomesSingletonWhileCutOff(t *testing.T) {
	t.Parallel()
	current := apply(nil, Assignments(running(3, web(1, 80)), nil))
	node, to := apart(current, "")[0].Node, running(3, web(1, 80))
	to.Services[0].Singleton, to.Silent = true, []string{node}
	now := healthy(current)
	now.Live[node] = false
	for _, op := range Next(Assignments(to, current), current, now) {
		if op.Assignment.Instance != nil {
			t.Errorf("%s", op)
		}
	}
}

// TestReplicasBecomeSingleton checks that the singleton waits for a second instance whose node is silent.
func TestReplicasBecomeSingleton(t *testing.T) {
	t.Parallel()
	from := running(3, web(2, 80))
	from.Services[0].StartFirst = true // its units have other names than the singleton's
	current := apply(nil, Assignments(from, nil))
	second := slices.IndexFunc(current, func(a api.Assignment) bool { return a.Instance != nil && a.Instance.Number == 2 })
	node, to := current[second].Node, running(3, web(1, 80))
	to.Services[0].Singleton, to.Silent = true, []string{node}
	for range 5 {
		now := healthy(current)
		now.Live[node] = false
		current = apply(current, Next(Assignments(to, current), current, now))
	}
	if slices.ContainsFunc(current, func(a api.Assignment) bool { return a.Instance != nil && a.Instance.Singleton }) {
		t.Errorf("the singleton runs, and web-2 may still run on %s", node)
	}
	if len(apart(current, node)) == 0 {
		t.Error("the first instance has ended, and nothing replaces it")
	}
}

// TestGlobalServicesStay checks that no instance of a global service moves when another one's worker leaves.
func TestGlobalServicesStay(t *testing.T) {
	t.Parallel()
	current := apply(nil, Assignments(running(3, everywhere(web(3))), nil))
	ops := apps(Assignments(with(running(3, everywhere(web(2))), without("worker-1")), current))
	for _, op := range ops {
		if op.Assignment.Instance != nil && op.Assignment.Node != "worker-1" {
			t.Errorf("%s", op)
		}
	}
}

// apart returns the instances that are not on the given worker.
func apart(assignments []api.Assignment, worker string) []api.Assignment {
	return slices.DeleteFunc(slices.Clone(assignments), func(a api.Assignment) bool { return a.Instance == nil || a.Node == worker })
}

// TestSecretArchive checks that only root can read the signed URL of an image.
func TestSecretArchive(t *testing.T) {
	t.Parallel()
	const placeholder = "${secret:app-web-image-0123456789ab}"
	private := web(1)
	private.Archive = placeholder
	for _, op := range Assignments(with(running(1, private), fromBucket), nil) {
		a := op.Assignment
		if strings.Contains(a.Text, placeholder) {
			t.Errorf("everybody can read %s in the unit %s", placeholder, a.Unit)
		}
		if a.Unit != "devctl-image-web-1.service" {
			continue
		}
		want := []api.File{{Path: "/etc/devctl/services/" + a.Unit + "/environment", Mode: 0o400, Content: "DEVCTL_IMAGE_ARCHIVE=" + placeholder + "\n"}}
		if diff := cmp.Diff(want, a.Files); diff != "" || len(a.Dirs) != 1 || a.Dirs[0].Mode != 0o700 {
			t.Errorf("files of %s (-want +got):\n%s\nin %+v", a.Unit, diff, a.Dirs)
		}
		return
	}
	t.Error("no unit downloads the image")
}
