package main

import (
	"fmt"
	"time"
)

const visitorsText = `The tutorial's app and an app with a pool run with PostgreSQL on three [servers](../guides/servers.md), in one instance each. The second one also uses Redis.
The spec is from ` + "`stack init`" + `. The servers are containers, and HAProxy is their [load balancer](../guides/servers.md#use-a-load-balancer). In planned events, it tries no second server.
Each app gets an order every 200 ms, as a POST on a new connection. A wait lasts from the start of a request until it, or a later one, has succeeded.
The apps boot at once, except in the releases. Each figure is from one run.

In a switchover, Patroni sleeps for a second after the old primary has stopped. All three servers share two processors with the clients, and WireGuard runs outside the kernel.

When a server dies, the load balancer sends it every third visitor until its checks fail. Here it tries another server after a second. Without that setting, those requests fail.
The requests at work on that server always fail. So does one query for each idle connection that a pool elsewhere had to the lost primary. A proxy cannot know whether they have arrived, so it must not repeat them.`

// visitorEvents has the words and the bound in seconds of each event of TestVisitorFigures. A bound of 0 is none.
var visitorEvents = map[string]struct {
	what  string
	bound float64
}{
	"good":     {"a good release of an app that boots in 15 s", 1},
	"crash":    {"a release that crashes after 15 s", 1},
	"resize":   {"`postgres update --memory`", 2},
	"reboot":   {"`devctl reboot` of all three servers", 2},
	"shutdown": {"a plain `reboot` on the server with the pool and the primary", 2},
	"death":    {"that server dies", 6},
}

// visit is what the clients have noticed of an event.
type visit struct {
	Event            string
	Longest          time.Duration
	Failed, Requests int
}

// visitors measures what a visitor notices of releases, reboots and a lost server.
func (b *bench) visitors() (section, error) {
	var visits []visit
	err := b.inLab("TestVisitorFigures", &visits)
	return visitorsSection(visits), err
}

func visitorsSection(visits []visit) section {
	s := section{title: "What a visitor notices", text: visitorsText, head: []string{"event", "failed requests", "longest wait", "bound", ""}}
	for _, v := range visits {
		event, bound := visitorEvents[v.Event], unbounded()
		if event.bound > 0 {
			bound = atMost(v.Longest.Seconds(), event.bound)
		}
		s.rows = append(s.rows, append([]string{event.what, fmt.Sprintf("%d of %d", v.Failed, v.Requests), seconds(v.Longest)}, bound...))
	}
	return s
}
