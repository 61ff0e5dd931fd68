package usage

import (
	"fmt"
	"syscall"
	"testing"
	"testing/fstest"
)

func TestMissesSignal(t *testing.T) {
	t.Parallel()
	const unit = "app-migrate_run-1.service"
	const interrupt, terminate = 0x2, 0x4000
	process := func(ids string, blocked, caught int) string {
		return fmt.Sprintf("Name:\tx\nNSpid:\t%s\nSigBlk:\t%016x\nSigIgn:\t%016x\nSigCgt:\t%016x\n", ids, blocked, 0, caught)
	}
	psql := process("11\t1", 0, interrupt)
	for name, tc := range map[string]struct {
		processes []string
		want      bool
	}{
		"no handler":        {[]string{psql}, true},
		"a handler":         {[]string{process("11\t1", 0, terminate)}, false},
		"it waits for one":  {[]string{process("11\t1", terminate, 0)}, false},
		"its child gets it": {[]string{psql, process("12\t2", 0, 0)}, false},
		"no container yet":  {nil, false},
	} {
		root := fstest.MapFS{"sys/fs/cgroup/cpu.stat": {}}
		ids := ""
		for id, status := range append(tc.processes, process("10", 0, 0)) { // the last one is podman
			root[fmt.Sprintf("proc/%d/status", id)] = &fstest.MapFile{Data: []byte(status)}
			ids += fmt.Sprintln(id)
		}
		root["sys/fs/cgroup/app.slice/app-migrate.slice/"+unit+"/cgroup.procs"] = &fstest.MapFile{Data: []byte(ids)}
		if got := MissesSignal(root, unit, syscall.SIGTERM); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
