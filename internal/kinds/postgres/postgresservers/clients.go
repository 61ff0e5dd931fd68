package postgresservers

import (
	"errors"
	"net/http"
	"path"
	"slices"
	"strconv"

	"devctl/api"
	"devctl/internal/api/execstream"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/postgres"
	"devctl/internal/postgres/dump"
	"devctl/units"
)

// The actions with which operators use the SERVER/DATABASE in the request's Name. Its Node must have a member. Any
// program in a member's container is the superuser, and has the node's network and the endpoint's key.
const (
	// ExecClient runs Argv as the database's owner in a new container, which has the Number. During an import, Path
	// names the new database.
	ExecClient api.ExecAction = "database"
	// ExecImport runs the dump.Step in Argv for the new database Path.
	ExecImport api.ExecAction = "database-import"
)

// Command returns what a node runs for one of these actions. firewall has the rules for the node's containers.
func Command(now kind.State, req api.ExecRequest, firewall string) (out execstream.Command, _ error) {
	name, database := api.SplitPostgres(req.Name)
	server, err := Key.In(now.Values).Find(name)
	if err != nil {
		return out, err
	}
	member, hosts := server.CopyOn(req.Node)
	node, live := now.Node(req.Node)
	switch {
	case !server.HasDatabase(database):
		return out, kind.Refuse(http.StatusConflict, "", "PostgreSQL server %s has no database %.80q", name, database)
	case !hosts || !live:
		return out, kind.Refuse(http.StatusConflict, "", "PostgreSQL server %s does not run on %.80q", name, req.Node)
	case len(req.Argv) == 0:
		return out, kind.Refuse(http.StatusBadRequest, "", "the command is missing")
	}
	target := databaseOn{Server: *server, database: database, member: member.Number, address: node.Address}
	if req.Action == ExecImport {
		out, err = target.importStep(dump.Step(req.Argv[0]), req.Path)
	} else {
		out, err = target.client(req, now.Deployment.Images.Ref(postgreshost.Image), firewall)
	}
	if err != nil {
		return out, kind.Refuse(http.StatusBadRequest, "", "%v", err)
	}
	return out, nil
}

// databaseOn is a database on one member of a server.
type databaseOn struct {
	Server
	database string
	member   int
	address  string // of its node
}

func (db databaseOn) importStep(step dump.Step, staging string) (execstream.Command, error) {
	argv, err := step.Command(db.database, staging)
	if err != nil {
		return execstream.Command{}, err
	}
	enter := []string{units.Podman, "exec", postgres.Container(db.PostgresServer, db.member)}
	return execstream.Command{Argv: slices.Concat(enter, argv)}, nil
}

func (db databaseOn) client(req api.ExecRequest, image, firewall string) (out execstream.Command, _ error) {
	if req.Number == 0 {
		return out, errors.New("the container's number is missing")
	}
	client := units.Client{
		Unit: postgres.UnitName(db.PostgresServer, db.member), Number: req.Number, Image: image,
		Firewall: firewall, Terminal: req.Terminal,
	}
	if staging := req.Path; staging != "" { // an import keeps its archive there
		if err := dump.CheckStaging(db.database, staging); err != nil {
			return out, err
		}
		folder := path.Join(units.VolumeFolder(db.Volume(db.member)), staging)
		client.Volumes = []string{folder + ":" + path.Join(postgres.Mount, staging) + ":nosuid,nodev"}
	}
	for _, v := range []struct{ name, value string }{
		{"PGHOST", db.address},
		{"PGPORT", strconv.Itoa(postgres.Port(db.PostgresServer))},
		{"PGDATABASE", db.database},
		{"PGUSER", db.database},
		{"PGPASSWORD", db.admin().Password(db.database)},
	} {
		client.Variables = append(client.Variables, v.name)
		out.Env = append(out.Env, v.name+"="+v.value)
	}
	out.Argv = client.Command(req.Argv)
	out.Cancel = units.CancelOnce(client.Unit, client.Number)
	out.Terminal = req.Terminal
	return out, nil
}
