package main

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// idleTime is how long a stack gets no requests before its agents count as idle.
	idleTime = time.Minute

	maxResident = 20 // MB
	maxPrivate  = 6  // MB
)

// agentMemory prints the memory of a node's agent every second. An agent frees memory every 30 seconds, so one sample could be far
// too low.
const agentMemory = "pid=$(systemctl show --property MainPID --value devctl-agent.service); for i in $(seq 31); do cat /proc/$pid/smaps_rollup; sleep 1; done"

// memory measures the memory of the idle agent of every role, as the kernel counts it.
func (b *bench) memory() (section, error) {
	s := section{
		title: "Memory of an idle agent",
		text: fmt.Sprintf("The agent's memory in MB, as the kernel counts it, after %s without requests to the stack. Resident memory includes pages of the\n"+
			"program's file, which all agents on a machine share. Private memory is the cost of one more agent. Each value is the median of\n"+
			"31 seconds.", idleTime),
		head: []string{"node", "resident", "bound", "", "private", "bound", "", "anonymous"},
	}
	if err := b.stand(); err != nil {
		return s, err
	}
	progress("waiting until the agents are idle")
	select {
	case <-time.After(idleTime):
	case <-b.ctx.Done():
		return s, b.ctx.Err()
	}
	for _, node := range []string{"main-1", "worker-1", "data-1"} {
		rollup, err := b.onNode(node, agentMemory)
		if err != nil {
			return s, err
		}
		resident := megabytes(rollup, "Rss:")
		private := megabytes(rollup, "Private_Clean:") + megabytes(rollup, "Private_Dirty:")
		row := append([]string{node, fmt.Sprintf("%.1f", resident)}, atMost(resident, maxResident)...)
		row = append(append(row, fmt.Sprintf("%.1f", private)), atMost(private, maxPrivate)...)
		s.rows = append(s.rows, append(row, fmt.Sprintf("%.1f", megabytes(rollup, "Anonymous:"))))
	}
	return s, nil
}

// megabytes returns the median of one line in smaps files, which count in KiB.
func megabytes(rollups, field string) float64 {
	var samples []float64
	for line := range strings.Lines(rollups) {
		if rest, ok := strings.CutPrefix(line, field); ok {
			n, _ := strconv.ParseFloat(strings.Fields(rest)[0], 64)
			samples = append(samples, n*1.024/1000)
		}
	}
	return median(samples)
}
