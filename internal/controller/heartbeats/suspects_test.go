package heartbeats

import (
	"context"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/api/nodecall"
)

func TestSuspectsAreLateAndSilent(t *testing.T) {
	t.Parallel()
	var live []api.NodeRecord
	for _, name := range []string{"punctual", "busy", "lost", "unheard"} {
		live = append(live, api.NodeRecord{Name: name, Address: name})
	}
	var s Suspects
	s.Among(live)
	now := time.Now()
	s.Hear("punctual", now)
	s.Hear("busy", now.Add(-overdue))
	s.Hear("lost", now.Add(-overdue))
	silent := func(_ context.Context, address string) bool { return address != "busy" }
	if news := s.look(t.Context(), now, silent); !news || !slices.Equal(s.Among(live), []string{"lost", "unheard"}) {
		t.Errorf("the suspects are %q; news: %t", s.Among(live), news)
	}
	s.Hear("lost", now)
	if news := s.look(t.Context(), now, silent); news || !slices.Equal(s.Among(live), []string{"unheard"}) {
		t.Errorf("after a heartbeat, the suspects are %q; news: %t", s.Among(live), news)
	}
	if nodecall.IsSilent(t.Context(), "127.0.0.99") {
		t.Error("a machine without an agent counts as silent")
	}
}
