package controller

import (
	"testing"

	"devctl/api"
)

func TestDrainWaitsUntilInstancesHaveStopped(t *testing.T) {
	t.Parallel()
	proxy := api.UnitStatus{Name: "services-proxy.service", Active: "active"}
	for name, tc := range map[string]struct {
		record api.NodeRecord
		waits  bool
	}{
		"none is left":     {api.NodeRecord{Units: []api.UnitStatus{proxy}}, false},
		"one stops":        {api.NodeRecord{Units: []api.UnitStatus{proxy, {Name: "app-queue-1.service", Active: "deactivating"}}}, true},
		"too many to list": {api.NodeRecord{Instances: &api.Summary{Count: 20}}, true},
	} {
		s := newStory(t).state
		tc.record.Identity = s.nodes[0].Identity
		s.nodes[0] = tc.record
		s.units = unitsOf(s.nodes, nil)
		if left := s.left(tc.record.Name); len(left.Moving) > 0 != tc.waits {
			t.Errorf("%s: %+v", name, left)
		}
	}
}
