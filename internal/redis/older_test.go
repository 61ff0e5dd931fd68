package redis

import (
	"testing"

	"devctl/api"
)

func TestStaysOld(t *testing.T) {
	t.Parallel()
	const unit = "redis-1.service"
	assigned := func(config string) []api.Assignment {
		return []api.Assignment{{Node: "data-1", Unit: unit, Files: []api.File{{Content: config}}}}
	}
	old := assigned("port 1\n")
	current := assigned(OutputLimit + " " + SubscriberLimit(0))
	for name, tt := range map[string]struct {
		releases map[string]string
		assigned []api.Assignment
		want     bool
	}{
		"an old node":                  {releases: map[string]string{"data-1": "0.6.0"}, assigned: current, want: true},
		"a new node":                   {releases: map[string]string{"data-1": "0.7.0"}, assigned: old},
		"a silent node with old files": {assigned: old, want: true},
		"a silent node with new files": {assigned: current},
		"a node that has not joined":   {},
	} {
		if got := StaysOld(api.Deployment{Releases: tt.releases}, tt.assigned, "data-1", unit); got != tt.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
