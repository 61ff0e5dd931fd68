package redisservers

import (
	"slices"

	"devctl/api"
	"devctl/internal/kinds/capacity"
)

// awaits returns the lost nodes that a server waits for, if it waits for nothing else. ready is the number of its copies
// that run as requested.
func (s state) awaits(st api.RedisServerStatus, ready int) []string {
	serves := st.State == api.ServerRunning && (ready > 1 || !st.Durable) // alone, a durable copy refuses writes
	if !st.Deleted && (!serves || st.Problem == "") || s.awaited() == "" {
		return nil
	}
	d, current := s.Sorted()
	var nodes []string // that have data of the server, or should get some
	if st.Deleted {
		for volume, location := range s.Volumes {
			if node, _ := api.SplitLocation(location); st.CopyOf(volume) > 0 {
				nodes = append(nodes, node)
			}
		}
		ready = 0
	} else {
		for _, i := range capacity.Schedule(d, current).Instances {
			if i.Service.Name == st.Service() {
				nodes = append(nodes, i.Node.Name)
			}
		}
	}
	lost := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return !slices.Contains(d.Lost, node) })
	if ready+len(lost) != len(nodes) {
		return nil
	}
	slices.Sort(lost)
	return slices.Compact(lost)
}
