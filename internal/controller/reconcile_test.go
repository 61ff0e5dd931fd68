package controller

import (
	"testing"
	"time"

	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/heartbeats"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
	"devctl/test/poll"
)

func TestRecordsEndWithTheirMachine(t *testing.T) {
	t.Parallel()
	s := controllertest.WholeState()
	s.Drains = map[string]string{"worker-1": "machine-of-worker-1", "worker-2": "machine-of-worker-2"}
	s.Told.Floods, s.Told.Clocks = []string{"worker-1"}, map[string]time.Duration{"worker-1": time.Hour}
	s.Told.Units = map[string]state.ToldUnit{"worker-1/haproxy.service": {Hash: "failed"}}
	controllertest.Record(&s, "worker-1").ID = "successor"
	l := &leader{Term: controllertest.Lead(t), monitor: heartbeats.NewMonitor(controllertest.Noon)}
	poll.Until(t, "the drains are stored", func() error {
		return l.Keys().Put(t.Context(), discovery.DrainedKey, []byte(state.Encode(s.Drains)))
	})
	if err := l.forgetMachines(t.Context(), &s); err != nil || len(s.Told.Floods)+len(s.Told.Clocks)+len(s.Told.Units) > 0 {
		t.Errorf("left: %+v: %v", s.Told, err)
	}
	if after, err := l.Read(t.Context()); err != nil || state.Encode(after.Drains) != `{"worker-2":"machine-of-worker-2"}` {
		t.Errorf("drains: %v: %v", after.Drains, err)
	}
}
