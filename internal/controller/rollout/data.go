package rollout

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/units"
)

// keepDatabases returns earlier services, except for the databases that a return could damage. It also returns the names
// of these. A database keeps a new image if it is among started, because that image may have converted its files. One that
// is in its first start keeps running.
func keepDatabases(cluster state.State, earlier []api.Service, started []string) (services []api.Service, kept []string) {
	own := cluster.Own(cluster.Deployment.Services)
	services = slices.Clone(earlier)
	for i, old := range earlier {
		now, upgraded := lists.Find(own, func(now api.Service) bool { return isUpgrade(cluster, old, now) })
		if !upgraded || !slices.Contains(started, old.Name) || slices.Contains(kept, now.Name) {
			continue
		}
		if now.Name != old.Name && slices.ContainsFunc(earlier, func(s api.Service) bool { return s.Name == now.Name }) {
			continue // the old one has only shared the volume
		}

		if now.Name != old.Name { // its clients return to the old name
			now.Aliases = lists.Union(now.Aliases, []string{old.Name})
		}
		services[i] = now
		kept = append(kept, now.Name)
	}

	for _, now := range own {
		if cluster.Fills(now.Name) && !slices.Contains(kept, now.Name) {
			services = append(slices.DeleteFunc(services, func(s api.Service) bool { return s.Name == now.Name }), now)
			kept = append(kept, now.Name)
		}
	}

	if len(kept) == 0 {
		return services, nil
	}
	return consistent(services), kept
}

// isUpgrade reports whether a service runs another engine on the files of an old one. It may have another name.
func isUpgrade(cluster state.State, old, now api.Service) bool {
	image := kinds.EngineImageOf(old)
	if now.Trigger != nil || image.Same(kinds.EngineImageOf(now)) {
		return false
	}
	if now.Name != old.Name && (cluster.Deployment.Service(old.Name) != nil || len(kinds.DatabaseServers([]api.Service{now})) == 0) {
		return false
	}

	databases := slices.Concat(kinds.DatabaseVolumes(now), kinds.DatabaseVolumes(old))
	return slices.ContainsFunc(now.Volumes, func(v api.Volume) bool {
		last, known := cluster.Databases[v.Name]
		untouched := known && last.Image.Same(image)
		return !untouched && slices.Contains(databases, v.Name) && slices.Contains(volumesOf(old), v.Name)
	})
}

// consistent sorts services of two deployments, and drops their dependencies on those that are gone.
func consistent(services []api.Service) []api.Service {
	slices.SortFunc(services, func(a, b api.Service) int { return strings.Compare(a.Name, b.Name) })
	all := api.Deployment{Services: services}
	isGone := func(on api.Dependency) bool { return all.Service(on.Service) == nil }

	for i, s := range services {
		if slices.ContainsFunc(s.DependsOn, isGone) {
			services[i].DependsOn = lists.Filter(s.DependsOn, func(on api.Dependency) bool { return !isGone(on) })
		}
	}
	return services
}

// heldBack returns why a changed service must not start its new image, if there is one.
func heldBack(cluster state.State, changed []string) (why api.Rollback, found bool) {
	for _, server := range kinds.DatabaseServers(cluster.Wanted()) {
		name := server.Service.Name
		if problem := cluster.Databases[server.Volume.Name].Problem; problem != "" && slices.Contains(changed, name) {
			node, _ := api.SplitLocation(cluster.Volumes[server.Volume.Name])
			return api.Rollback{Service: name, Unit: units.InstanceName(server.Service, 1), Node: node, Log: problem}, true
		}
	}
	return api.Rollback{}, false
}

// takesItsTime reports whether a database runs its first start or an upgrade. Neither has a time limit.
func takesItsTime(cluster state.State, service string, unit api.UnitStatus) bool {
	waits := slices.Contains([]string{"start-post", "check", api.SubPort, api.SubLoopback, api.SubAnswer}, unit.Sub)
	return waits && unit.Crashes == 0 && (cluster.Fills(service) || cluster.Upgrades(service))
}

// cutShort returns the failure of an instance whose first start has left its volume half filled, if it has one. Its next
// container takes the volume for complete, so it may well be ready.
func cutShort(cluster state.State, a api.Assignment) (log string, found bool) {
	volume, first, _ := cluster.FirstStartOf(a)
	const text = "%s\nIts first start was cut short, so volume %s is only half filled. `devctl status` says how to continue."
	return fmt.Sprintf(text, first.CutShort, volume), first.CutShort != ""
}

// replacedBy returns the services whose instances a return to earlier services would replace. The others still have those
// of the earlier version, so no newer one has started.
func replacedBy(cluster state.State, earlier []api.Service) (names []string) {
	for _, op := range cluster.After(withOwn(cluster, earlier)).Operations() {
		if op.Assignment.Instance != nil && !op.Notes() {
			names = append(names, op.Assignment.Service)
		}
	}
	return names
}

// movesData returns a service that keeps its data in another place than in an earlier release, or "". A return would leave
// behind what it has written since. A service that only one side has may use the data of the others.
func movesData(earlier, now []api.Service) string {
	before := api.Deployment{Services: earlier}
	after := api.Deployment{Services: now}
	placesBefore := lists.Union(lists.Map(earlier, kinds.DataOf)...)
	placesAfter := lists.Union(lists.Map(now, kinds.DataOf)...)

	for _, s := range now {
		old := before.Service(s.Name)
		if old != nil && !slices.Equal(kinds.DataOf(*old), kinds.DataOf(s)) || len(lists.Without(kinds.DataOf(s), placesBefore)) > 0 {
			return s.Name
		}
	}
	for _, old := range earlier {
		if after.Service(old.Name) == nil && len(lists.Without(kinds.DataOf(old), placesAfter)) > 0 {
			return old.Name
		}
	}
	return ""
}

func volumesOf(s api.Service) []string {
	return lists.Map(s.Stored(), func(v api.Volume) string { return v.Name })
}
