package backups

import (
	"testing"

	"devctl/api"
	"devctl/internal/backup"
)

func TestReportOnPlace(t *testing.T) {
	t.Parallel()
	own := backup.Info{Name: "own", Secrets: &api.SealedSecrets{KeyID: "a"}}
	other := backup.Info{Name: "other", Secrets: &api.SealedSecrets{KeyID: "b"}}
	for want, kept := range map[PlaceReport][]backup.Info{
		{}:                                 {own, other},
		{LacksOwn: true}:                   nil,
		{Foreign: "other"}:                 {other, own},
		{Foreign: "other", LacksOwn: true}: {other},
	} {
		if got := reportOn(kept, "a"); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
