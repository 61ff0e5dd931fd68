package ops

import (
	"errors"
	"strings"
	"testing"

	"devctl/internal/engine"
	"devctl/stacks"
)

func TestRenewalOnlyChangesMachines(t *testing.T) {
	t.Parallel()
	last := &stacks.Outputs{Nodes: map[string]string{"data-1": "10.0.0.2"}}
	for change, allowed := range map[string]bool{
		"replace Droplet data-1": true, "create Droplet data-1": true, "update SpacesBucketObject mains": true,
		"update ProjectResources data": true, "same Firewall main": true,
		"delete Droplet data-1": false, "create Droplet data-2": false, "create Volume disk-data-1": false,
		"update Firewall main": false, "replace SpacesBucketObject data-config": false,
	} {
		words := strings.Fields(change)
		planned := []engine.Event{{Kind: engine.KindPlanned, Op: engine.Op(words[0]), Type: words[1], Name: words[2]}}
		if err := checkOnlyMachines(planned, last); allowed != (err == nil) {
			t.Errorf("%s: %v", change, err)
		}
	}
}

func TestTheOnlyEtcdKeepsItsDisk(t *testing.T) {
	t.Parallel()
	spec := &stacks.Spec{Network: stacks.Network{CIDR: "10.0.0.0/16", Zones: []string{"a"}}}
	for mains, want := range map[int]error{1: errOnlyEtcd, 3: nil} {
		spec.Nodes.Main.Count = mains
		if err := Guard(spec, []Loss{{Name: etcdDisk, Action: engine.OpReplace}}, []string{etcdDisk}); !errors.Is(err, want) {
			t.Errorf("with %d main nodes: %v", mains, err)
		}
	}
}
