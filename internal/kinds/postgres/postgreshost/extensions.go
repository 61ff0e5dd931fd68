package postgreshost

import (
	"embed"
	"io/fs"
	"path"
	"slices"
	"strings"
	"testing/fstest"

	"devctl/api"
	"devctl/internal/kinds/kind"
)

// SettingExtensions is the key of the spec that adds extensions to the image.
const SettingExtensions = Setting + ".extensions"

var extensionsSetting = kind.Setting{
	Key: SettingExtensions, Default: []string{}, Optional: true, Pattern: `^[a-z][a-z0-9_-]{0,62}$`, Example: "postgis",
	Want: "a list of extensions, for example [postgis, pg_cron]",
	Doc: "More extensions that the owners of databases can create. Each comes with PostgreSQL, or from Debian 13's " +
		"package `postgresql-17-NAME`. Default: none.",
}

// usualExtensions need no line in the spec, although PostgreSQL leaves them to the superuser. None reaches files or the
// network.
var usualExtensions = []string{
	"vector", "pg_stat_statements", "bloom", "moddatetime", "pg_buffercache", "pg_prewarm",
	"pgrowlocks", "pgstattuple",
}

// preloaded are the extensions that only work if the server loads them at its start.
var preloaded = []string{
	"pg_cron", "pg_hint_plan", "pg_qualstats", "pg_show_plans", "pg_stat_kcache", "pg_wait_sampling", "pgaudit",
	"timescaledb",
}

//go:embed postgres
var sources embed.FS

// Sources returns those of the image with more extensions.
func Sources(extensions []string) fs.FS {
	names := slices.Concat(usualExtensions, extensions)
	slices.Sort(names)
	out := fstest.MapFS{path.Join(Image, "extensions"): {Data: []byte(strings.Join(slices.Compact(names), "\n"))}}
	files, _ := fs.Glob(sources, Image+"/*") // they are embedded
	for _, name := range files {
		data, _ := sources.ReadFile(name)
		out[name] = &fstest.MapFile{Data: data}
	}
	return out
}

func extensions(d api.Deployment) []string { return kind.Value[[]string](d, SettingExtensions) }

// libraries returns what the copies load for the extensions of d. These may have the names of their packages.
func libraries(d api.Target) (out []string) {
	for _, library := range preloaded {
		if slices.ContainsFunc(extensions(d.Deployment), func(name string) bool {
			name = strings.ReplaceAll(name, "-", "_")
			return name == library || "pg_"+name == library
		}) {
			out = append(out, library)
		}
	}
	return out
}
