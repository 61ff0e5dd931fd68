package cluster

import (
	"testing"
	"time"
)

// TestProgress follows a replica that loses its primary and finds it again. The primary writes 10 bytes a second.
func TestProgress(t *testing.T) {
	t.Parallel()
	var p progress
	start := time.Unix(0, 0)
	for _, tt := range []struct {
		after            time.Duration
		primary, replica int64
		behind           time.Duration
	}{
		{1, 10, 10, 0},
		{2, 20, 18, 1}, // it has what the primary had a second ago
		{3, 30, 30, 0},
		{23, 230, 30, 20}, // it is back, but has received nothing yet
		{24, 240, 100, 21},
		{25, 250, 245, 1},
		{26, 250, 250, 0},
	} {
		now := start.Add(tt.after * time.Second)
		p.look(now, tt.primary, tt.replica)
		if behind := now.Sub(p.synced); behind != tt.behind*time.Second {
			t.Errorf("after %d s: %v behind, want %d s", tt.after, behind, tt.behind)
		}
	}
}
