package containers

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/capacity"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/kinds/redis/redishost"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/kinds/services/routes"
	"devctl/units"
)

// place returns the instances of all services, behind the proxies that lead to them.
func place(d api.Target, current []api.Assignment) []kind.Unit {
	out := redishost.Discards(d, current)
	if len(d.Services)+len(capacity.Servers(d))+len(d.Listeners)+len(d.Postgres) == 0 && d.ConsoleHost() == "" {
		return append(out, disks(d, "")...)
	}

	d.Services = withoutLostDependencies(d)
	d.Services = postgreshost.Connect(d)
	d.Services = redishost.Connect(d)
	d.Services = lists.Map(d.Services, withURL)
	d.Services = lists.Map(d.Services, withRefills)

	p := capacity.Schedule(d, current)
	all := p.Instances
	own := all
	var copies []scheduler.Instance // the servers are the last services
	if first := slices.IndexFunc(all, func(i scheduler.Instance) bool { return i.Server != nil }); first >= 0 {
		own = all[:first]
		copies = all[first:]
	}
	own = lists.Filter(own, func(i scheduler.Instance) bool { return !d.ClosesVolume(i.Reach.Volumes...) })

	watchers, watching := redishost.Sentinels(d, current)
	servers := ServersAmong(d.Services)
	var instances []kind.Unit
	for _, i := range own {
		i.Reach.Folders = api.FolderNames(i.Service)
		i.Reach.Setup = setupOf(servers, i.Service.Name, i.Number)
		unit := units.Instance(i.Service, i.Node.Address, i.Reach)
		reason := fmt.Sprintf("instance %d of %d", i.Number, i.Service.Instances)
		instances = append(instances, kind.Unit{Assignment: i.Assignment(unit, files(d, i, unit.Name)), Image: i.Service.Image, Reason: reason})
	}

	proxies := routes.Units(d, current, own, copies, instances, watching)
	out = slices.Concat(out, watchers, proxies, disks(d, units.ServicesProxyName), instances)
	return slices.Concat(out, redishost.Copies(d, current, copies), runs(d, p, current))
}

// withoutLostDependencies returns services that do not wait for one with a lost volume, just as for a stopped one.
// They still wait for tasks.
func withoutLostDependencies(d api.Target) []api.Service {
	lost := map[string]bool{}
	for _, instance := range api.VolumeUsers(d.Services) {
		lost[instance.Name] = lost[instance.Name] || scheduler.LacksData(d, instance)
	}
	inVain := func(on api.Dependency) bool { return lost[on.Service] && !on.Ended }
	return lists.Map(d.Services, func(s api.Service) api.Service {
		s.DependsOn = slices.DeleteFunc(slices.Clone(s.DependsOn), inVain)
		return s
	})
}

// AsAssigned returns a service with the disk, the volumes and the files that it has in one of its units.
func AsAssigned(s api.Service, a api.Assignment) api.Service {
	s = s.OfInstance(max(1, a.Instance.Number)) // a run has no number
	s.Disk, s.Files = a.Instance.Disk, postgreshost.FilesOf(s, a)
	return s
}

// Firewall returns the rules that a node loads before a container of a service starts.
func Firewall(d api.Deployment, s api.Service, unit string) string {
	bus := fmt.Sprintf("%d-%d", api.RedisBusPort(1), api.RedisBusPort(api.MaxShards))
	rules := units.Firewall(s, unit, routes.StackNetwork(d).String(), bus)
	if d.MainsWork() {
		rules += units.MainFirewall()
	}
	return rules
}

// files returns the firewall, the environment, the health check and the files of an instance.
func files(d api.Target, i scheduler.Instance, unit string) []api.File {
	var b strings.Builder
	if restarted := i.Service.Control.Restarted; restarted != "" { // another file replaces the container
		fmt.Fprintf(&b, "# restart %.12s\n", api.HashOf(restarted))
	}
	for _, key := range slices.Sorted(maps.Keys(i.Service.Environment)) {
		fmt.Fprintf(&b, "%s=%s\n", key, i.Service.Environment[key])
	}
	rules := Firewall(d.Deployment, i.Service, unit)
	out := []api.File{
		{Path: path.Join(api.ServicesDir, unit, units.FirewallFile), Mode: 0o400, Content: rules + units.Unready(i.Reach)},
		{Path: path.Join(api.ServicesDir, unit, units.EnvironmentFile), Mode: 0o400, Content: b.String()},
	}
	for n, f := range i.Service.Files {
		f.Path = path.Join(api.ServicesDir, unit, units.InstanceFile(n))
		out = append(out, f)
	}
	return slices.Concat(out, units.TextFiles(i.Service.Process, unit), units.HealthFiles(i.Service, i.Reach.Setup, unit))
}
