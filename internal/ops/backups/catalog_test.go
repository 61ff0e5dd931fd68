package backups_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"devctl/internal/backup"
	"devctl/internal/clouds/driver"
	"devctl/internal/ops/backups"
	"devctl/stacks"
)

func TestAnOlderBackupDoesNotPassForADamagedOne(t *testing.T) {
	t.Parallel()
	noon := time.Date(2026, 1, 3, 12, 0, 0, 0, time.UTC)
	intact := backup.Info{Name: backup.Name(noon), Time: noon}
	older, newer := backup.Name(noon.Add(-time.Hour)), backup.Name(noon.Add(time.Hour))
	for name, tc := range map[string]struct {
		damaged, wanted string
		refused         bool
	}{
		"an older one is damaged": {damaged: older},
		"a newer one is damaged":  {damaged: newer, refused: true},
		"the user names it":       {damaged: newer, wanted: intact.Name},
	} {
		list := func(context.Context, *stacks.Spec) ([]backup.Info, error) {
			return []backup.Info{intact}, backup.Unreadable{tc.damaged}
		}
		catalog := backups.Catalog{Spec: &stacks.Spec{Stack: "prod"}, Home: t.TempDir(), Cloud: driver.Driver{Backups: list}}
		chosen, err := catalog.Choose(t.Context(), tc.wanted, nil)
		if tc.refused && (err == nil || !strings.Contains(err.Error(), newer)) {
			t.Errorf("%s: got %v, want a refusal that names it", name, err)
		}
		if !tc.refused && (err != nil || chosen.Name != intact.Name) {
			t.Errorf("%s: got %q, %v", name, chosen.Name, err)
		}
	}
}
