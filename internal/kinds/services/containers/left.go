package containers

import (
	"fmt"
	"slices"
	"strconv"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Left is data that a service leaves behind.
type Left struct {
	api.LeftData
	Data    Data
	Service api.Service // as it was before
	Volume  api.Volume  // if the data is one
}

// LeftBehind returns the data that services no longer get after a change. Deployments and rollbacks ask the user first.
// exists reports whether the stack already has a database or a Redis server.
func LeftBehind(before, after []api.Service, exists func(Data) bool) []Left {
	c := serviceChange{after: api.Deployment{Services: after}, exists: exists}
	var all []Left
	for _, old := range before {
		add := func(data Data, v api.Volume, text string) {
			if text != "" {
				all = append(all, Left{Name: data.Name, Text: text, Data: data, Service: old, Volume: v})
			}
		}
		for _, v := range old.Stored() {
			add(Data{Kind: Volume, Name: v.Name}, v, c.ofVolume(old, v))
		}
		add(Data{Kind: Database, Name: DatabaseName(old.Postgres)}, api.Volume{}, c.ofDatabase(old))
		add(Data{Kind: RedisServer, Name: old.Server}, api.Volume{}, c.ofRedis(old))
	}
	qualify(all)
	return all
}

var qualifiers = map[DataKind]string{Volume: "volume:", Database: "postgres:", RedisServer: "redis:"}

// qualify adds the kind to the names that would allow more than their data: those that two kinds have, and those that a
// flag takes for true or false.
func qualify(all []Left) {
	for i, left := range all {
		isTwin := func(other Left) bool { return other.Data.Name == left.Data.Name && other.Data.Kind != left.Data.Kind }
		if _, err := strconv.ParseBool(left.Name); err == nil || slices.ContainsFunc(all, isTwin) {
			all[i].Name = qualifiers[left.Data.Kind] + left.Name
		}
	}
}

// LeftVolumes returns the names of the volumes among the data.
func LeftVolumes(all []Left) []string {
	volumes := lists.Filter(all, func(left Left) bool { return left.Data.Kind == Volume })
	return lists.Union(lists.Map(volumes, func(left Left) string { return left.Data.Name }))
}

// IsAmong reports whether the data is one of these volumes.
func (d Data) IsAmong(volumes []string) bool {
	return d.Kind == Volume && slices.Contains(volumes, d.Name)
}

// AllData returns the volumes, the databases and the Redis servers that a stack has.
func AllData(stack api.StackFacts) (all []Data) {
	for name := range stack.Volumes {
		all = append(all, Data{Kind: Volume, Name: declaredVolume(name)})
	}
	for _, folder := range stack.Folders {
		all = append(all, Data{Kind: Volume, Name: folder.Name})
	}
	for _, server := range stack.Postgres {
		for _, database := range server.Databases {
			all = append(all, Data{Kind: Database, Name: DatabaseName(server.Name + "/" + database.Name)})
		}
	}
	for _, server := range stack.Servers {
		all = append(all, Data{Kind: RedisServer, Name: server.Name})
	}
	return all
}

// serviceChange says in a sentence how an old service leaves its data. Its methods return "" if it does not.
type serviceChange struct {
	after  api.Deployment
	exists func(Data) bool
}

func (c serviceChange) isUnused(kind DataKind, name string) bool {
	data := Data{Kind: kind, Name: name}
	return !slices.ContainsFunc(c.after.Services, func(s api.Service) bool { return slices.Contains(DataIn(s), data) })
}

func (c serviceChange) ofVolume(old api.Service, v api.Volume) string {
	s := c.after.Service(old.Name)
	if s == nil {
		if !c.isUnused(Volume, v.Name) {
			return ""
		}
		return fmt.Sprintf("Without %s, no service uses the volume %s, which keeps its data.", old.Name, v.Name)
	}

	switch next, found := lists.Find(s.Stored(), func(other api.Volume) bool { return other.Target == v.Target }); {
	case !found:
		return fmt.Sprintf("%s no longer has its data at %s. It stays in the volume %s.", s.Name, v.Target, v.Name)
	case next.Name != v.Name:
		return fmt.Sprintf("%s gets another volume at %s, %s. Its data stays in %s.", s.Name, v.Target, next.Name, v.Name)
	case v.PerInstance && s.Instances < old.Instances:
		return fmt.Sprintf("%s no longer uses the data that its removed instances have in %s.", s.Name, v.Name)
	}
	return ""
}

func (c serviceChange) ofDatabase(old api.Service) string {
	name := DatabaseName(old.Postgres)
	switch s := c.after.Service(old.Name); {
	case name == "":
		return ""
	case s == nil && c.isUnused(Database, name):
		return fmt.Sprintf("Without %s, no service uses the database %s, which keeps its data.", old.Name, old.Postgres)
	case s == nil || DatabaseName(s.Postgres) == name:
		return ""
	case s.Postgres == "":
		return fmt.Sprintf("%s no longer gets the database %s, which keeps its data.", s.Name, old.Postgres)
	case c.exists(Data{Kind: Database, Name: DatabaseName(s.Postgres)}):
		return fmt.Sprintf("%s gets another database, %s. Its data stays in %s.", s.Name, s.Postgres, old.Postgres)
	default:
		return fmt.Sprintf("%s gets the new, empty database %s. Its data stays in %s.", s.Name, s.Postgres, old.Postgres)
	}
}

func (c serviceChange) ofRedis(old api.Service) string {
	switch s := c.after.Service(old.Name); {
	case old.Server == "":
		return ""
	case s == nil && c.isUnused(RedisServer, old.Server):
		return fmt.Sprintf("Without %s, no service uses Redis server %s, which keeps its data.", old.Name, old.Server)
	case s == nil || s.Server == old.Server:
		return ""
	case s.Server == "":
		return fmt.Sprintf("%s no longer gets Redis server %s, which keeps its data.", s.Name, old.Server)
	case c.exists(Data{Kind: RedisServer, Name: s.Server}):
		return fmt.Sprintf("%s gets another Redis server, %s. Its data stays in %s.", s.Name, s.Server, old.Server)
	default:
		return fmt.Sprintf("%s gets the new, empty Redis server %s. Its data stays in %s.", s.Name, s.Server, old.Server)
	}
}
