package containers

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// DataKind is the sort of thing that holds data.
type DataKind string

const (
	Database       DataKind = "database" // SERVER or SERVER/DATABASE
	PostgresServer DataKind = "PostgreSQL server"
	RedisServer    DataKind = "Redis server"
	RedisCluster   DataKind = "Redis Cluster" // it has no name, and belongs to the project
	Volume         DataKind = "volume"
)

// ReplacedInfix is in the names of the volumes that keep what a restore or an import has replaced.
// Backups leave them out.
const ReplacedInfix = ".replaced-"

// Data is something that belongs to the owners of the services that use it. If none does, a volume belongs to
// the app that its name starts with, or else to the project. Other data then belongs to nobody.
type Data struct {
	Kind DataKind
	Name string
	New  bool // the volume does not exist yet, so the project has nothing to lose in it
}

func (d Data) String() string { return strings.TrimSpace(string(d.Kind) + " " + d.Name) }

// DataOf names the volumes and the databases that a service uses, sorted.
func DataOf(s api.Service) []string { return lists.Union(lists.Map(DataIn(s), Data.String)) }

// DataIn returns the volumes and the databases that a service uses.
func DataIn(s api.Service) []Data {
	all := lists.Map(s.Stored(), func(v api.Volume) Data { return Data{Kind: Volume, Name: v.Name} })
	if s.Postgres != "" {
		all = append(all, Data{Kind: Database, Name: DatabaseName(s.Postgres)})
	}
	if s.Server != "" {
		all = append(all, Data{Kind: RedisServer, Name: s.Server})
	}
	return all
}

// partUsedBy returns the part of the data that a service uses, by its name in `shares`. It returns "" for none.
func (d Data) partUsedBy(s api.Service) string {
	server, _ := api.SplitPostgres(s.Postgres)
	database := DatabaseName(s.Postgres)
	switch {
	case d.Kind == RedisServer && s.Server == d.Name:
		return s.Server
	case d.Kind == Database && database == DatabaseName(d.Name), d.Kind == PostgresServer && server == d.Name:
		return database
	case d.Kind == Volume:
		mounted, _ := lists.Find(s.Stored(), func(v api.Volume) bool { return v.Name == declaredVolume(d.Name) })
		return mounted.Name
	}
	return ""
}

// derivedVolume matches what api.InstanceVolume and a replacement add to the name of a volume.
var derivedVolume = regexp.MustCompile(`(\.instance-\d+)?(` + regexp.QuoteMeta(ReplacedInfix) + `[\d-]+)*$`)

// declaredVolume returns the name that a volume has in its services.
func declaredVolume(name string) string { return derivedVolume.ReplaceAllString(name, "") }

// Users returns the services that use the data.
func (d Data) Users(in api.Deployment) []api.Service {
	return lists.Filter(in.Services, func(s api.Service) bool { return d.partUsedBy(s) != "" })
}

// OtherOwner describes the owner of a part that an app neither uses nor shares, or returns "". The project, which has
// no name, runs the whole stack.
func (d Data) OtherOwner(in api.Deployment, app string) string {
	if app == "" {
		return ""
	}
	if d.Kind == RedisCluster {
		return describeOwner("")
	}

	users := d.Users(in)
	if d.Kind == Volume && len(users) == 0 {
		return d.otherOwnerByName(in.Apps, app)
	}

	own := in.Apps.Only(app, in.Services)
	for _, user := range users {
		part := d.partUsedBy(user)
		has := func(s api.Service) bool { return d.partUsedBy(s) == part || slices.Contains(s.Claims.Shares, part) }
		if !slices.ContainsFunc(own, has) {
			return fmt.Sprintf("%s (service %s)", describeOwner(in.Apps.Of(user.Name)), user.Name)
		}
	}
	return ""
}

// otherOwnerByName is OtherOwner for a volume that no service mounts. It may still have the only copy of its files.
func (d Data) otherOwnerByName(apps api.Apps, app string) string {
	named, _ := lists.Find(apps.Names, func(name string) bool { return strings.HasPrefix(d.Name, name+".") })
	if named == app || named == "" && d.New {
		return ""
	}
	return describeOwner(named)
}

func describeOwner(app string) string {
	if app == "" {
		return "the stack's owner"
	}
	return "app " + app
}

// CheckChange refuses to let an app change another owner's data, its server or its password.
func (d Data) CheckChange(in api.Deployment, app string) error {
	other := d.OtherOwner(in, app)
	if other == "" {
		return nil
	}
	return &api.Error{
		Status:  http.StatusConflict,
		Message: fmt.Sprintf("the %s has data of %s, and this is app %s, so nothing was changed", d, other, app),
		Hint:    d.advice(in, app),
	}
}

// advice names the app's own data of that kind, which the user has probably meant.
func (d Data) advice(in api.Deployment, app string) string {
	const elsewhere = "To change this one, run the command in its owner's repository."
	for _, s := range in.Apps.Only(app, in.Services) {
		switch {
		case d.Kind == Database && s.Postgres != "":
			return fmt.Sprintf("The app's own database is %s. %s", s.Postgres, elsewhere)
		case d.Kind == RedisServer && s.Server != "":
			return fmt.Sprintf("The app's own server is %s. %s", s.Server, elsewhere)
		case d.Kind == Volume && len(s.Stored()) > 0:
			return fmt.Sprintf("The app has the volume %s. %s", s.Stored()[0].Name, elsewhere)
		}
	}
	return elsewhere
}

// Volumes are the names of existing volumes that change together.
type Volumes []string

// CheckChange refuses an app that may not change all of them.
func (names Volumes) CheckChange(in api.Deployment, app string) error {
	for _, name := range names {
		if err := (Data{Kind: Volume, Name: name}).CheckChange(in, app); err != nil {
			return err
		}
	}
	return nil
}
