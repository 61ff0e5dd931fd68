package compose

import (
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/internal/base/lists"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/ops/drafts"
	"devctl/stacks"
)

// Most Compose files are written for a laptop. This file finds what production should have in another way.

// developmentServer matches the commands of servers that reload code, and show their errors to visitors.
var developmentServer = regexp.MustCompile(`\b(runserver(_plus)?|flask( --\S+( \S+)?)* run|nodemon|artisan serve|(next|nuxt|fastapi) dev|` +
	`(npm|pnpm|yarn|bun)( run)? (start:)?dev|bin/dev)( |$)| --reload( |$)`)

// Development returns the keys of a remote stack that probably only suit a laptop.
func Development(spec *stacks.Spec, env []string) (found []stacks.Problem) {
	for _, l := range readProjects(spec, env, &Vault{Offline: true, StackUnknown: true}).readers {
		found = append(found, l.development...)
	}
	return found
}

// noteDevelopment finds these keys.
func (l *reader) noteDevelopment() {
	if !l.remote {
		return
	}

	override := "compose." + l.env["DEVCTL_STACK"] + ".yaml"
	var mounting []string
	for _, name := range slices.Sorted(maps.Keys(l.project.Services)) {
		s := l.project.Services[name]
		if server := developmentServer.FindString(commandOf(s)); server != "" {
			const text = "has `%s`, which is for development: write the command for production into %s"
			note := l.at("services."+name+".command", fmt.Sprintf(text, strings.TrimSpace(server), override))
			l.addNote(note)
			l.development = append(l.development, note)
		}

		isSources := func(v types.ServiceVolumeConfig) bool {
			return s.Build != nil && v.Type == types.VolumeTypeBind && filepath.Clean(v.Source) == filepath.Clean(s.Build.Context)
		}
		if slices.ContainsFunc(s.Volumes, isSources) {
			mounting = append(mounting, name)
		}
	}

	if len(mounting) > 0 { // each has a note that says what becomes of the mount
		const text = "mounts the sources over the image in %s: to run the image as it is built, list the other mounts of each in %s, " +
			"as `volumes: !override [...]`"
		l.development = append(l.development, l.at("services."+mounting[0]+".volumes", fmt.Sprintf(text, strings.Join(mounting, ", "), override)))
	}
}

func commandOf(s types.ServiceConfig) string {
	return strings.Join(slices.Concat(s.Entrypoint, s.Command), " ")
}

// managedKind is a database that devctl can run in place of an official image.
type managedKind struct {
	image, key, variable string
	schemes              []string
}

var managedKinds = []managedKind{
	{image: "postgres", key: "postgres", variable: postgreshost.URLVariable, schemes: []string{"postgres", "postgresql"}},
	managedServer,
}

// replaceable returns the databases for which an override file can give the services a managed one. That takes a single
// one of its kind, without init scripts, which the services only reach through URLs in their variables.
func (l *reader) replaceable() (found []drafts.Database) {
	services := slices.SortedFunc(maps.Values(l.project.Services), func(a, b types.ServiceConfig) int { return strings.Compare(a.Name, b.Name) })
	for _, kind := range managedKinds {
		servers := lists.Filter(services, func(s types.ServiceConfig) bool {
			image, _, _ := strings.Cut(s.Image, ":")
			return s.Build == nil && filepath.Base(image) == kind.image
		})
		isScript := func(v types.ServiceVolumeConfig) bool {
			return strings.HasPrefix(v.Target, "/docker-entrypoint-initdb.d")
		}
		if len(servers) != 1 || slices.ContainsFunc(servers[0].Volumes, isScript) {
			continue
		}
		if db, ok := l.replacement(kind, servers[0].Name, services); ok {
			found = append(found, db)
		}
	}
	return found
}

// replacement returns what changes for the clients of a database, and reports whether that is all that they need.
func (l *reader) replacement(kind managedKind, server string, services []types.ServiceConfig) (db drafts.Database, ok bool) {
	db = drafts.Database{Service: server, Key: kind.key}
	host := regexp.QuoteMeta(server)
	namesHost := regexp.MustCompile(`(@|//|host=|-h ?)` + host + `($|[^\w.-])|(^|[^\w.-])` + host + `[: ]\d+`)
	paths := map[string]bool{}

	for _, s := range services {
		if s.Name == server {
			continue
		}
		if hasDatabaseOf(s, kind.variable) || namesHost.MatchString(commandOf(s)) || slices.Contains(s.Links, server) {
			return db, false
		}

		client := drafts.Client{Service: s.Name, Variables: map[string]string{}}
		_, client.Waits = s.DependsOn[server]
		uses := client.Waits
		for name, value := range s.Environment.ToMapping() {
			u, err := url.Parse(value)
			switch {
			case err == nil && u.Hostname() == server && slices.Contains(kind.schemes, u.Scheme):
				uses = true
				paths[u.Path] = true
				if text := kind.reference(u); name != kind.variable || text != "${"+name+"}" || l.written[s.Name].Environment[name] != nil {
					client.Variables[name] = text
				}
			case namesHost.MatchString(value), value == server && hostName.MatchString(name):
				return db, false
			}
		}
		if uses {
			db.Clients = append(db.Clients, client)
		}
	}
	return db, len(paths) == 1 || len(paths) > 1 && kind.key == serverKey
}

var hostName = regexp.MustCompile(`HOST|SERVER|ADDR`)

// reference returns the value that takes the place of a URL. It keeps the number of a Redis database.
func (k managedKind) reference(u *url.URL) string {
	text := "${" + k.variable + "}"
	if k.key == serverKey && strings.TrimLeft(u.Path, "/0") != "" {
		text += u.Path
	}
	return text
}
