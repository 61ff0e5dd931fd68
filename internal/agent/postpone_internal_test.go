package agent

import (
	"slices"
	"testing"
	"time"
)

func TestInstancesWaitForNewRoutes(t *testing.T) {
	t.Parallel()
	const proxy, instance, singleton = "services-proxy.service", "app-web-1.service", "app-clock-1.service"
	r, begun := &reconciler{want: map[string]wanted{proxy: {Hash: "new"}}}, time.Now()
	runs, reloads := unitState{Active: "active"}, unitState{Active: "active", Job: "reload"}
	for _, step := range []struct {
		name, unit, routes string
		proxy              unitState
		after              time.Duration
		stops              bool
	}{
		{"the routes are old", instance, "old", runs, 0, false},
		{"the proxy loads the new ones", instance, "new", reloads, time.Second, false},
		{"it has loaded them", instance, "new", runs, 2 * time.Second, true},
		{"the next change", instance, "new", reloads, time.Minute, false},
		{"it takes long", instance, "new", reloads, time.Minute + rerouteTime - 1, false},
		{"it takes too long", instance, "new", reloads, time.Minute + rerouteTime, true},
		{"a singleton", singleton, "old", runs, time.Hour, true},
		{"another unit", "redis-1.service", "old", runs, time.Hour, true},
	} {
		r.owned = map[string]applied{proxy: {Hash: step.routes}, singleton: {Singleton: true}}
		left := r.postpone([]task{{Kind: stop, Unit: step.unit}}, map[string]unitState{proxy: step.proxy}, begun.Add(step.after))
		if stops := len(left) > 0; stops != step.stops {
			t.Errorf("%s: %s stops: %v, want %v", step.name, step.unit, stops, step.stops)
		}
	}
}

func TestInstallationsWaitForAStartingProxy(t *testing.T) {
	t.Parallel()
	proxy := task{Kind: install, Unit: "services-proxy.service"}
	next, old := task{Kind: install, Unit: "app-web-1.service"}, task{Kind: stop, Unit: "app-web-2.service"}
	for name, test := range map[string]struct {
		sub         string
		tasks, want []task
	}{
		"new routes while it starts": {"start", []task{old, next, proxy}, []task{old}},
		"the same routes":            {"start", []task{old, next}, []task{old, next}},
		"it has started":             {"running", []task{next, proxy}, []task{next, proxy}},
	} {
		live := map[string]unitState{proxy.Unit: {Sub: test.sub}}
		if got := new(reconciler).spareLaunches(test.tasks, live, time.Now()); !slices.Equal(got, test.want) {
			t.Errorf("%s: the tasks are %v, want %v", name, got, test.want)
		}
	}
}

func TestDatabaseProxyStartsFirstAndRestartsLast(t *testing.T) {
	t.Parallel()
	databases := task{Kind: install, Unit: "database-proxy.service"}
	services := task{Kind: install, Unit: "services-proxy.service"}
	for name, test := range map[string]struct {
		owned map[string]applied
		want  []task
	}{
		"it is new": {nil, []task{databases, services}},
		"it runs":   {map[string]applied{databases.Unit: {}}, []task{services, databases}},
	} {
		r := &reconciler{owned: test.owned}
		if got := r.postpone([]task{databases, services}, nil, time.Now()); !slices.Equal(got, test.want) {
			t.Errorf("%s: the tasks are %v, want %v", name, got, test.want)
		}
	}
}

func TestLaunchesAreNotInterrupted(t *testing.T) {
	t.Parallel()
	const instance = "app-web-1.service"
	r, begun := &reconciler{owned: map[string]applied{"app-clock-1.service": {Singleton: true}}}, time.Now()
	for _, step := range []struct {
		unit, sub string
		after     time.Duration
		stops     bool
	}{
		{instance, "start-pre", 0, true}, // it has no container yet
		{instance, "start", 0, false},
		{instance, "start-post", launchTime - 1, false},
		{instance, "start-post", launchTime, true}, // it may never become healthy
		{instance, "auto-restart", launchTime, true},
		{instance, "start", 2 * launchTime, false},
		{instance, "running", 2 * launchTime, true},
		{"app-web_run-1.service", "start", 0, true}, // a run starts until it ends
		{"redis-1.service", "start", 0, true},
		{"app-clock-1.service", "start-post", 0, true},
	} {
		left := r.spareLaunches([]task{{Kind: stop, Unit: step.unit}}, map[string]unitState{step.unit: {Sub: step.sub}}, begun.Add(step.after))
		if stops := len(left) > 0; stops != step.stops {
			t.Errorf("%s (%s) stops after %v: %v, want %v", step.unit, step.sub, step.after, stops, step.stops)
		}
	}
}
