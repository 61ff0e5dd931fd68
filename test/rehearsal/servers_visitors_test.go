package rehearsal

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/network"
	"devctl/units"
)

// slowShop is the README's Compose file. Its program boots for 15 s, and then starts the shop or crashes.
const slowShop = `services:
  web:
    build: .
    expose: [8080]
    environment: {GREETING: %q, BOOT: %s, CRASH: %q}
    x-devctl: {host: shop.localhost, postgres: shop}
`

// visit is what one client has noticed of an event.
type visit struct {
	Event    string        `json:"event"`
	Longest  time.Duration `json:"longest"` // from the start of a request until it, or a later one, has succeeded
	Failed   int           `json:"failed"`
	Requests int           `json:"requests"`
}

// visitors measures events on three servers with a moving address.
type visitors struct {
	*shop
	address string
	visits  []visit
}

// TestVisitorFigures measures for the part "visitors" of test/bench, because only a test can run a lab.
func TestVisitorFigures(t *testing.T) {
	if *figuresFile == "" {
		t.Skip("it only measures: run `make bench PARTS=visitors`")
	}
	lab.RunServers(t, func(l *lab.Servers) {
		v := &visitors{shop: newShop(l)}
		v.address, _ = network.OnLAN(50)
		l.RunSteps([]lab.Step{
			v.step("install", v.install),
			v.step("good", func() { v.measure("good", func() { v.Check(v.release("Second", "15s", "")) }) }),
			v.step("crash", func() { v.measure("crash", v.releaseCrash) }),
			v.step("quick", func() { v.Check(v.release("Third", "0s", "")) }),
			v.step("reboot", func() { v.disturb("reboot", func(name string) { v.must("reboot", name) }) }),
			v.step("shutdown", func() { v.disturb("shutdown", func(name string) { v.Reboot(v.nodes[name]) }) }),
			v.step("death", func() { v.disturb("death", v.kill) }),
		})
	})
}

func (v *visitors) install() {
	v.initStack(firstServer, "")
	program.Build(v.T, filepath.Join(v.Dir, "slow"), "./testdata/slow")
	v.Write("Dockerfile", "FROM scratch\nCOPY app slow /\nENTRYPOINT [\"/slow\"]\n")
	v.Write("compose.yaml", fmt.Sprintf(slowShop, "First", "0s", ""))
	v.nodes["main-2"], v.nodes["main-3"] = v.rent(secondServer), v.rent(thirdServer)
	v.listServers()
	v.set("endpoint", map[string]string{"address": v.address})
	v.Net.Resolve(shopHost, v.address)
	v.issuer.Resolve(v.T, v.address)
	v.must("up")
}

func (v *visitors) release(greeting, boot, crash string) error {
	v.Write("compose.yaml", fmt.Sprintf(slowShop, greeting, boot, crash))
	_, err := v.run("deploy")
	return err
}

func (v *visitors) releaseCrash() {
	if v.release("Broken", "15s", "yes") == nil {
		v.T.Fatal("the release that crashes is deployed")
	}
}

// disturb measures what happens to the server with the app, after that has also got the primary.
func (v *visitors) disturb(event string, do func(server string)) {
	st := v.waitHealthy()
	runsApp := func(u api.UnitStatus) bool { return units.IsFromCompose(u.Name) }
	name := st.Nodes[slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return slices.ContainsFunc(n.Units, runsApp) })].Name
	if primaryNode(st) != name {
		v.must("postgres", "switchover", "shop", "--to", name)
	}
	v.measure(event, func() { do(name) })
}

func (v *visitors) kill(name string) {
	v.Check(v.nodes[name].Kill())
	v.waitFor("the loss of "+name, func(st api.Status) bool { return slices.Contains(st.Lost(), name) })
}

// measure starts a request every 100 ms during an event, and until the shop takes orders again.
func (v *visitors) measure(event string, do func()) {
	v.waitHealthy()
	v.checkOrders(v.address)
	ctx, stop := context.WithCancel(v.T.Context())
	var requests []*request
	var all sync.WaitGroup
	patient := newCustomer(v.issuer.Roots)
	patient.client.Timeout = 2 * time.Minute
	all.Go(func() {
		for pace := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-pace {
			r := &request{begun: time.Now()}
			requests = append(requests, r)
			all.Go(func() {
				_, r.err = patient.request(v.T.Context(), http.MethodGet, "https://"+v.address)
				r.ended = time.Now()
			})
		}
	})
	func() {
		defer all.Wait()
		defer stop()
		do()
		v.checkOrders(v.address)
	}()
	v.visits = append(v.visits, summarize(event, requests))
	v.T.Logf("%+v", v.visits[len(v.visits)-1])
	figures, err := json.Marshal(v.visits)
	v.Check(err)
	v.Check(os.WriteFile(*figuresFile, figures, 0o600))
}

type request struct {
	begun, ended time.Time
	err          error
}

func summarize(event string, requests []*request) visit {
	out := visit{Event: event, Requests: len(requests)}
	var served time.Time // the first success of this request or a later one
	for _, r := range slices.Backward(requests) {
		if r.err != nil {
			out.Failed++
		} else if served.IsZero() || r.ended.Before(served) {
			served = r.ended
		}
		out.Longest = max(out.Longest, served.Sub(r.begun))
	}
	return out
}
