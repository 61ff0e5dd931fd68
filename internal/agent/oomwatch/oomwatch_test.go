package oomwatch

import (
	"fmt"
	"io/fs"
	"slices"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"devctl/api"
	"devctl/internal/agent/usage"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

const (
	unit  = "app-web-1.service"
	limit = 200 << 20
)

// layouts write the counters of a cgroup at its limit, as each version has them. They return the cgroup's folder.
var layouts = map[string]func(write func(name, text string), kills int) string{
	"version 1": func(write func(name, text string), kills int) string {
		const group = "sys/fs/cgroup/memory/app.slice/" + unit
		write(group+"/memory.oom_control", fmt.Sprintf("oom_kill_disable 0\nunder_oom 0\noom_kill %d\n", kills))
		write(group+"/memory.failcnt", "31\n")
		write(group+"/memory.limit_in_bytes", fmt.Sprintln(limit))
		return group
	},
	"version 2": func(write func(name, text string), kills int) string {
		const group = "sys/fs/cgroup/app.slice/app-web.slice/" + unit
		write("sys/fs/cgroup/cpu.stat", "")
		write(group+"/memory.events", fmt.Sprintf("low 0\nhigh 0\nmax 31\noom 1\noom_kill %d\noom_group_kill 0\n", kills))
		write(group+"/memory.max", fmt.Sprintln(limit))
		return group
	},
}

func TestWatch(t *testing.T) {
	t.Parallel()
	for version, layout := range layouts {
		root := fstest.MapFS{}
		write := func(name, text string) { root[name] = &fstest.MapFile{Data: []byte(text)} }
		var record api.NodeRecord
		var logged []string
		w := Watch{
			Root:  root,
			Ended: Ended(t.TempDir()),
			Assigned: func() []api.Assignment {
				return []api.Assignment{{Unit: unit, Service: "web", Instance: &api.Instance{Number: 1}}}
			},
			Report: func(r kind.Report) { r.Fill(&record) },
			Write: func(unit, message string) error {
				logged = append(logged, unit+": "+message)
				return nil
			},
		}
		killed := func(count int) []string {
			return []string{api.MemoryKills{Service: "web", Count: count, Limit: limit}.String()}
		}
		now := time.Now()
		for _, step := range []struct {
			name          string
			after         time.Duration
			total         int
			cgroup        uint64
			kills         int
			left          *usage.Kills
			wantLog, want []string
		}{
			{name: "kills before the agent's start", total: 2, cgroup: 7, kills: 2},
			{name: "a worker is killed", total: 3, cgroup: 7, kills: 3, wantLog: killed(1), want: killed(1)},
			{name: "a kill elsewhere", total: 4, cgroup: 7, kills: 3, want: killed(1)},
			{name: "two more", after: time.Minute, total: 6, cgroup: 7, kills: 5, wantLog: killed(2), want: killed(3)},
			{
				name: "the main process is killed", total: 7, cgroup: 8, left: &usage.Kills{Group: 7, Count: 6, Limit: limit},
				wantLog: killed(1), want: killed(4),
			},
			{
				name: "a unit ends while it is read", total: 8, cgroup: 8, kills: 1,
				left: &usage.Kills{Group: 8, Count: 1, Limit: limit}, wantLog: killed(1), want: killed(5),
			},
			{name: "after an hour", after: keepTime + time.Second, total: 8, cgroup: 9},
		} {
			write("proc/vmstat", fmt.Sprintf("pgfault 9\noom_kill %d\n", step.total))
			root[layout(write, step.kills)] = &fstest.MapFile{Mode: fs.ModeDir, Sys: &syscall.Stat_t{Ino: step.cgroup}}
			if step.left != nil {
				if err := w.Ended.Leave(unit, *step.left); err != nil {
					t.Fatal(err)
				}
			}
			logged = nil
			now = now.Add(step.after)
			w.look(now)
			if want := lists.Map(step.wantLog, func(s string) string { return unit + ": " + s }); !slices.Equal(logged, want) {
				t.Errorf("%s, %s: it logs %q, want %q", version, step.name, logged, want)
			}
			if got := lists.Map(record.OutOfMemory, api.MemoryKills.String); !slices.Equal(got, step.want) {
				t.Errorf("%s, %s: it reports %q, want %q", version, step.name, got, step.want)
			}
		}
	}
}

func TestKillsInDatabases(t *testing.T) {
	t.Parallel()
	var record api.NodeRecord
	assigned := []api.Assignment{
		{Unit: "app-shop_postgres-1.service", Service: "shop_postgres", Instance: &api.Instance{Number: 1}},
		{Unit: "redis-1.service", Service: api.ServiceRedis, Shard: 1},
	}
	root := fstest.MapFS{}
	w := Watch{
		Root:     root,
		Ended:    Ended(t.TempDir()),
		Assigned: func() []api.Assignment { return assigned },
		Report:   func(r kind.Report) { r.Fill(&record) },
		Write:    func(string, string) error { return nil },
	}
	w.look(time.Now())

	root["proc/vmstat"] = &fstest.MapFile{Data: []byte("oom_kill 2\n")}
	for i, a := range assigned {
		if err := w.Ended.Leave(a.Unit, usage.Kills{Group: uint64(i + 1), Count: 1, Limit: limit}); err != nil {
			t.Fatal(err)
		}
	}
	w.look(time.Now())

	got := lists.Map(record.OutOfMemory, func(k api.MemoryKills) string { return k.Service })
	if want := []string{"shop_postgres", api.ServiceRedis}; !slices.Equal(got, want) {
		t.Errorf("it reports kills of %q, want %q", got, want)
	}
}
