package statuscmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/bytesize"
	"devctl/internal/cli/output"
	"devctl/units"
)

// stackUse is the output of top.
type stackUse struct {
	Nodes []nodeUse `json:"nodes"`
	Units []unitUse `json:"units"`
	// Silent are the nodes that do not respond.
	Silent []string `json:"silent,omitempty"`
}

type nodeUse struct {
	Name       string          `json:"name"`
	CPU        *float64        `json:"cpu"` // busy processors; nil if it has just started
	Processors int             `json:"processors"`
	Memory     int64           `json:"memory"`
	MemorySize int64           `json:"memorySize,omitempty"`
	Disks      []api.DiskUsage `json:"disks,omitempty"`
}

type unitUse struct {
	Name   string   `json:"name"`
	Node   string   `json:"node"`
	CPU    *float64 `json:"cpu"` // as for a node
	Memory int64    `json:"memory"`
}

// unitOrders are the values of --sort.
var unitOrders = map[string]func(a, b unitUse) int{
	"cpu":    func(a, b unitUse) int { return cmp.Compare(*cmp.Or(b.CPU, new(0.0)), *cmp.Or(a.CPU, new(0.0))) },
	"memory": func(a, b unitUse) int { return cmp.Compare(b.Memory, a.Memory) },
	"name":   func(a, b unitUse) int { return cmp.Compare(a.Name, b.Name) },
}

// newStackUse returns the use between two readings. The units of the operating system only count for their node.
func newStackUse(st api.Status, before, after map[string]api.NodeUsage, order string) stackUse {
	use := stackUse{Nodes: []nodeUse{}, Units: []unitUse{}}
	for _, n := range slices.Concat(st.Nodes, st.Missing) {
		now, answers := after[n.Name]
		if !answers {
			use.Silent = append(use.Silent, n.Name)
			continue
		}
		node := nodeUse{Name: n.Name, Processors: now.Processors, Memory: now.Memory, MemorySize: now.MemorySize, Disks: now.Disks}
		load, known := now.Since(before[n.Name])
		if known {
			node.CPU = &load.Node
		}
		use.Nodes = append(use.Nodes, node)
		for name, counters := range now.Units {
			if !api.IsInstance(name) && !slices.ContainsFunc(n.Units, func(u api.UnitStatus) bool { return u.Name == name }) {
				continue
			}
			unit := unitUse{Name: name, Node: n.Name, Memory: counters.Memory}
			if cpu, known := load.Units[name]; known {
				unit.CPU = &cpu
			}
			use.Units = append(use.Units, unit)
		}
	}
	slices.SortStableFunc(use.Units, func(a, b unitUse) int { return cmp.Or(unitOrders[order](a, b), cmp.Compare(a.Name, b.Name)) })
	return use
}

func (u stackUse) lines(style output.Style) (lines []string) {
	if len(u.Silent) > 0 {
		lines = []string{style.Warn("not responding: ") + strings.Join(u.Silent, ", "), ""}
	}
	nodes := output.NewGrid("NODE", "CPU", "PROCESSORS", "MEMORY", "DISKS")
	for _, n := range u.Nodes {
		var disks []string
		for _, disk := range n.Disks {
			disks = append(disks, disk.Name+" "+fillText(disk.Used, disk.Size, style))
		}
		nodes.Row(n.Name, cpuText(n.CPU), fmt.Sprint(n.Processors), fillText(n.Memory, n.MemorySize, style), strings.Join(disks, ", "))
	}
	programs := output.NewGrid("UNIT", "NODE", "CPU", "MEMORY")
	for _, unit := range u.Units {
		_, instance := units.InstanceOf(unit.Name)
		programs.Row(cmp.Or(instance, strings.TrimSuffix(unit.Name, ".service")), unit.Node, cpuText(unit.CPU), bytesText(unit.Memory))
	}
	return slices.Concat(lines, nodes.Lines(), []string{""}, programs.Lines())
}

func cpuText(processors *float64) string {
	if processors == nil {
		return ""
	}
	return fmt.Sprintf("%.1f%%", *processors*100)
}

// fillText says how full something is, and marks it above nine tenths. size is 0 if it is unknown.
func fillText(used, size int64, style output.Style) string {
	if size == 0 {
		return bytesText(used)
	}
	text := bytesText(used) + "/" + bytesText(size)
	if used > size/10*9 {
		return style.Warn(text)
	}
	return text
}

// bytesText returns a size as one word, so that each column has one.
func bytesText(n int64) string { return strings.ReplaceAll(bytesize.Rounded(n), " ", "") }
