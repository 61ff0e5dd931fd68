package localcloud

import (
	"slices"
	"testing"

	"devctl/api"
	"devctl/test/size"
)

// TestWorkersWithData finds the data of a worker whose machine is gone. A deleted volume does not count.
func TestWorkersWithData(t *testing.T) {
	size.Long(t, "it boots two nodes")
	c := connect(t, alpha)
	nodes, _ := converge(t, c, group(t, c, alpha, api.RoleWorker, 2), false)
	for _, n := range nodes {
		on(t, c, n, "podman volume create data && echo kept >$(podman volume inspect --format {{.Mountpoint}} data)/note")
	}
	on(t, c, nodes["worker-1"], "podman volume rm data")
	if err := c.RemoveGroup(t.Context(), alpha.name, api.RoleWorker, func(string) {}); err != nil {
		t.Fatal(err)
	}
	if got, err := WorkersWithData(t.Context(), alpha.name); err != nil || !slices.Equal(got, []string{"worker-2"}) {
		t.Errorf("data is on %q: %v", got, err)
	}
}
