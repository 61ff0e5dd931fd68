package e2e

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/test/poll"
)

const drained = `services:
  keeper: {build: ./web, container_name: store, ports: ["8082:8080"], volumes: ["data:/data"]}
  lone:
    build: ./web
    ports: ["8081:8080"]
    environment: {WARM_UP: 1s}
    x-devctl: &check {check: {url: "http://127.0.0.1:8080/", interval: 2s, tolerance: 30}}
  many:
    build: ./web
    ports: [{target: 8080, published: "8080", app_protocol: http}]
    environment: {COLOUR: green, WARM_UP: 1s}
    deploy: {replicas: 3}
    x-devctl: *check
volumes: {data: }
`

// TestDrain moves instances under load. No request may fail, not even a POST, which a proxy cannot repeat.
func TestDrain(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2edrain", "198.18.53.0/24")
	s.serve(t, drained)
	s.withoutRedis(t)
	s.editSpec(t, "min: 2", "min: 3")
	s.editSpec(t, "max: 2", "max: 3")
	if !soaking() { // on a busy machine, a request may take longer than the time for which its instance waits
		s.write(t, "stacks/web/Dockerfile", s.read(t, "stacks/web/Dockerfile")+"ENV GRACEFUL=1\n")
	}
	s.must(t, "up", "--yes")
	s.must(t, "exec", "keeper", "--", "/app", "note", "kept")
	endpoint := "http://" + s.endpoint()
	stop := mixedLoad(t, s.atWorker(endpoint))

	s.must(t, "drain", "worker-2")
	s.instancesOn(t, "worker-2", 0)
	if said := s.must(t, "drain", "worker-1").stderr; !strings.Contains(said, "still run there: keeper.") {
		t.Errorf("drain says:\n%s", said)
	}
	s.instancesOn(t, "worker-3", 4)
	s.must(t, "drain", "worker-1", "--undo")
	s.must(t, "drain", "worker-2", "--undo")
	s.instancesOn(t, "worker-3", 2)

	s.editSpec(t, "min: 3", "min: 2")
	s.editSpec(t, "max: 3", "max: 2")
	s.editSpec(t, "[a, b, c]", "[a, b, d]") // main-3 is replaced meanwhile, which needs a healthy stack
	s.write(t, "stacks/team.yaml", strings.NewReplacer("replicas: 3", "replicas: 2", "green", "blue").Replace(drained))
	s.must(t, "up", "--yes")
	s.withoutControl(t)
	stop()

	if soaking() { // TestUpgrade replaces the workers of the same services
		s.step(t, "all machines are replaced", replaceUnderLoad)
	}
	s.step(t, "snippets come and go", changeSnippets)
	s.step(t, "no log line is lost", shipLogs)
}

// replaceUnderLoad replaces the machines of the services in drained. The volume must keep its data.
func replaceUnderLoad(t *testing.T, s *stack) {
	endpoint := "http://" + s.endpoint()
	before := node(t, s.healthy(t, 5), "worker-1")
	defer mixedLoad(t, endpoint)()
	s.allowKey(t, "one")
	s.must(t, "up", "--yes")
	if node(t, s.healthy(t, 5), "worker-1").ID == before.ID {
		t.Error("worker-1 was not replaced")
	}
	poll.Until(t, "the volume has its data on the new machine", func() error {
		if text, err := fetch(http.DefaultClient, endpoint+":8082/note"); text != "kept" {
			return fmt.Errorf("keeper answers %q: %w", text, err)
		}
		return nil
	})
}

// withoutControl pauses an agent until its instances have moved, and then all main nodes. No container may stop
// meanwhile, and services must still reach each other by name. The clients of that agent's node must notice nothing.
func (s *stack) withoutControl(t *testing.T) {
	t.Helper()
	st := s.healthy(t, 5)
	containers := func(prefix string) (all []string) {
		for _, name := range []string{"worker-1", "worker-2"} {
			all = append(all, docker(t, "exec", node(t, st, name).ID, "podman", "ps", "--quiet", "--sort=id", "--filter=name="+prefix))
		}
		return all
	}
	keeper, mains := containers("app-keeper"), s.mains(t)
	defer mixedLoad(t, "http://"+node(t, st, "worker-2").Address)()
	agent := []string{"exec", node(t, st, "worker-2").ID, "systemctl", "kill", "devctl-agent"}
	docker(t, append(agent, "--signal=STOP")...)
	s.waitStatus(t, "the lease of worker-2 ends", func(st api.Status) error {
		if len(st.Missing) == 0 || !st.Applied {
			return fmt.Errorf("%d nodes are there: %q", len(st.Nodes), st.Problems)
		}
		return nil
	})
	before := containers("app-")[0] // the other agent may still have heard of the move
	pause(t, mains...)
	docker(t, append(agent, "--signal=CONT")...)
	time.Sleep(outage()) // the fault
	waitForPage(t, "http://"+node(t, st, "worker-1").Address+":8080/store/note", "kept")
	if after := containers("app-")[0]; after != before {
		t.Errorf("worker-1 had the containers %q, and has %q", before, after)
	}
	docker(t, append([]string{"unpause"}, mains...)...)
	s.healthy(t, 5, time.Now())
	if diff := cmp.Diff(keeper, containers("app-keeper")); diff != "" {
		t.Errorf("containers (-before +after):\n%s", diff)
	}
}

// instancesOn waits until the stack has settled with this number of instances on a node.
func (s *stack) instancesOn(t *testing.T, name string, want int) {
	t.Helper()
	s.waitStatus(t, fmt.Sprintf("%s has %d instances", name, want), func(st api.Status) error {
		if !st.Healthy || !st.Settled {
			return fmt.Errorf("the stack has not settled: %v", st.Problems)
		}
		if has := slices.DeleteFunc(node(t, st, name).Units, func(u api.UnitStatus) bool { return !strings.HasPrefix(u.Name, api.InstancePrefix) }); len(has) != want {
			return fmt.Errorf("it has %v", has)
		}
		return nil
	})
}

// mixedLoad sends requests to both published ports until stop is called, and in a soak at least 10,000. Half of them
// are GETs over connections that stay open, the others are POSTs.
func mixedLoad(t *testing.T, host string) (stop func()) {
	least := 1000 // for each client
	if soaking() {
		least = 2500
	}
	var clients []*traffic
	for _, url := range []string{host + ":8080/slow", host + ":8081/slow"} {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			clients = append(clients, startTraffic(t, method+" "+url, requests(method, url)))
		}
	}
	return func() {
		for _, c := range clients {
			for served, failed := c.count(); served < least && failed == 0; served, failed = c.count() {
				c.more(t, 100)
			}
		}
		for _, c := range clients {
			c.faultless(t)
		}
	}
}

// requests returns a function that sends one request. Its connection stays open, except for a POST.
func requests(method, url string) func(context.Context, int) error {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: method == http.MethodPost}, Timeout: poll.Limit}
	return func(context.Context, int) error {
		req, _ := http.NewRequest(method, url, nil) // the URL is valid
		resp, err := client.Do(req)
		if err != nil {
			return err
		}
		if resp.Body.Close(); resp.StatusCode != http.StatusOK {
			return fmt.Errorf("the answer is %s", resp.Status)
		}
		return nil
	}
}
