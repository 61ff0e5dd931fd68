package digitalocean

import (
	"fmt"
	"testing"
)

// TestBackupKey checks that the key is the only new resource, so no machine changes and the bucket outlives the stack.
func TestBackupKey(t *testing.T) {
	t.Parallel()
	o := options()
	before := run(t, o)
	o.Backups = "kept"
	made := run(t, o)
	if got := fmt.Sprint(made["SpacesKey backups"].Inputs["grants"]); got != "[map[bucket:kept permission:readwrite]]" || len(made) != len(before)+1 {
		t.Errorf("the key has the grants %s, and there are %d new resources", got, len(made)-len(before))
	}
}
