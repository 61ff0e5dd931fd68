package etcdmaintenance

import (
	"strings"
	"testing"

	"devctl/internal/controller/store"
)

func TestLeaderAvoidsPrimaries(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ primaries, resting, down, want string }{
		{primaries: "b"},
		{primaries: "a", want: "b"},
		{primaries: "a b", want: "c"},
		{primaries: "a b c"},
		{primaries: "a", resting: "b", want: "c"},
		{primaries: "a", down: "c"},
	} {
		var members []store.Member
		for _, name := range []string{"a", "b", "c"} {
			members = append(members, store.Member{Name: name, Leader: name == "a", Healthy: name != c.down})
		}
		if _, next, _ := betterLeader(members, strings.Fields(c.primaries), strings.Fields(c.resting)); next.Name != c.want {
			t.Errorf("%+v: the next leader is %q", c, next.Name)
		}
	}
}
