package e2e

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/units"
)

const withNeighbours = `  chat:
    build: ./neighbour
    deploy: {replicas: 2}
    x-devctl: {host: chat.example.test, port: 8080, sticky: true}
  api:
    build: ./neighbour
    x-devctl: {host: api.example.test, port: 8080, postgres: shop}
  other:
    build: ./neighbour
    environment: {VERSION: "%d"}
    x-devctl: {host: other.example.test, port: 8080}
`

const apiURL = "https://api.example.test"

// neighbours are services next to one that gets releases.
type neighbours struct {
	*shop
	others  string // the Compose file without them
	version int
	entry   api.NodeStatus // runs api, and gets the visitors
}

// releasesSpareNeighbours deploys one service, also while a replica is frozen. The others must notice nothing.
func (s *shop) releasesSpareNeighbours(t *testing.T, _ *stack) {
	n := &neighbours{shop: s, others: s.read(t, "stacks/team.yaml")}
	s.write(t, "stacks/neighbour/Dockerfile", "FROM scratch\nCOPY app /app\nENTRYPOINT [\"/app\"]\n")
	compile(t, filepath.Join(s.dir, "stacks", "neighbour", "app"), "./testdata/neighbour")
	n.release(t)

	n.entry, _ = lists.Find(s.complete(t).Nodes, func(node api.NodeStatus) bool {
		return slices.ContainsFunc(node.Units, func(u api.UnitStatus) bool { return strings.HasPrefix(u.Name, "app-api-") })
	})
	certified(t, "api.example.test", rootsOf(s.outputs(t).CA), n.entry.Address)
	processes := n.databaseProcesses(t)
	stop := loadWith(t, apiURL+"/query", n.visitor(t))

	n.expectMatchingETag(t)
	n.releaseBesideStickyVisitors(t)
	n.failSwitchover(t)
	n.releaseWithoutAReplica(t)

	stop()
	if lost, err := fetch(n.visitor(t), apiURL+"/lost"); lost != "false" {
		t.Errorf("the LISTEN of api has ended: %s, %v", lost, err)
	}
	if now := n.databaseProcesses(t); now != processes {
		t.Errorf("the proxy for databases has the processes %s, and had %s", now, processes)
	}

	s.write(t, "stacks/team.yaml", n.others)
	s.must(t, "deploy", "--yes")
	s.recovered(t)
}

func (n *neighbours) release(t *testing.T) {
	t.Helper()
	n.version++
	n.write(t, "stacks/team.yaml", n.others+fmt.Sprintf(withNeighbours, n.version))
	n.must(t, "deploy", "--yes")
}

// visitor returns a client with HTTP/1.1, whose connection outlasts a reload.
func (n *neighbours) visitor(t *testing.T) *http.Client {
	client := visitor(n.entry.Address, rootsOf(n.outputs(t).CA), true)
	client.Transport.(*http.Transport).ForceAttemptHTTP2 = false
	return client
}

func (n *neighbours) databaseProcesses(t *testing.T) string {
	t.Helper()
	return docker(t, "exec", n.entry.ID, "pgrep", "--full", "^haproxy .*"+units.DatabaseProxyName)
}

func (n *neighbours) expectMatchingETag(t *testing.T) {
	client := n.visitor(t)
	got, err := client.Get(apiURL + "/document")
	if err != nil {
		t.Fatal(err)
	}
	got.Body.Close()

	change, _ := http.NewRequest(http.MethodPut, apiURL+"/document", nil) // the URL has just worked
	change.Header.Set("If-Match", got.Header.Get("ETag"))
	answer, err := client.Do(change)
	if err != nil {
		t.Fatal(err)
	}
	answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		t.Errorf("a PUT with the ETag %s gets %s", got.Header.Get("ETag"), answer.Status)
	}
}

func (n *neighbours) releaseBesideStickyVisitors(t *testing.T) {
	cookies, _ := cookiejar.New(nil) // only options can fail
	var clients []*http.Client
	for range 10 {
		client := n.visitor(t)
		client.Jar = cookies
		clients = append(clients, client)
	}

	instances := map[string]bool{}
	visitAll := func() {
		for _, client := range clients {
			name, err := fetch(client, "https://chat.example.test/")
			if err != nil {
				t.Fatal(err)
			}
			instances[name] = true
		}
	}

	stream, err := n.visitor(t).Get(apiURL + "/stream")
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()

	visitAll()
	n.release(t)
	visitAll()
	if len(instances) != 1 {
		t.Errorf("one visitor has reached %v", instances)
	}
}

// otherReplica returns a node with a replica, but without api.
func (n *neighbours) otherReplica(t *testing.T) api.NodeStatus {
	replica, _ := lists.Find(n.copies(t), func(c api.PostgresCopy) bool { return c.State != api.CopyPrimary && c.Node != n.entry.Name })
	return node(t, n.complete(t), replica.Node)
}

// failSwitchover chooses a replica whose Patroni hangs. The visitors must get the old primary back.
func (n *neighbours) failSwitchover(t *testing.T) {
	replica := n.otherReplica(t)
	docker(t, "exec", replica.ID, "pkill", "-STOP", "-x", "patroni")
	defer docker(t, "exec", replica.ID, "pkill", "-CONT", "-x", "patroni")

	if r := n.run(t, "postgres", "switchover", "shop", "--to", replica.Name, "--timeout", "10s"); r.code == 0 {
		t.Errorf("a member that hangs has become the primary: %+v", r)
	}
	if _, err := fetch(n.visitor(t), apiURL+"/query"); err != nil {
		t.Error(err)
	}
}

func (n *neighbours) releaseWithoutAReplica(t *testing.T) {
	replica := n.otherReplica(t)
	supervisor := "devctl-" + n.name + "-supervisor"
	docker(t, "stop", supervisor)
	defer docker(t, "start", supervisor)

	pause(t, replica.ID)
	n.waitStatus(t, replica.Name+" is lost", func(st api.Status) error {
		if !slices.Contains(st.Lost(), replica.Name) {
			return fmt.Errorf("the lost nodes are %v", st.Lost())
		}
		return nil
	})
	n.release(t)
	docker(t, "unpause", replica.ID)
}
