package postgrescmd_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

func TestCommands(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Cluster.Database = api.PostgresAccess{Database: "shop", Password: "hidden", PostgresServer: api.PostgresServer{
		Name: "shop", Port: 32000, Replicas: 1, Databases: []api.PostgresDatabase{{Name: "shop"}},
		Copies: []api.PostgresCopy{{Number: 1, Node: "worker-1", Zone: "a", State: api.CopyPrimary}, {Number: 2, Node: "worker-2", Zone: "b", State: api.CopyDown}},
	}}
	w.Cluster.Statuses = []api.Status{{}}
	w.Cluster.DatabaseRefusal = &api.Error{Status: http.StatusPreconditionFailed, Message: "the nodes have no PostgreSQL yet"}
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"list", 0, "There are no PostgreSQL servers yet"},
		{"show shop", 0, "postgresql://shop:xxxxx@"},
		{"show shop", 0, "its member on worker-2 is down"},
		{"show shop -o json", 0, `"state": "degraded"`},
		{"show shop --show-secrets", 0, "postgresql://shop:hidden@"},
		{"show other", 1, "there is no PostgreSQL server other"},
		{"switchover shop", 1, "no replica that is in sync"},
		{"create shop", 1, "run the command with --yes"},
		{"create a';DROP", 2, "is not a name"},
		{"create shop --memory 0", 2, "--memory"},
		{"connect", 2, "NAME"},
		{"update shop --set work_mem", 2, "must be like"},
		{"import shop", 2, "FILE is missing"},
		{"import shop missing.sql", 1, "no such file"},
		{"import shop .", 1, "is a folder"},
		{"import shop mysql://old.test/shop", 2, "must start with postgresql://"},
		{"import shop postgresql:///shop", 2, "USER:PASSWORD@HOST"},
		{"dump shop .", 1, "not a regular file"},
		{"rotate shop", 2, "needs confirmation"},
		{"rotate shop --yes", 0, "postgresql://shop:xxxxx@"},
		{"update shop", 2, "is missing"},
		{"delete shop/reports --yes", 2, "takes a whole server"},
		{"delete shop", 2, "needs confirmation"},
	} {
		r := w.Run(strings.Fields("postgres " + c.args)...)
		if r.Want(t, c.code); !strings.Contains(r.Out+r.Err, c.want) {
			t.Errorf("%s: got %+v, want %q", c.args, r, c.want)
		}
	}
	if sent := w.Cluster.DatabaseRequests; len(sent) != 1 || sent[0] != (api.PostgresRequest{Name: "shop", Memory: 512 << 20, Version: 17}) {
		t.Errorf("the controllers got %+v", sent)
	}
}

func TestDeleteStopsWithoutABackup(t *testing.T) {
	t.Parallel()
	w := worldWithoutPrimary(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Cluster.DropProblem = "it has no primary"

	w.Run("postgres", "delete", "shop", "--yes").Want(t, 1,
		"nothing was deleted", "it has no primary", "devctl postgres delete shop --no-backup")

	w.Run("postgres", "delete", "shop", "--yes", "--no-backup").Want(t, 0, "Deleted")
}

func TestAccessFilesReachTheControllers(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "alice.json")
	w := clitest.NewWorld(t)
	w.Run("access", "grant", "alice", "--role", "admin", "--file", file).Want(t, 0)
	for _, command := range []string{"import shop -", "export shop", "connect shop"} {
		args := append([]string{"--access", file, "postgres"}, strings.Fields(command)...)
		w.Run(args...).Want(t, 1, "there is no PostgreSQL server shop")
	}
	w.Run("--access", file, "backup", "list").Want(t, 2, "it works with: backup create\n")
}
