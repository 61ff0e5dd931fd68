package agent

import (
	"testing"
	"time"

	"devctl/api"
)

func TestHeartbeatHasTheAgeOfOldStates(t *testing.T) {
	t.Parallel()
	b := newBoard(nil)
	b.setUnits(nil, []api.UnitStatus{{Name: "etcd.service"}}, nil, nil)
	b.seen = b.seen.Add(-staleAge - time.Second)
	var old, fresh api.NodeRecord
	if b.record(&old); !old.UnitsSeen.Equal(b.seen) {
		t.Errorf("old states were seen at %v, want %v", old.UnitsSeen, b.seen)
	}
	b.setUnits(nil, []api.UnitStatus{{Name: "etcd.service"}}, nil, nil)
	if b.record(&fresh); !fresh.UnitsSeen.IsZero() {
		t.Errorf("fresh states have the time %v", fresh.UnitsSeen)
	}
}
