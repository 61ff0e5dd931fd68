package guard

import (
	"errors"
	"testing"

	"devctl/internal/engine"
	"devctl/stacks"
)

func TestTheOnlyEtcdKeepsItsDisk(t *testing.T) {
	t.Parallel()
	spec := &stacks.Spec{Network: stacks.Network{CIDR: "10.0.0.0/16", Zones: []string{"a"}}}
	for mains, want := range map[int]error{1: errOnlyEtcd, 3: nil} {
		spec.Nodes.Main.Count = mains
		if err := Check(spec, []Loss{{Name: stacks.EtcdDisk, Action: engine.OpReplace}}, []string{stacks.EtcdDisk}); !errors.Is(err, want) {
			t.Errorf("with %d main nodes: %v", mains, err)
		}
	}
}
