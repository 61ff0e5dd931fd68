package usage

import (
	"slices"
	"testing"
	"testing/fstest"
)

func TestInstanceInEachVersion(t *testing.T) {
	t.Parallel()
	const unit = "app-web-1.service"
	for version, files := range map[string]map[string]string{
		"1": {
			"cpuacct/app.slice/" + unit + "/cgroup.procs":      "7\n8\n",
			"memory/app.slice/" + unit + "/memory.oom_control": "oom_kill_disable 0\nunder_oom 0\noom_kill 1\n",
		},
		"2": {
			"cpu.stat": "",
			"app.slice/app-web.slice/" + unit + "/payload/cgroup.procs": "7\n",
			"app.slice/app-web.slice/" + unit + "/runtime/cgroup.procs": "8\n",
			"app.slice/app-web.slice/" + unit + "/memory.events":        "oom 1\noom_kill 1\n",
			"app.slice/app-db-1.service/memory.events":                  "oom 1\noom_kill 0\n",
		},
	} {
		root := fstest.MapFS{}
		for name, text := range files {
			root[cgroups+"/"+name] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := Processes(root, unit); !slices.Equal(got, []string{"7", "8"}) {
			t.Errorf("version %s: the processes are %q", version, got)
		}
		if web, db := KillsOf(root, unit), KillsOf(root, "app-db-1.service"); web.Count != 1 || db.Count != 0 {
			t.Errorf("version %s: out of memory: web %v, db %v", version, web, db)
		}
	}
}
