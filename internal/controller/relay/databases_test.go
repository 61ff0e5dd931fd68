package relay

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/internal/postgres/dump"
)

const staging = "_import.wiki.ABCDEFGH"

func withDatabase() state.State {
	s := state.State{
		Deployment: &api.Deployment{}, Values: kind.Values{},
		Nodes: []api.NodeRecord{{Identity: api.Identity{Name: "main-1", Address: "10.0.0.11"}}, {Identity: api.Identity{Name: "main-2"}}},
	}
	server := postgresservers.Server{Secret: "secret", PostgresServer: api.PostgresServer{
		Name: "shop", Port: api.FirstPostgresPort,
		Copies: []api.PostgresCopy{{Number: 1, Node: "main-1"}}, Databases: []api.PostgresDatabase{{Name: "wiki"}},
	}}
	postgresservers.Key.Set(s.Values, postgresservers.List{All: []postgresservers.Server{server}})
	return s
}

func TestOperatorsGetTheirOwnClient(t *testing.T) {
	t.Parallel()
	req := api.ExecRequest{
		Action: postgresservers.ExecClient, Node: "main-1", Name: "shop/wiki", Number: 7, Argv: []string{"--privileged"},
	}
	command, err := commandFor(withDatabase(), req, api.Operator)
	if err != nil {
		t.Fatal(err)
	}
	options := command.Argv[:len(command.Argv)-2] // podman's end at the image
	text := strings.Join(options, " ")
	for part, want := range map[string]bool{
		"podman run": true, "--cap-drop=all": true, "--read-only": true, "169.254.169.254": true, "--env=PGPASSWORD ": true,
		"--network": false, "--volume": false, "--privileged": false, "--env-file": false,
	} {
		if strings.Contains(text, part) != want {
			t.Errorf("want %q: %v, in %s", part, want, text)
		}
	}
	if !slices.Contains(command.Env, "PGUSER=wiki") || !slices.Contains(command.Env, "PGHOST=10.0.0.11") {
		t.Errorf("the environment is %q", command.Env)
	}
}

func TestRequestsForDatabases(t *testing.T) {
	t.Parallel()
	const client, step = postgresservers.ExecClient, postgresservers.ExecImport
	swap := []string{string(dump.Swap)}
	for _, c := range []struct {
		req  api.ExecRequest
		want string
	}{
		{api.ExecRequest{Action: client, Number: 1, Path: staging}, "/_data/" + staging + ":/data/" + staging + ":nosuid,nodev"},
		{api.ExecRequest{Action: client, Number: 1, Path: staging + "/.."}, "is not an import into wiki"},
		{api.ExecRequest{Action: client, Number: 1, Env: []string{"PGUSER=postgres"}}, "needs the role admin"},
		{api.ExecRequest{Action: client, Number: 1, Name: "shop/postgres"}, "has no database"},
		{api.ExecRequest{Action: client, Number: 1, Name: "other"}, "there is no PostgreSQL server"},
		{api.ExecRequest{Action: client, Number: 1, Node: "main-2"}, "does not run on"},
		{api.ExecRequest{Action: client}, "number is missing"},
		{api.ExecRequest{Action: step, Path: staging, Argv: swap}, `"exec" "app-shop_postgres-1" "bash"`},
		{api.ExecRequest{Action: step, Path: staging, Argv: swap}, "search_path=pg_catalog"},
		{api.ExecRequest{Action: step, Path: "_import.shop.ABCDEFGH", Argv: swap}, "is not an import into wiki"},
		{api.ExecRequest{Action: step, Argv: swap}, "is not an import into wiki"},
		{api.ExecRequest{Action: step, Path: staging}, "is not a step of an import"},
	} {
		c.req.Node = cmp.Or(c.req.Node, "main-1")
		c.req.Name = cmp.Or(c.req.Name, "shop/wiki")
		c.req.Argv = append(slices.Clip(c.req.Argv), "psql")
		command, err := commandFor(withDatabase(), c.req, api.Operator)
		if got := fmt.Sprintf("%q %v", command.Argv, err); !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s, want %s", c.req, got, c.want)
		}
	}
}

func TestOperatorsGetTheirOwnRedisClient(t *testing.T) {
	t.Parallel()
	s := withDatabase()
	var servers redisservers.List
	if err := json.Unmarshal([]byte(`{"all": [{"name": "cache", "password": "hunter2"}]}`), &servers); err != nil {
		t.Fatal(err)
	}
	redisservers.Key.Set(s.Values, servers)
	s.Assignments = []api.Assignment{{
		Node: "main-1", Unit: "app-cache_redis-1.service", Service: "cache_redis",
		Instance: &api.Instance{Number: 1, Ports: map[int]int{6379: 20001}},
	}}

	req := api.ExecRequest{Action: redisservers.ExecClient, Node: "main-1", Name: "cache", Number: 7, Argv: []string{"redis-cli", "PING"}}
	command, err := commandFor(s, req, api.Operator)
	text := strings.Join(command.Argv, " ")
	if err != nil || !strings.HasSuffix(text, " redis-cli -h 10.0.0.11 -p 20001 PING") || !strings.Contains(text, "podman run") {
		t.Errorf("it runs %s: %v", text, err)
	}
	if strings.Contains(text, "hunter2") || !slices.Equal(command.Env, []string{"REDISCLI_AUTH=hunter2"}) {
		t.Errorf("the password must only be in the environment, which is %q", command.Env)
	}

	req.Node = "main-2"
	if _, err := commandFor(s, req, api.Operator); err == nil || !strings.Contains(err.Error(), "does not run on") {
		t.Errorf("another node gives %v", err)
	}
}
