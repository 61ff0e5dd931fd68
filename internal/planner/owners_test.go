package planner

import (
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/api/owner"
)

// TestOwnersDoNotWaitForEachOther removes wiki-old while a new service does not get ready.
func TestOwnersDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	pr1 := api.Environment{Name: "pr1", Services: []api.Service{{Name: "pr1-web"}}}
	for starting, ends := range map[string]bool{"wiki-new": false, "shop-new": true, "web": true, "pr1-web": true} {
		current := apply(nil, Assignments(running(2, service("wiki-old", 1), service(starting, 1)), nil))
		ops := Assignments(running(2, service(starting, 1)), current)
		ofProxies := slices.DeleteFunc(slices.Clone(ops), func(op Operation) bool { return op.Kind == Delete })
		current = apply(current, ofProxies)
		now := healthy(current)
		now.Changed = []string{starting}
		now.Owners = owner.Directory{Apps: api.Apps{Names: []string{"shop", "wiki"}}, Environments: []api.Environment{pr1}}
		at := slices.IndexFunc(current, func(a api.Assignment) bool { return a.Service == starting })
		set(now, current[at].Node, current[at].Unit, "activating", current[at].Hash)
		next := Next(Assignments(running(2, service(starting, 1)), current), current, now)
		if got := slices.ContainsFunc(next, func(op Operation) bool { return op.Assignment.Service == "wiki-old" }); got != ends {
			t.Errorf("while %s starts, the next operations are %v", starting, lines(next))
		}
	}
}

func TestObstaclesOfOtherOwners(t *testing.T) {
	t.Parallel()
	d := running(2, service("shop-web", 1), withVolume(service("wiki-web", 1), "pages"))
	d.Apps.Names = []string{"shop", "wiki"}
	d.Volumes = map[string]string{"pages": "worker-9"}
	for who, refused := range map[owner.Owner]bool{owner.Project: true, {App: "wiki"}: true, {App: "shop"}: false} {
		if got := strings.Join(ObstaclesFor(who, d, nil, nil), "\n"); strings.Contains(got, "pages") != refused {
			t.Errorf("%+v gets %q", who, got)
		}
	}
}

func TestOnlyAddedObstaclesStopAChange(t *testing.T) {
	t.Parallel()
	with := func(services ...api.Service) api.Target {
		d := running(2, services...)
		d.Volumes = map[string]string{"pages": "worker-9"}
		return d
	}
	stranded := withVolume(service("wiki", 1), "pages")
	before := with(service("shop", 1), stranded)

	for name, c := range map[string]struct {
		after api.Target
		want  []string
	}{
		"another service changes": {after: with(service("shop", 2), stranded)},
		"another service needs the volume": {
			after: with(withVolume(service("shop", 1), "pages"), stranded),
			want:  []string{"shop needs volume pages, which is on worker-9, and that would leave the stack"},
		},
	} {
		found := Obstacles(c.after, nil)
		if got := Added(found, before, nil); !slices.Equal(got, c.want) || len(found) != len(c.want)+1 {
			t.Errorf("%s: of %q, it adds %q", name, found, got)
		}
	}
}
