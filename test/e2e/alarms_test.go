package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
)

const (
	alarmReceivers = "  devctl:alarms:\n    webhook: {}\n    ping: {}\n"
	alarmActions   = `    rules:
      - {name: Busy, expr: 'vector(1)', summary: too many orders}
      - {name: Ambiguous, expr: 'up + on() up'}
    growServices: [{alarm: Busy, service: web, max: 4, cooldown: 1h}]
    growRedis: [{alarm: Busy, server: cache, by: 8MiB, max: 1GiB, cooldown: 1h}]
`
	alarmTask = `  page:
    build: web
    command: [wake, the, team]
    x-devctl: {alarm: {names: [Test]}}
`
)

// alarmInbox collects what a stack's webhook gets, and the stack's events.
type alarmInbox struct {
	mu    sync.Mutex
	lines []string
}

// withAlarms sends the alarms of a stack to this machine. The stack needs the service web, and later the Redis server cache.
func (s *stack) withAlarms(t *testing.T) *alarmInbox {
	t.Helper()
	s.editSpec(t, "config:\n", "config:\n"+alarmReceivers)
	s.write(t, "stacks/team.yaml", s.read(t, "stacks/team.yaml")+alarmTask)
	s.write(t, "alarms.secrets", fmt.Sprintf("alarms-webhook-url=http://%s/\nalarms-ping-url=http://%[1]s/\n", s.inboxAddress()))
	s.must(t, "secrets", "import", "alarms.secrets")
	return &alarmInbox{}
}

func (s *stack) inboxAddress() string { return s.address(1) + ":18243" }

func (in *alarmInbox) add(line string) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.lines = append(in.lines, line)
}

func (in *alarmInbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var message struct {
		Status            string
		CommonLabels      struct{ Alertname, Node string }
		CommonAnnotations struct{ Summary string }
	}
	if json.NewDecoder(r.Body).Decode(&message) == nil {
		labels := message.CommonLabels
		in.add(fmt.Sprintf("webhook: %s %s %s: %s", labels.Alertname, message.Status, labels.Node, message.CommonAnnotations.Summary))
	}
}

// with returns the lines that contain a text.
func (in *alarmInbox) with(text string) []string {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(in.lines), func(line string) bool { return !strings.Contains(line, text) })
}

func (in *alarmInbox) await(t *testing.T, texts ...string) {
	t.Helper()
	for _, text := range texts {
		poll.Until(t, text, func() error {
			if len(in.with(text)) == 0 {
				return fmt.Errorf("got %q and %q", in.with("webhook"), in.with("alarm"))
			}
			return nil
		})
	}
}

// steps needs a stack that has had no fault. Its spec must have mailReceiver, PostgreSQL and the app shop.
func (in *alarmInbox) steps(t *testing.T, s *stack) {
	l, err := net.Listen("tcp", s.inboxAddress())
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: in}
	defer server.Close()
	go func() { _ = server.Serve(l) }()
	mail, err := net.Listen("tcp", s.mailAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer mail.Close()
	go func() {
		for conn, err := mail.Accept(); err == nil; conn, err = mail.Accept() {
			go in.serveMail(conn)
		}
	}()

	c, err := s.dial()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for last := int64(0); ctx.Err() == nil; {
			_ = c.Events(ctx, last, func(e api.Event) error { // it may give up during a fault
				last = e.Seq
				in.add(e.Message)
				return nil
			})
		}
	}()
	s.step(t, "alarms arrive and act, and a planned restart raises none", in.alarmsAct)
	s.step(t, "a killed leader raises an alarm, and nothing happens twice", in.leaderIsKilled)
	s.step(t, "growth outlasts a deployment, until a user undoes it", growthStays)
	s.step(t, "each fault of an app arrives once and resolves, and usual work sends nothing", in.conditionsArrive)
}

var happensOnce = []string{
	"webhook: Busy firing", "webhook: Test firing", "mail: Test firing", "Busy grows web", "Busy grows Redis server cache", "page has run",
}

func (in *alarmInbox) alarmsAct(t *testing.T, s *stack) {
	st := s.complete(t)
	docker(t, "restart", node(t, st, "main-2").ID)
	s.healthy(t, len(st.Nodes), time.Now())
	s.editSpec(t, alarmReceivers, alarmReceivers+alarmActions)
	s.must(t, "deploy", "--yes")
	r := s.run(t, "alarms", "test")
	for _, want := range []string{"ops@example.test: accepted", "webhook: accepted", closedMailbox + ": refused"} {
		if r.code != 1 || !strings.Contains(r.stdout+r.stderr, want) {
			t.Errorf("got %+v, want exit 1 and %q", r, want)
		}
	}
	in.await(t, happensOnce...)
	in.await(t, "webhook: Ping firing")
	if got := in.with("NodeDown"); len(got) > 0 {
		t.Errorf("planned work has raised %q", got)
	}
}

func (in *alarmInbox) leaderIsKilled(t *testing.T, s *stack) {
	st := s.complete(t)
	var leader api.NodeStatus
	var latest string
	for _, name := range []string{"main-1", "main-2", "main-3"} {
		n := node(t, st, name)
		elected := docker(t, "exec", n.ID, "sh", "-c", "journalctl --unit=devctl-controller --output=short-unix | grep -w elected | tail -1")
		if elected > latest {
			leader, latest = n, elected
		}
	}
	docker(t, "kill", leader.ID)
	killed, alarm := time.Now(), "webhook: NodeDown firing "+leader.Name
	in.await(t, alarm)
	t.Logf("the alarm took %s", time.Since(killed))
	in.await(t, "webhook: NodeDown resolved "+leader.Name, "alarm NodeDown is resolved", "The rule Ambiguous fails")
	for _, text := range append([]string{alarm}, happensOnce...) {
		if got := in.with(text); len(got) != 1 {
			t.Errorf("got %q, want one", got)
		}
	}
	s.healthy(t, len(st.Nodes), killed)
}

func growthStays(t *testing.T, s *stack) {
	webHas := func(count int) {
		s.waitStatus(t, fmt.Sprint("web has ", count), func(st api.Status) error {
			fits := func(v api.ServiceStatus) bool { return v.Name == "web" && v.Instances == count && v.Ready == count }
			if !slices.ContainsFunc(st.Services, fits) {
				return fmt.Errorf("the services are %+v", st.Services)
			}
			return nil
		})
	}
	s.editSpec(t, "max: 4, cooldown", "max: 3, cooldown")
	s.must(t, "deploy", "--yes")
	webHas(2)
	s.must(t, "alarms", "silence", "Busy", "--comment", "a sale")
	list := s.must(t, "alarms").stdout
	for _, want := range []string{"too many orders", "silenced", "a sale", "web has grown to 2 instances"} {
		if !strings.Contains(list, want) {
			t.Errorf("the list lacks %q:\n%s", want, list)
		}
	}
	s.must(t, "alarms", "shrink", "web")
	s.must(t, "alarms", "unsilence", "Busy")
	webHas(1)
	s.healthy(t, len(s.complete(t).Nodes))
}
