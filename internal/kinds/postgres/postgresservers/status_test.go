package postgresservers

import (
	"fmt"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

func TestStallStartsAgain(t *testing.T) {
	t.Parallel()
	begun := time.Unix(1000, 0)
	first := stall{}.next(7, begun)
	for name, c := range map[string]struct {
		position int64
		after    time.Duration
		again    bool
	}{"it stays": {7, time.Second, false}, "it has moved": {8, time.Second, true}, "after an outage": {7, time.Hour, true}} {
		if got := first.next(c.position, begun.Add(c.after)); got.since.After(begun) != c.again {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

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
			if is, _ := needs(api.Status{Postgres: []api.PostgresServer{s}}, api.Identity{Name: node}); is {
				needed += node
			}
		}
		v := kind.View{Values: kind.Values{}}
		Key.Set(v.Values, List{All: []Server{{PostgresServer: s}}})
		if st := status(v); needed != c.needed || (len(st.Lagging) > 0) != c.lags || len(st.Conditions.Blocking()) > 0 {
			t.Errorf("%v: the nodes %q are needed, and the status is %+v", c.states, needed, st)
		}
	}
}
