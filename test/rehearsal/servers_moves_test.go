package rehearsal

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/test/program"
	"devctl/units"
)

const (
	poolHost = "pool.example.test"
	// blogHost belongs to a service without a database. It stores no orders.
	blogHost = "blog.example.test"
)

// poolService writes to the shop's table, in one instance.
const poolService = `  pool:
    build: pool
    expose: [8080]
    x-devctl: {host: ` + poolHost + `, postgres: shop, redis: cache}
`

// writePool adds the service with a pool to the Compose file.
func (s *shop) writePool() {
	program.Build(s.T, filepath.Join(s.Dir, "pool", "pooled"), "./testdata/pooled")
	s.Write("pool/Dockerfile", "FROM scratch\nCOPY pooled /\nENTRYPOINT [\"/pooled\"]\n")
	s.Write("compose.yaml", s.composeFile()+poolService)
}

func (s *shop) composeFile() string {
	compose, err := os.ReadFile(filepath.Join(s.Dir, "compose.yaml"))
	s.Check(err)
	return string(compose)
}

func (s *shop) hasPool() bool { return strings.Contains(s.composeFile(), poolService) }

func (s *shop) deployPool() {
	if !s.hasPool() {
		s.Net.Resolve(poolHost, s.entry())
		s.writePool()
		s.must("deploy")
	}
}

// entry returns the address at which visitors arrive.
func (s *shop) entry() string {
	if s.balancer != nil {
		return s.balancer.ipv4
	}
	return cmp.Or(s.address, s.nodes["main-1"].IPv4)
}

// restartOnlyPrimary gives PostgreSQL a new unit, and then a setting that needs a restart. It also restarts the proxies.
func (s *shop) restartOnlyPrimary() {
	s.deployPool()
	s.failsNothing("a new unit", s.resize)
	s.failsNothing("a setting", func() { s.must("postgres", "update", "shop", "--set", "track_activity_query_size=2048") })
	s.failsNothing("a restart of the proxies", func() { s.Sh(s.nodes["main-1"], restartProxies) })
}

// restartProxies queues the jobs as the agent does for a new image, and waits for them.
const restartProxies = "systemctl restart --no-block " + units.ServicesProxyName + "; systemctl restart " + units.DatabaseProxyName +
	"; systemctl start " + units.ServicesProxyName

// moveEverything moves the primary, the instances and the visitors in each planned way.
func (s *shop) moveEverything() {
	s.deployPool()
	s.failsNothing("a new unit", s.resize)
	s.failsNothing("a reboot of all servers", func() { s.must("reboot") })
	s.failsNothing("a switchover and a plain reboot", func() {
		s.Reboot(s.nodes[s.gather()])
		s.waitHealthy()
	})
}

// killPrimary cuts the power of the server with the primary and the pool. Only the requests at work there may fail.
func (s *shop) killPrimary() (v visit, powerOn func()) {
	s.balancer.afterFailure = tryAnother
	s.balancer.restart(true)
	s.awaitBalancer()
	name := s.gather()
	s.waitHealthy()
	var died time.Time
	v = s.watch("death", func() {
		s.Check(s.nodes[name].Kill())
		died = time.Now()
		s.waitFor("the loss of "+name, func(st api.Status) bool { return slices.Contains(st.Lost(), name) })
	})
	if v.lastFailure.After(died) {
		s.T.Errorf("a request has failed that has begun %s after the death", v.lastFailure.Sub(died))
	}
	return v, func() { s.Check(s.nodes[name].PowerOn()) }
}

// visit is what the clients have noticed of an event.
type visit struct {
	Event    string                   `json:"event"`
	Longest  time.Duration            `json:"longest"` // from the start of a request until it, or a later one, has succeeded
	Waits    map[string]time.Duration `json:"waits"`   // the same for each host
	Failed   int                      `json:"failed"`
	Requests int                      `json:"requests"`

	lastFailure time.Time // when the last request that has failed has begun
}

type request struct {
	item         string
	begun, ended time.Time
	err          error
}

