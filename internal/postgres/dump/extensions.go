package dump

import (
	"regexp"
	"slices"
	"strings"
)

// dispensable matches the extensions of hosting providers, and tools for administrators. An import continues without
// them. It still fails if a table or a view needs one.
var dispensable = regexp.MustCompile(`^(` +
	`(aws|rds|apg|aurora|google|alloydb|azure|neon|aiven|supabase)(_\w+)?|pgaadauth|` +
	`pg_graphql|pg_net|pgjwt|pgsodium|wrappers|index_advisor|hypopg|\w+_fdw|` +
	`adminpack|amcheck|pageinspect|pgaudit|pgrowlocks|pgstattuple|` +
	`pg_(buffercache|freespacemap|prewarm|repack|stat_monitor|visibility))$`)

// dataSchemas are the schemas in which such extensions keep rows that dumps contain.
var dataSchemas = map[string]string{"pg_cron": "cron", "pgsodium": "pgsodium", "supabase_vault": "vault"}

// providerSchemas are where Heroku and Supabase install extensions. Their servers search these, but no dump says so.
var providerSchemas = []string{"heroku_ext", "extensions"}

func (f *filter) extension(sql string, found []string) string {
	name, schema := unquoted(found[1]), unquoted(found[2])
	missing := dispensable.MatchString(name) && !slices.Contains(f.Extensions, name)
	if missing || name == "pg_cron" { // pg_cron refuses the database until that has its final name
		f.skipExtension(name)
		return ""
	}
	if slices.Contains(providerSchemas, schema) && !slices.ContainsFunc(f.settings, named("search_path")) {
		f.settings = append(f.settings, setting{"search_path", `"$user", public, ` + schema})
	}
	if schema == "public" || strings.HasPrefix(schema, "pg_") {
		return sql
	}
	return "CREATE SCHEMA IF NOT EXISTS " + found[2] + "; " + sql // a provider's dump may lack it
}

func (f *filter) skipExtension(name string) {
	schema, hasData := dataSchemas[name]
	if !hasData {
		f.note("extension " + name)
		return
	}
	f.skippedSchemas = append(f.skippedSchemas, schema)
	f.note("extension " + name + ", with all that is in its schema " + schema)
}
