package disruption

import (
	"context"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

func TestTwoCallersKeepTheQuorum(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		first, second Turn
		waitsFor      string
	}{
		"two admins":          {Turn{Holder: "alice"}, Turn{Holder: "bob"}, "the turn of main-1 by alice"},
		"two scripts":         {Turn{}, Turn{}, "the turn of main-1"},
		"an update continues": {Turn{Holder: "alice"}, Turn{Holder: "alice"}, ""},
		"a script after that": {Turn{Holder: "alice"}, Turn{}, "the turn of main-1 by alice"},
	} {
		t.Run(name, func(t *testing.T) {
			k := keeperOfThreeServers()
			if first, err := k.take(t.Context(), api.TurnRequest{Nodes: []string{"main-1"}}, tc.first); !first.Granted {
				t.Fatal(first, err)
			}

			second, err := k.take(t.Context(), api.TurnRequest{Nodes: []string{"main-2"}}, tc.second)
			if err != nil || second.Granted != (tc.waitsFor == "") || !strings.Contains(strings.Join(second.Objections, "\n"), tc.waitsFor) {
				t.Errorf("the second answer is %+v: %v", second, err)
			}
		})
	}
}

// keeperOfThreeServers returns one whose members all keep running.
func keeperOfThreeServers() keeper {
	var stored []byte
	store := kind.Store(func(_ context.Context, _ string, change func([]byte) ([]byte, error)) (err error) {
		stored, err = change(stored)
		return err
	})
	status := threeServers().Status
	status.Etcd.Voters = []string{"main-1", "main-2", "main-3"}

	survey := func(context.Context, ...string) (kind.State, api.Status, kind.Store, error) {
		s := kind.State{Time: time.Now(), Values: kind.Values{}}
		return s, status, store, turnsKey.Decode(s.Values, stored)
	}
	return keeper{kind.Controller{Store: store, Survey: survey}}
}
