package aftermath

import (
	"path"
	"slices"
	"testing"

	"devctl/api"
)

const (
	markName = "devctl_power_cut"
	markText = "kept"
)

// mark is a file, a table or a key, as arguments of devctl.
type mark struct {
	place               string
	write, read, remove []string
}

// marks returns one for each place that takes data now.
func (s Stack) marks(t testing.TB) (all []mark) {
	t.Helper()
	st := s.awaitNodes(t)
	for _, server := range st.Postgres {
		if _, leads := server.Primary(); leads && !server.Deleted {
			all = append(all, postgresMark(server.Name))
		}
	}
	if st.Redis.State == "ok" {
		for _, tag := range []string{"{a}", "{b}", "{c}"} { // each is in another third of the slots
			all = append(all, redisMark("the Redis Cluster", tag+markName))
		}
	}
	return slices.Concat(all, s.serverMarks(t), s.volumeMarks(t, st.Services))
}

func (s Stack) serverMarks(t testing.TB) (all []mark) {
	t.Helper()
	type server struct {
		Name, State string
		Full        bool
	}
	for _, one := range s.list[server](t, "redis") {
		if one.State == api.ServerRunning && !one.Full {
			all = append(all, redisMark("Redis server "+one.Name, markName, "--to", one.Name))
		}
	}
	return all
}

// volumeMarks leaves out the volumes of PostgreSQL and Redis, because a replica may copy its data again.
func (s Stack) volumeMarks(t testing.TB, services []api.ServiceStatus) (all []mark) {
	t.Helper()
	type volume struct {
		Name, Node string
		Services   []string
		Lost       bool
	}
	for _, v := range s.list[volume](t, "volume") {
		uses := func(service api.ServiceStatus) bool { return slices.Contains(v.Services, service.Name) }
		if v.Lost || v.Node == "" || !slices.ContainsFunc(services, uses) {
			continue
		}

		// A volume of a task has no folder before the first run.
		folder := path.Join(api.VolumesDir, v.Name, "_data")
		var found string
		s.until(t, "look for volume "+v.Name, func() (err error) {
			found, err = s.Devctl(onNode(v.Node, "ls -d "+folder+" 2>/dev/null || true")...)
			return err
		})
		if found != "" {
			all = append(all, fileMark("volume "+v.Name, v.Node, path.Join(folder, markName)))
		}
	}
	return all
}

func (s Stack) list[T any](t testing.TB, what string) (all []T) {
	t.Helper()
	s.until(t, what+" list", func() (err error) {
		all, err = s.ask[[]T](what, "list")
		return err
	})
	return all
}

func fileMark(place, node, file string) mark {
	return mark{
		place:  place,
		write:  onNode(node, "echo "+markText+" >"+file+"; sync "+file),
		read:   onNode(node, "cat "+file),
		remove: onNode(node, "rm -f "+file),
	}
}

func postgresMark(server string) mark {
	sql := func(statement string) []string { return []string{"postgres", "connect", server, "-c", statement} }
	return mark{
		place:  "PostgreSQL server " + server,
		write:  sql("CREATE TABLE IF NOT EXISTS " + markName + " AS SELECT '" + markText + "' AS note"),
		read:   sql("TABLE " + markName),
		remove: sql("DROP TABLE IF EXISTS " + markName),
	}
}

func redisMark(place, key string, flags ...string) mark {
	send := func(words ...string) []string { return slices.Concat([]string{"redis", "send"}, flags, words) }
	return mark{place: place, write: send("SET", key, markText), read: send("GET", key), remove: send("DEL", key)}
}
