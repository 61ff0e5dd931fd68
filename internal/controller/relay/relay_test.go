package relay

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/controller/state"
)

func TestJournalNodes(t *testing.T) {
	t.Parallel()
	s := state.State{
		Nodes:       []api.NodeRecord{{Name: "a"}, {Name: "b"}, {Name: "main", Role: api.RoleMain}},
		Assignments: []api.Assignment{{Node: "a", Service: "web"}, {Node: "lost", Service: "web"}},
		Units:       map[string]map[string]api.UnitStatus{"b": {"etcd.service": {}}},
	}
	for choice, want := range map[journalChoice]string{
		{service: "web"}: "[a b]", {unit: "old.service"}: "[a b main]", {unit: "etcd.service"}: "[b]",
		{service: "web", node: "b"}: "[b]", {node: "lost"}: "[]",
	} {
		if got, _ := choice.nodes(s); fmt.Sprint(got) != want {
			t.Errorf("%+v asks %v, want %s", choice, got, want)
		}
	}
}

func TestCommandsOfOperators(t *testing.T) {
	t.Parallel()
	const web, database = "app-web-1.service", "app-shop_postgres-1.service"
	s := state.State{Deployment: &api.Deployment{Services: []api.Service{{Name: "web"}}}, Assignments: []api.Assignment{
		{Node: "worker-1", Unit: web, Service: "web", Instance: &api.Instance{}},
		{Node: "worker-1", Unit: database, Service: "shop_postgres", Instance: &api.Instance{}},
	}}
	for _, c := range []struct {
		req  api.ExecRequest
		want string
	}{
		{api.ExecRequest{Action: api.ExecEnter, User: "0 --privileged"}, `"--user=0 --privileged" "app-web-1" "id"]`},
		{api.ExecRequest{Action: api.ExecDownload, Path: "tmp"}, `["podman" "cp" "app-web-1:/tmp" "-"]`},
		{api.ExecRequest{Action: api.ExecRun, Number: 7}, `"--name=app-web-1_once-7"`},
		{api.ExecRequest{Action: api.ExecOnNode}, "needs the role admin"},
		{api.ExecRequest{Action: api.ExecEnter, Env: []string{"PATH=/tmp"}}, "needs the role admin"},
		{api.ExecRequest{Action: api.ExecEnter, Unit: database}, "is not one of your services"},
		{api.ExecRequest{Action: api.ExecEnter, Node: "main-1"}, "is not one of your services"},
		{api.ExecRequest{Action: api.ExecUpload, Name: "../."}, "is not the name of a file"},
		{api.ExecRequest{Action: api.ExecUpload, Name: "a/b"}, "is not the name of a file"},
		{api.ExecRequest{}, "unknown action"},
	} {
		c.req.Node, c.req.Unit, c.req.Argv = cmp.Or(c.req.Node, "worker-1"), cmp.Or(c.req.Unit, web), []string{"id"}
		command, err := commandFor(s, c.req, api.Operator)
		if got := fmt.Sprintf("%q %v", command.Argv, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s, want %s", c.req, got, c.want)
		}
		if refusal, ok := errors.AsType[*api.Error](err); strings.Contains(c.want, "role") && (!ok || refusal.Role != api.Operator) {
			t.Errorf("%+v: got %#v, want a refusal with the caller's role", c.req, err)
		}
	}
}

func TestOnlyDatabasesNeedNoName(t *testing.T) {
	t.Parallel()
	d := &api.Deployment{Endpoint: api.EndpointSpec{Address: "10.213.0.10"}}
	if got, err := databaseAt(d, api.FirstServerPort); err == nil {
		t.Errorf("a stack without servers forwards to %s", got)
	}
	d.Endpoint.Servers = map[string]string{"main-1": "203.0.113.1"}
	for port, want := range map[int]string{
		30000: "10.213.0.10:30000", 32000: "10.213.0.10:32000",
		22: "", api.EtcdClientPort: "", api.FirstServerPort - 1: "", api.LastPostgresPort + 1: "",
	} {
		if got, err := databaseAt(d, port); got != want || (err != nil) != (want == "") {
			t.Errorf("port %d: got %q, %v, want %q", port, got, err, want)
		}
	}
}
