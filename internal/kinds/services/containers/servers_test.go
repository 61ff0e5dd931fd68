package containers

import (
	"reflect"
	"testing"

	"devctl/api"
)

func pulled(name, image, target string, command ...string) api.Service {
	return api.Service{
		Name:    name,
		Image:   "localhost/devctl-services/" + name + ":" + api.HashOf(image)[:12],
		Origin:  &api.Origin{Image: &api.Pin{Name: image, ID: "id-of-" + image}},
		Command: command,
		Volumes: []api.Volume{{Name: "data", Target: target}},
	}
}

func built(content, base string) api.Service {
	return api.Service{
		Name:    "db",
		Image:   "localhost/devctl-services/db:" + content,
		Origin:  &api.Origin{Bases: []api.Pin{{Name: base, ID: "id-of-" + base}}},
		Volumes: []api.Volume{{Name: "data", Target: "/var/lib/mysql"}},
	}
}

var postgres17 = api.DatabaseImage{Major: "17", Directory: "/var/lib/postgresql/data"}

func withFacts(s api.Service, facts api.DatabaseImage) api.Service {
	s.Origin.Database = &facts
	return s
}

// anonymous returns a service whose volume comes from its image.
func anonymous(s api.Service) api.Service {
	s.Volumes[0].Name = VolumeFor(s.Name, s.Volumes[0].Target)
	return s
}

func TestServersAmong(t *testing.T) {
	t.Parallel()
	db := pulled("db", "mysql:8.4", "/var/lib/mysql", "--skip-log-bin")
	wrapped := pulled("db", "mysql:8.4", "/var/lib/mysql", "/start-db.sh")
	sidecar := pulled("cron", "mysql:8.4", "/var/lib/mysql", "/dump.sh")
	sidecar.DependsOn = []api.Dependency{{Service: "db"}}
	for name, tc := range map[string]struct {
		services []api.Service
		want     string
	}{
		"a known image":           {[]api.Service{db}, "db"},
		"an own build":            {[]api.Service{built("1", "debian:13")}, "db"},
		"a sidecar that dumps":    {[]api.Service{pulled("cron", "mysql:8.4", "/var/lib/mysql", "sh", "-c", "mysqldump"), db}, "db"},
		"a sidecar that copies":   {[]api.Service{pulled("copy", "restic/restic", "/var/lib/mysql"), db}, "db"},
		"an app with SQLite":      {[]api.Service{pulled("app", "wiki:1", "/data/db")}, ""},
		"an app with all of /opt": {[]api.Service{pulled("app", "wiki:1", "/opt")}, ""},
		"a wrapper":               {[]api.Service{wrapped}, "db"},
		"a wrapper and a sidecar": {[]api.Service{sidecar, wrapped}, "db"},
		"a build with a wrapper":  {[]api.Service{withFacts(built("1", "mysql:8.4"), api.DatabaseImage{OtherCommand: true})}, "db"},
		"only the image's VOLUME": {[]api.Service{anonymous(built("1", "mysql:8.4"))}, "db"},
		"a build for dumps":       {[]api.Service{anonymous(withFacts(built("1", "mysql:8.4"), api.DatabaseImage{OtherCommand: true}))}, ""},
		"a command for dumps":     {[]api.Service{anonymous(pulled("dumps", "mysql:8.4", "/var/lib/mysql", "/dump.sh"))}, ""},
		"dumps next to the data":  {[]api.Service{withFacts(pulled("dumps", "postgres:17", "/var/lib/postgresql/dumps", "/dump.sh"), postgres17)}, ""},
		"MongoDB":                 {[]api.Service{pulled("db", "mongo:8", "/data/db")}, "db"},
	} {
		got := ""
		for _, server := range ServersAmong(tc.services) {
			got += server.Service.Name
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestWhichImagesHaveTheSameEngine(t *testing.T) {
	t.Parallel()
	const folder = "/var/lib/mysql"
	for name, tc := range map[string]struct {
		a, b api.Service
		same bool
	}{
		"another tag":              {pulled("db", "mysql:8.0", folder), pulled("db", "mysql:8.4", folder), false},
		"another service":          {pulled("db", "own:1", folder), pulled("mysql", "own:1", folder), true},
		"other files on one base":  {built("1", "mysql:8.4"), built("2", "mysql:8.4"), true},
		"a build from the image":   {pulled("db", "mysql:8.4", folder), built("2", "mysql:8.4"), true},
		"another base":             {built("1", "mysql:8.0"), built("2", "mysql:8.4"), false},
		"a build that installs it": {built("1", "debian:13"), built("2", "debian:13"), false},
	} {
		if got := EngineImageOf(tc.a).Same(EngineImageOf(tc.b)); got != tc.same {
			t.Errorf("%s: same is %v", name, got)
		}
	}
}

func TestOnlyServersWithInitScriptsHaveASetup(t *testing.T) {
	t.Parallel()
	search := pulled("search", "elasticsearch:9", "/usr/share/elasticsearch/data")
	search.Volumes[0].Name = "index"
	sidecar := pulled("cron", "mysql:8.4", "/var/lib/mysql", "sleep", "infinity")

	all := []api.Service{sidecar, pulled("db", "mysql:8.4", "/var/lib/mysql"), search}
	for _, s := range all {
		if setup := setupOf(ServersAmong(all), s.Name, 1); (setup != nil) != (s.Name == "db") {
			t.Errorf("%s: %+v", s.Name, setup)
		}
	}
}

func TestFileFormat(t *testing.T) {
	t.Parallel()
	for image, want := range map[string]string{
		"postgres:17":                       "17",
		"postgres:9.6-alpine":               "9.6",
		"library/postgres:18beta1":          "18",
		"postgis/postgis:16-3.4":            "16",
		"pgvector/pgvector:pg15":            "15",
		"timescale/timescaledb:2.19.3-pg17": "17",
		"postgres:alpine":                   "",
		"team/postgres:20270110":            "",
		"mariadb:11.8":                      "",
	} {
		if got := (EngineImage{Name: image}).FileFormat(); got != want {
			t.Errorf("%s has %q, want %q", image, got, want)
		}
	}
}

func TestDescribeImage(t *testing.T) {
	t.Parallel()
	variables := []string{"PATH=/bin", "PG_MAJOR=17", "PGDATA=/var/lib/postgresql/data"}
	dumps := postgres17
	dumps.OtherCommand = true

	for name, tc := range map[string]struct {
		base      string
		argv      []string
		variables []string
		want      *api.DatabaseImage
	}{
		"the server":    {"postgres", []string{"docker-entrypoint.sh", "postgres"}, variables, &postgres17},
		"another name":  {"team/db", []string{"postgres"}, variables, &postgres17},
		"it only dumps": {"postgres", []string{"docker-entrypoint.sh", "sh", "-c", "pg_dump"}, variables, &dumps},
		"an app":        {"node", []string{"node"}, variables[:1], nil},
	} {
		if got := DescribeImage(built("1", tc.base), tc.argv, tc.variables); !reflect.DeepEqual(got, tc.want) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
