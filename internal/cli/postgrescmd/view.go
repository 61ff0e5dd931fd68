package postgrescmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/stacks"
)

// serverView is a PostgreSQL server in the output of commands.
type serverView struct {
	Name      string             `json:"name"`
	State     string             `json:"state"` // starting | running | degraded | down | deleting
	Problem   string             `json:"problem,omitempty"`
	URL       string             `json:"url"`
	Address   string             `json:"address"`
	Port      int                `json:"port"`
	Version   int                `json:"version"`
	Memory    stacks.Size        `json:"memory"`
	Async     bool               `json:"async"`
	Primary   string             `json:"primary,omitempty"` // its node
	Copies    []api.PostgresCopy `json:"copies"`
	Databases []string           `json:"databases"`
	Created   time.Time          `json:"created"`
	Settings  map[string]string  `json:"settings,omitempty"`
	// Backups are only set by show.
	Backups *api.PostgresBackups `json:"backups,omitempty"`
}

func newServerView(endpoint string, s api.PostgresAccess, secrets bool) serverView {
	endpoint, s.Port = view.ForClients(endpoint, s.Port)
	if !secrets {
		s.Password = "xxxxx"
	}
	primary, leads := s.Primary()
	v := serverView{
		Name: s.Name, State: "running", Problem: s.Problem(), URL: s.URL(endpoint, s.Database, s.Password), Address: endpoint, Port: s.Port,
		Version: s.Version, Memory: stacks.Size(s.Memory), Async: s.Async, Primary: primary.Node, Copies: s.Copies, Created: s.Created,
		Settings: s.Settings,
	}
	for _, db := range s.Databases {
		v.Databases = append(v.Databases, db.Name)
	}
	switch {
	case s.Deleted:
		v.State, v.Problem = "deleting", ""
	case !s.HasDatabase(s.Name):
		v.State = "starting"
	case !leads:
		v.State = "down"
	case v.Problem != "":
		v.State = "degraded"
	}
	return v
}

// commits says when a commit is confirmed.
func (v serverView) commits() string {
	switch {
	case len(v.Copies) < 2:
		return "on one disk, because there is no replica"
	case v.Async:
		return "asynchronous: a failover may lose the last ones"
	case len(v.Copies) == 2:
		return "synchronous; on one disk while the replica is away"
	case !slices.ContainsFunc(v.Copies, func(c api.PostgresCopy) bool { return c.State == api.CopyReplica }):
		return "synchronous once a replica is in sync, which none is now"
	}
	return "synchronous"
}

func writeServer(sess *session.Session, format output.Format, v serverView) error {
	g := output.NewGrid()
	g.Row("url", v.URL)
	g.Row("state", v.State)
	g.Optional("problem", v.Problem)
	g.Row("version", fmt.Sprint(v.Version))
	g.Row("memory", v.Memory.String())
	g.Row("commits", v.commits())
	g.Row("databases", strings.Join(v.Databases, ", "))
	for _, name := range slices.Sorted(maps.Keys(v.Settings)) {
		g.Row("setting", name+"="+v.Settings[name])
	}
	for _, c := range v.Copies {
		g.Row(fmt.Sprint("member ", c.Number), fmt.Sprintf("%s on %s, zone %s", c.State, c.Node, c.Zone))
	}
	if v.Backups != nil {
		g.Row("backups", v.Backups.Summary(sess.Now()))
		for _, times := range earlierTimes(*v.Backups) {
			g.Row("earlier", times)
		}
	}
	return output.Write(sess.Streams.Out, format, v, g.Write)
}

// earlierTimes returns the ranges before a gap or a restore, newest first. Copies of an archive repeat theirs.
func earlierTimes(b api.PostgresBackups) (out []string) {
	latest, _ := b.Latest()
	for _, r := range slices.Backward(b.Ranges) {
		if r.String() != latest.String() {
			out = append(out, r.String())
		}
	}
	return slices.Compact(out)
}

func writeServers(sess *session.Session, format output.Format, endpoint string, servers []api.PostgresServer) error {
	all := []serverView{}
	g := output.NewGrid("NAME", "STATE", "MEMORY", "PRIMARY", "REPLICAS", "ADDRESS", "DATABASES")
	for _, s := range servers {
		v := newServerView(endpoint, api.PostgresAccess{PostgresServer: s, Database: s.Name}, false)
		all = append(all, v)
		var replicas []string
		for _, c := range v.Copies {
			if c.State == api.CopyReplica {
				replicas = append(replicas, c.Node)
			} else if !c.InSync() {
				replicas = append(replicas, c.Node+" ("+c.State+")")
			}
		}
		g.Row(v.Name, v.State, v.Memory.String(), v.Primary, strings.Join(replicas, ", "), view.JoinPort(v.Address, v.Port), strings.Join(v.Databases, ", "))
	}
	return sess.WriteList(format, all, g, "There are no PostgreSQL servers yet. %s creates one.", sess.Command("postgres create NAME"))
}
