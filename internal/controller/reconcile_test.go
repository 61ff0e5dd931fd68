package controller

import (
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/plan"
)

// TestFirstWrites checks that large assignments are written in more transactions. etcd would refuse the same one in every pass.
func TestFirstWrites(t *testing.T) {
	t.Parallel()
	for size, want := range map[int]int{1: batch, 100 << 10: 5, 600 << 10: 1} {
		op := plan.Operation{Kind: plan.Put, Assignment: api.Assignment{Node: "worker-1", Text: strings.Repeat("a", size)}}
		if got := len(firstWrites(slices.Repeat([]plan.Operation{op}, 40))); got != want {
			t.Errorf("%d assignments of %d bytes are written at once, want %d", got, size, want)
		}
	}
}