// watch sends orders to the shop and to the pool during an event, and until both take orders again. No order may be
// stored twice, and each confirmed one must be stored.
func (s *shop) watch(event string, do func()) visit {
	address := s.entry()
	clients := []*customer{newCustomer(s.issuer.Roots)}
	if s.hasPool() {
		clients = append(clients, newCustomerOf(poolHost, s.issuer.Roots))
	}
	if strings.Contains(s.composeFile(), blogHost) {
		clients = append(clients, newCustomerOf(blogHost, s.issuer.Roots))
	}

	awaitOrders := func() {
		for _, c := range clients {
			c := newCustomerOf(c.host, s.issuer.Roots)
			s.Until("an order at "+c.host, func() error {
				_, err := c.request(s.T.Context(), http.MethodPost, "https://"+address+"/?item=probe")
				return err
			})
		}
	}
	awaitOrders()

	requests := make([][]*request, len(clients))
	ctx, stop := context.WithCancel(s.T.Context())
	var all sync.WaitGroup
	for i, c := range clients {
		c.client.Timeout = time.Minute
		all.Go(func() { requests[i] = orderUntil(ctx, c, address) })
	}
	func() {
		defer all.Wait()
		defer stop()
		do()
		awaitOrders()
	}()

	stored := s.Devctl("postgres", "connect", "-s", "prod", "shop", "-Atc", takeOrders)
	total := visit{Event: event, Waits: map[string]time.Duration{}}
	for i, c := range clients {
		if c.host != blogHost {
			s.checkStoredOnce(requests[i], stored)
		}
		one := s.summarize(c.host, requests[i])
		total.Longest = max(total.Longest, one.Longest)
		total.Waits[c.host] = one.Longest
		total.Failed += one.Failed
		total.Requests += one.Requests
		if one.lastFailure.After(total.lastFailure) {
			total.lastFailure = one.lastFailure
		}
	}
	s.T.Logf("visitors: %s: %d of %d requests fail, and the longest wait is %s", event, total.Failed, total.Requests, total.Longest)
	return total
}

// takeOrders returns and deletes those of watch. The shop sends all orders with each answer, so it would get slower.
const takeOrders = `DELETE FROM orders WHERE item ~ '^([ps][0-9]+|probe)$' RETURNING item`

// orderUntil starts an order every 200 ms, and returns when all have ended.
func orderUntil(ctx context.Context, c *customer, address string) (requests []*request) {
	var running sync.WaitGroup
	defer running.Wait()
	for pace := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-pace {
		r := &request{begun: time.Now()}
		r.item = fmt.Sprintf("%.1s%d", c.host, r.begun.UnixMilli()%1e8)
		requests = append(requests, r)
		running.Go(func() {
			_, r.err = c.request(context.WithoutCancel(ctx), http.MethodPost, "https://"+address+"/?item="+r.item)
			r.ended = time.Now()
		})
	}
	return requests
}

func (s *shop) checkStoredOnce(requests []*request, stored string) {
	rows := map[string]int{}
	for item := range strings.FieldsSeq(stored) {
		rows[item]++
	}
	for _, r := range requests {
		if rows[r.item] > 1 || rows[r.item] == 0 && r.err == nil {
			s.T.Errorf("the order of %s has %d rows; its error: %v", r.begun.Format(time.StampMilli), rows[r.item], r.err)
		}
	}
}

// summarize also logs the requests that have failed.
func (s *shop) summarize(host string, requests []*request) (out visit) {
	out.Requests = len(requests)
	var served time.Time // the first success of this request or a later one
	var slowest *request
	for _, r := range slices.Backward(requests) {
		if r.err != nil {
			out.Failed++
			out.lastFailure = cmp.Or(out.lastFailure, r.begun)
			s.T.Logf("%s, %s, after %s: %v", host, r.begun.Format(time.StampMilli), r.ended.Sub(r.begun), r.err)
		} else if served.IsZero() || r.ended.Before(served) {
			served = r.ended
		}
		if served.Sub(r.begun) > out.Longest {
			out.Longest = served.Sub(r.begun)
			slowest = r
		}
	}
	if slowest != nil {
		s.T.Logf("%s: the longest wait has begun at %s, and taken %s", host, slowest.begun.Format(time.StampMilli), out.Longest)
	}
	return out
}

// failsNothing is watch for a planned event.
func (s *shop) failsNothing(event string, do func()) {
	if v := s.watch(event, do); v.Failed > 0 {
		s.T.Errorf("%s fails %d of %d requests", event, v.Failed, v.Requests)
	}
}

// resize gives PostgreSQL another amount of memory, which restarts all of its members.
func (s *shop) resize() {
	memory := s.waitHealthy().Postgres[0].Memory>>20 + 64
	s.must("postgres", "update", "shop", "--memory", fmt.Sprint(memory, "MiB"))
}

// gather makes the server with the pool that of the primary, and returns its name.
func (s *shop) gather() string {
	st := s.waitHealthy()
	isPool := func(u api.UnitStatus) bool { return units.IsFromCompose(u.Name) && strings.Contains(u.Name, "pool") }
	name := st.Nodes[slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return slices.ContainsFunc(n.Units, isPool) })].Name
	if primaryNode(st) != name {
		s.must("postgres", "switchover", "shop", "--to", name)
	}
	return name
}
