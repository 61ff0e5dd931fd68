package rollout

import (
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
)

// keepDatabases returns earlier services, except for the databases among started that have another image by now. That one may
// have converted their files, which the earlier one would refuse or damage. It also returns the names of these.
func keepDatabases(cluster state.State, earlier []api.Service, started []string) (services []api.Service, kept []string) {
	isGone := func(on api.Dependency) bool {
		return !slices.ContainsFunc(earlier, func(s api.Service) bool { return s.Name == on.Service })
	}

	services = slices.Clone(earlier)
	for i, old := range earlier {
		now := cluster.Deployment.Service(old.Name)
		if now == nil || now.Trigger != nil || now.Image == old.Image || !slices.Contains(started, old.Name) {
			continue
		}

		databases := slices.Concat(kinds.DatabaseVolumes(*now), kinds.DatabaseVolumes(old))
		shared := func(v api.Volume) bool {
			return slices.Contains(databases, v.Name) && slices.Contains(volumesOf(old), v.Name)
		}
		if slices.ContainsFunc(now.Volumes, shared) {
			services[i] = *now
			services[i].DependsOn = slices.DeleteFunc(slices.Clone(now.DependsOn), isGone)
			kept = append(kept, old.Name)
		}
	}
	return services, kept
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
