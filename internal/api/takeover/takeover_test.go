package takeover

import (
	"slices"
	"testing"
	"time"
)

func TestAClaimEnds(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 3, 3, 0, 0, 0, time.UTC)
	ids := []string{"i-1", "i-2"}
	for secret, want := range map[string][]string{
		"i-1 i-2": ids,
		Claim{ids, now.Add(time.Minute)}.String():  ids,
		Claim{ids, now.Add(-time.Minute)}.String(): nil,
	} {
		if got := Machines(secret, now); !slices.Equal(got, want) {
			t.Errorf("%q claims %q, want %q", secret, got, want)
		}
	}
}
