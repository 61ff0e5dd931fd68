package postgresservers

import (
	"fmt"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

func TestOneCopyAtATime(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		states []string
		needed string // the nodes that must stay
		lags   bool
	}{
		{[]string{api.CopyPrimary}, "", false},
		{[]string{api.CopyDown}, "", true},
		{[]string{api.CopyPrimary, api.CopyReplica, api.CopyReplica}, "", false},
		{[]string{api.CopyPrimary, api.CopySyncing, api.CopyReplica}, "02", true},
		{[]string{api.CopyDown, api.CopyPrimary}, "1", true},
	} {
		s := api.PostgresServer{Name: "shop"}
		for n, state := range c.states {
			s.Copies = append(s.Copies, api.PostgresCopy{Node: fmt.Sprint(n), State: state})
		}
		needed := ""
		for _, node := range []string{"0", "1", "2", "3"} {
			if is, _ := needs(api.Status{Postgres: []api.PostgresServer{s}}, node); is {
				needed += node
			}
		}
		v := kind.View{Values: kind.Values{}}
		Key.Set(v.Values, List{All: []Server{{PostgresServer: s}}})
		if st := status(v); needed != c.needed || (len(st.Lagging) > 0) != c.lags || len(st.Problems) > 0 {
			t.Errorf("%v: the nodes %q are needed, and the status is %+v", c.states, needed, st)
		}
	}
}
