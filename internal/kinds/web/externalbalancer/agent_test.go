package externalbalancer

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"devctl/internal/proxy/haproxy"
	"devctl/test/poll"
)

// settle lets the agents look in turn, until these servers pass for several rounds. One must pass after each look.
func (l *lab) settle(want ...string) {
	l.t.Helper()
	poll.Until(l.t, fmt.Sprint("only ", want, " pass"), func() error {
		var err error
		for range 2 * sureLooks {
			for _, s := range l.servers {
				l.look(s)
				got := l.passing()
				if len(got) == 0 {
					l.t.Fatalf("no health port passes after a look of %s", s.name)
				}
				if !slices.Equal(got, want) {
					err = fmt.Errorf("%v pass", got)
				}
			}
		}
		return err
	})
}

func TestServersWithoutLinks(t *testing.T) {
	t.Parallel()
	l := newLab(t, "127.0.12", 3, tellClient)
	l.join()
	l.startBalancer(l.listen("127.0.12.9:17401", tlsPort, right))

	l.servers[2].linkDown.Store(true)
	l.settle("main-1", "main-2")

	l.servers[1].linkDown.Store(true) // that was the last link
	l.settle("main-1", "main-2", "main-3")

	l.servers[2].linkDown.Store(false)
	l.settle("main-1", "main-3")

	l.servers[1].linkDown.Store(false)
	l.settle("main-1", "main-2", "main-3")
}

func TestTwoServersLoseTheirLink(t *testing.T) {
	t.Parallel()
	l := newLab(t, "127.0.13", 2, tellClient)
	l.join()
	l.startBalancer(l.listen("127.0.13.9:17401", tlsPort, right))

	l.servers[0].linkDown.Store(true)
	for range sureLooks { // the other one has not noticed yet
		l.look(l.servers[0])
	}
	if got := l.passing(); !slices.Equal(got, []string{"main-2"}) {
		t.Fatalf("%v pass, want main-2", got)
	}
	l.settle("main-1", "main-2")
}

func TestFirstServerAfterAPowerCutIgnoresABrokenApp(t *testing.T) {
	t.Parallel()
	for network, servers := range map[string]int{"127.0.14": 1, "127.0.15": 3} {
		l := newLab(t, network, servers, tellClient)
		l.app.Close()
		for _, s := range l.servers {
			poll.Until(t, s.name+" finds the app down", func() error {
				stats, err := haproxy.AskSiteStats(t.Context(), string(s.health))
				if err == nil && reachesAll(stats) {
					return errors.New("it is up")
				}
				return err
			})
			l.look(s)
		}

		if got := l.passing(); !slices.Equal(got, []string{"main-1"}) {
			t.Errorf("of %d servers, %v pass; want main-1", servers, got)
		}
	}
}

func TestLastServerDoesNotLeave(t *testing.T) {
	t.Parallel()
	l := newLab(t, "127.0.16", 2, tellClient)
	last := l.servers[0]
	must(t, last.health.Pass(t.Context(), last.name))

	must(t, last.leave(t.Context(), last.address, l.log()))
	if got := l.passing(); !slices.Equal(got, []string{last.name}) {
		t.Errorf("%v pass, want %s", got, last.name)
	}
}
