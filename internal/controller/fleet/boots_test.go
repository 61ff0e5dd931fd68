package fleet

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/etcd/discovery"
)

// TestHungMachines simulates groups that replace every reported machine after a minute.
func TestHungMachines(t *testing.T) {
	t.Parallel()
	start := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	// run returns the minutes and the machines of all reports within two days. hangs reports whether a machine never joins.
	run := func(b *boots, running []string, hangs, silent func(id string) bool) (reports []string) {
		since := map[string]time.Time{}
		for minute := range 2 * 24 * 60 {
			if minute == 45 { // another controller leads, and only knows b
				since = map[string]time.Time{}
				text, err := json.Marshal(b)
				if err != nil {
					t.Fatal(err)
				}
				*b = boots{}
				if err := json.Unmarshal(text, b); err != nil {
					t.Fatal(err)
				}
			}
			live := slices.DeleteFunc(slices.Clone(running), func(id string) bool { return hangs(id) || minute > 10 && silent(id) })
			if id := b.next(running, live, since, start.Add(time.Duration(minute)*time.Minute)); id != "" {
				reports = append(reports, fmt.Sprint(minute, " ", id))
				running[slices.Index(running, id)] = id + "'"
			}
		}
		return reports
	}
	none := func(string) bool { return false }
	all := func(string) bool { return true }
	is := func(wanted string) func(string) bool { return func(id string) bool { return id == wanted } }
	for name, tc := range map[string]struct {
		boots         boots
		hangs, silent func(string) bool
		want          []string
	}{
		"all join":                         {boots{Joined: []string{}}, none, none, nil},
		"one hangs, and its heir does not": {boots{Joined: []string{}}, is("i-2"), none, []string{"30 i-2"}},
		"all join, and fall silent later":  {boots{Joined: []string{}}, none, all, nil},
		"a stack of an older devctl":       {boots{}, is("i-2"), none, nil},
		"none can join": {boots{Joined: []string{}}, all, none, []string{
			"30 i-1", "90 i-1'", "210 i-2", "450 i-3", "930 i-1''", "1890 i-2'", "2850 i-3'",
		}},
	} {
		if got := run(&tc.boots, []string{"i-1", "i-2", "i-3"}, tc.hangs, tc.silent); !slices.Equal(got, tc.want) {
			t.Errorf("%s: reports %q, want %q", name, got, tc.want)
		}
	}
}

type fakeMachines struct {
	running, reported []string
}

func (f *fakeMachines) Running(context.Context) ([]string, error) { return f.running, nil }

func (f *fakeMachines) Report(_ context.Context, id string) error {
	f.reported = append(f.reported, id)
	return nil
}

// TestReportHungMachine checks with a real etcd that only an elected leader reports a machine.
func TestReportHungMachine(t *testing.T) {
	t.Parallel()
	l := controllertest.Lead(t)
	root := l.Etcd
	for key, value := range map[string]any{
		discovery.BootsKey:          boots{Joined: []string{}},
		discovery.NodeKey("data-1"): api.NodeRecord{Identity: controllertest.Node(api.RoleData, 1, 100), ID: "i-1"},
	} {
		text, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := root.Put(t.Context(), key, string(text)); err != nil {
			t.Fatal(err)
		}
	}
	group, since, now := &fakeMachines{running: []string{"i-1", "i-2"}}, map[string]time.Time{}, time.Now()
	l.Elected = clientv3.Compare(clientv3.Version(discovery.BootsKey), ">", 0)
	for _, at := range []time.Duration{0, bootLimit / 2} {
		if err := checkBoots(t.Context(), l, group, since, now.Add(at)); err != nil || len(group.reported) > 0 {
			t.Fatalf("after %v: reported %v, %v", at, group.reported, err)
		}
	}
	held := l.Elected
	l.Elected = clientv3.Compare(clientv3.Version(discovery.BootsKey), "=", 0)
	if err := checkBoots(t.Context(), l, group, since, now.Add(bootLimit)); err == nil || len(group.reported) > 0 {
		t.Errorf("a controller that no longer leads reported %v, %v", group.reported, err)
	}
	l.Elected = held
	if err := checkBoots(t.Context(), l, group, since, now.Add(bootLimit)); err != nil || !slices.Equal(group.reported, []string{"i-2"}) {
		t.Errorf("reported %v, %v, want i-2", group.reported, err)
	}
}
