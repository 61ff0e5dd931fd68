package main

import (
	"fmt"
	"time"
)

const visitorsText = `The tutorial's app runs in one instance with PostgreSQL on three [servers](../guides/servers.md), with the spec from
` + "`stack init`" + ` and an [address that moves](../guides/servers.md#lead-clients-to-a-server-that-answers). The servers are containers.
One client starts a request every 100 ms, each with a new connection and a query. A wait lasts from the start of a request until it, or a later one, has succeeded.
The app boots at once, except in the releases. Each figure is from one run.

The journals show where the time goes. Before a primary hands over, PostgreSQL pads its last file of WAL to 16 MiB and sends it to both replicas.
That takes about 3 s here, where WireGuard runs outside the kernel. Meanwhile it also refuses new connections.
A dead server counts as lost after 8 s, and the app's only instance then [starts on another one](#a-service-leaves-a-lost-worker).
Requests from before that fail. All three servers share two processors with the client and with Docker's builds.`

// visitorEvents has the words and the bound in seconds of each event of TestVisitorFigures. A bound of 0 is none.
var visitorEvents = map[string]struct {
	what  string
	bound float64
}{
	"good":     {"a good release of an app that boots in 15 s", 1},
	"crash":    {"a release that crashes after 15 s", 1},
	"reboot":   {"`devctl reboot` of the server with the app and the primary", 2},
	"shutdown": {"a plain `reboot` on that server", 0},
	"death":    {"that server dies", 8},
}

// visit is what the client has noticed of an event.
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
