package ops

import (
	"testing"

	"devctl/api"
)

func TestLeavingCopiesDoNotVouchForEachOther(t *testing.T) {
	t.Parallel()
	f := api.FolderStatus{Copies: []api.CopyStatus{
		{Node: "data-1", Complete: true}, {Node: "data-4", Complete: true, SavedOn: []string{"data-5"}}, {Node: "data-5", Complete: true, SavedOn: []string{"data-4"}},
	}}
	if f.Needs("data-5") || !f.Needs("data-4", "data-5") {
		t.Error("only a copy that stays can stand in for one that leaves")
	}
}

func TestDiskOfACopyMayGoWhileAnotherOneStays(t *testing.T) {
	t.Parallel()
	one, both := []string{"data-3"}, []string{"data-3", "data-4"}
	replicated := Volume{Node: "data-3", Copies: []string{"data-3", "data-4"}}
	if !replicated.survives(one) || replicated.survives(both) || (Volume{Node: "data-3"}).survives(one) {
		t.Error("only a volume with a complete copy on another disk survives")
	}
}
