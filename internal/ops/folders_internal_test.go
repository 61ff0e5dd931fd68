package ops

import "testing"

func TestDiskOfACopyMayGoWhileAnotherOneStays(t *testing.T) {
	t.Parallel()
	one, both := []Loss{{Name: "data-3"}, {Name: "disk-data-3"}}, []Loss{{Name: "disk-data-3"}, {Name: "disk-data-4"}}
	replicated := Volume{Node: "data-3", Copies: []string{"data-3", "data-4"}}
	if !replicated.survives(one) || replicated.survives(both) || (Volume{Node: "data-3"}).survives(one) {
		t.Error("only a volume with a complete copy on another disk survives")
	}
}
