package main

import (
	"fmt"
	"time"
)

const visitorsText = `Three apps run on three [servers](../guides/servers.md), in one instance each. The tutorial's shop connects to PostgreSQL for each request, the second app has a pool and also uses Redis, and the blog has no database.
The spec is from ` + "`stack init`" + `. The servers are containers, and HAProxy is their [load balancer](../guides/servers.md#use-a-load-balancer). In planned events, it tries no second server.
Each app gets a POST on a new connection every 200 ms. A wait lasts from the start of a request until it, or a later one, has succeeded. The table has the longest wait of each app, from one run.
In the last row, the bound is for the blog's neighbours.

All three servers share two CPUs with the clients, and WireGuard runs outside the kernel.
A switchover consists of the drain, the stop of the old primary, and the promotion.

The server that dies has just got the primary, and may still lead etcd and the controllers. Their elections then take about six seconds, and only the next leader reschedules the apps.
Meanwhile, the load balancer sends it every third visitor until its health checks fail. Here it tries another server after a second. Without that setting, those requests fail.
The in-flight requests on that server always fail. So does one query for each idle connection that a pool elsewhere had to the failed primary. A proxy cannot know whether they have arrived, so it must not repeat them.`

const (
	shopHost = "shop.example.test"
	poolHost = "pool.example.test"
	blogHost = "blog.example.test"
)

var allHosts = []string{shopHost, poolHost, blogHost}

// visitorEvents has the words of each event of TestVisitorFigures, and the target for its longest wait in seconds.
var visitorEvents = map[string]struct {
	what  string
	bound float64
	apps  []string // to which the bound applies
}{
	"good":     {"a good release of the shop, which boots in 15 s", 1, allHosts},
	"crash":    {"a release of the shop that crashes after 15 s", 2, allHosts},
	"resize":   {"`postgres update --memory`", 2, allHosts},
	"reboot":   {"`devctl reboot` of all three servers", 2, allHosts},
	"shutdown": {"a plain `reboot` on the server with the pool and the primary", 4, allHosts},
	"death":    {"that server dies", 8, allHosts},
	"away":     {"a release of the blog while that server is offline", 0.2, []string{shopHost, poolHost}},
}

// visit is what the clients have noticed of an event.
type visit struct {
	Event            string
	Waits            map[string]time.Duration // by host
	Failed, Requests int
}

func (v visit) longestWait(hosts []string) (longest time.Duration) {
	for _, host := range hosts {
		longest = max(longest, v.Waits[host])
	}
	return longest
}

// visitors measures what a visitor notices of releases, reboots and a lost server.
func (b *bench) visitors() (section, error) {
	var visits []visit
	err := b.inLab("TestVisitorFigures", &visits)
	return visitorsSection(visits), err
}

func visitorsSection(visits []visit) section {
	s := section{title: "What a visitor notices", text: visitorsText, head: []string{"event", "failed requests", "shop", "pool", "blog", "bound", ""}}
	for _, v := range visits {
		event := visitorEvents[v.Event]
		row := []string{event.what, fmt.Sprintf("%d of %d", v.Failed, v.Requests)}
		for _, host := range allHosts {
			row = append(row, seconds(v.Waits[host]))
		}
		s.rows = append(s.rows, append(row, atMost(v.longestWait(event.apps).Seconds(), event.bound)...))
	}
	return s
}
