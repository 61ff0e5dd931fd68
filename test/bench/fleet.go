package main

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
)

const fewWorkers, manyWorkers = 30, 300

// maxFleetGrowth bounds the cost of ten times the workers.
const maxFleetGrowth = 12

// fleetUsage is a line that the program in the folder fleet prints.
type fleetUsage struct {
	Step                               string
	Time, ControllerMemory, EtcdMemory float64
}

// fleet measures how the cost of the controllers grows with the size of a stack.
func (b *bench) fleet() (section, error) {
	s := section{
		title: "The controllers of a large stack",
		text: "Three real controllers and etcd members, with simulated agents whose units are ready at once. For each worker, there is one HTTP service\n" +
			"with 10 instances. Each tenth service uses `start-first`. Memory is the peak of one process.\n" +
			"Each size runs once. [A decision](../dev/decisions/etcd.md#large-files-are-stored-once) says what grows faster than the stack, and why.",
		head: []string{"what", fmt.Sprint(manyWorkers, " workers"), fmt.Sprint(fewWorkers, " workers"), "ratio", "bound", ""},
	}
	if err := b.destroy(); err != nil {
		return s, err
	}
	few, err := b.runFleet(fewWorkers)
	if err != nil {
		return s, err
	}
	many, err := b.runFleet(manyWorkers)
	if err != nil {
		return s, err
	}
	row := func(what, format string, many, few float64) {
		cells := []string{what, fmt.Sprintf(format, many), fmt.Sprintf(format, few), fmt.Sprintf("%.1f", many/few)}
		s.rows = append(s.rows, append(cells, atMost(many/few, maxFleetGrowth)...))
	}
	for i, m := range many {
		f := few[i]
		if !strings.HasPrefix(m.Step, "idle") {
			row(m.Step+": time", "%.1f s", m.Time, f.Time)
		}
	}
	m, f := many[len(many)-1], few[len(few)-1]
	row("memory of a controller", "%.0f MB", m.ControllerMemory, f.ControllerMemory)
	row("memory of an etcd member", "%.0f MB", m.EtcdMemory, f.EtcdMemory)
	return s, nil
}

// runFleet runs another program, because the providers' SDKs in this one would count as the controllers' memory.
func (b *bench) runFleet(workers int) (steps []fleetUsage, err error) {
	progress("%d simulated workers", workers)
	program := filepath.Join(b.dir, "fleet")
	if err := b.goBuild("./test/bench/fleet", program); err != nil {
		return nil, err
	}
	out, err := b.checkout().command(program, "-workers", fmt.Sprint(workers))
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal([]byte("["+strings.ReplaceAll(out, "\n", ",")+"]"), &steps)
	return steps, err
}
