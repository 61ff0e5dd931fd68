package usage

import (
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/units"
)

func TestRead(t *testing.T) {
	t.Parallel()
	const web = "app.slice/app-web.slice/app-web-1.service/"
	for name, files := range map[string]map[string]string{
		"version 1": {
			"cpuacct/cpuacct.usage": "9000000000\n", "memory/memory.usage_in_bytes": "5120\n", "memory/memory.stat": "inactive_file 1\ntotal_inactive_file 1024\n",
			"cpuacct/" + web + "cpuacct.usage": "2000000000\n", "memory/" + web + "memory.usage_in_bytes": "300\n", "memory/" + web + "memory.stat": "total_inactive_file 100\n",
			"cpuacct/system.slice/ended.service/tasks": "",
		},
		"both versions": {
			"cpuacct/cpuacct.usage": "9000000000\n", "unified/cpu.stat": "usage_usec 9000000\n", "memory/memory.usage_in_bytes": "4096\n",
			"unified/" + web + "cpu.stat": "usage_usec 2000000\n", "memory/" + web + "memory.usage_in_bytes": "200\n",
		},
		"version 2 in a container": {
			"cgroup.controllers": "", "cpu.stat": "usage_usec 9000000\nuser_usec 1\n", "memory.current": "5120\n", "memory.stat": "anon 7\ninactive_file 1024\n",
			web + "cpu.stat": "usage_usec 2000000\n", web + "memory.current": "300\n", web + "memory.stat": "inactive_file 100\n",
			web + "inner.service/cpu.stat": "usage_usec 1\n",
		},
		"version 2 on a machine": {
			"cgroup.controllers": "", "cpu.stat": "usage_usec 9000000\n", "memory.stat": "inactive_file 1024\n",
			web + "cpu.stat": "usage_usec 2000000\n", web + "memory.current": "200\n",
		},
	} {
		root := fstest.MapFS{
			"proc/uptime": {Data: []byte("60.50 1.00\n")},
			"proc/7/comm": {Data: []byte("podman\n")}, "proc/7/cmdline": {Data: []byte("podman\x00run\x00--name=app-web-1")},
			"proc/8/comm": {Data: []byte("podman\n")}, "proc/8/cmdline": {Data: []byte(strings.Join(units.Once(api.Service{}, "app-web-1.service", 1, false, nil), "\x00"))},
		}
		if strings.HasSuffix(name, "machine") {
			root["proc/meminfo"] = &fstest.MapFile{Data: []byte("MemTotal: 10 kB\nMemFree: 1 kB\nMemAvailable: 6 kB\n")}
		}
		for file, text := range files {
			root[cgroups+"/"+file] = &fstest.MapFile{Data: []byte(text)}
		}
		want := api.NodeUsage{
			CPU: 9 * time.Second, Memory: 4096, Uptime: 60500 * time.Millisecond, Processors: runtime.NumCPU(),
			Units: map[string]api.Usage{"app-web-1.service": {CPU: 2 * time.Second, Memory: 200}}, Commands: 1,
		}
		if root["proc/meminfo"] != nil {
			want.MemorySize = 10 << 10
		}
		got, err := Read(root)
		if diff := cmp.Diff(want, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
	if _, err := Read(fstest.MapFS{"proc/uptime": {Data: []byte("1 1")}}); err == nil {
		t.Error("a node without cgroups looks idle")
	}
}

func TestReadThisMachine(t *testing.T) {
	t.Parallel()
	if got, err := Read(os.DirFS("/")); err != nil || got.CPU <= 0 || got.Memory <= 0 || got.Uptime <= 0 {
		t.Errorf("got %+v: %v", got, err)
	}
}
