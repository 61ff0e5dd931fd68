package dump

import (
	"regexp"
	"slices"
	"strings"

	"devctl/internal/base/lists"
)

// filter takes out of a dump what belongs to the old server, or needs a superuser.
type filter struct {
	target
	scope scope

	leftOut        []string // in words
	settings       []setting
	skippedSchemas []string // of the extensions that are left out
	foreignTables  []string
	forcedTables   []string // whose policies also apply to their owner
}

// target is what a filter must know about the new server.
type target struct {
	Roles      []string
	Extensions []string // that the owner of a database can create
	Settings   []string // of the database, as NAME=VALUE
}

const sqlName = `(?:(?:"[^"]*")+|[^\s"';.,()]+)`

// statement compiles a pattern for the start of a statement. <name> stands for a name, with or without quotes.
func statement(pattern string) *regexp.Regexp {
	return regexp.MustCompile(`(?is)^(?:` + strings.ReplaceAll(pattern, "<name>", sqlName) + `)`)
}

func unquoted(name string) string {
	if !strings.HasPrefix(name, `"`) {
		return strings.ToLower(name)
	}
	return strings.ReplaceAll(name[1:len(name)-1], `""`, `"`)
}

// privileged are the kinds of objects that the owner of a database cannot create.
const privileged = `(EVENT TRIGGER|PUBLICATION|SUBSCRIPTION|FOREIGN DATA WRAPPER|SERVER|USER MAPPING FOR)`

// rules say what runs in place of a statement; "" leaves it out. The first one that matches decides.
var rules = []struct {
	pattern *regexp.Regexp
	apply   func(f *filter, sql string, found []string) string
}{
	{statement(`ALTER [^;']* OWNER TO <name>;|(?:RE)?SET SESSION AUTHORIZATION\b`), (*filter).drop},
	{statement(`(?:GRANT|REVOKE|ALTER DEFAULT PRIVILEGES)\b`), (*filter).drop},
	{statement(`CREATE SCHEMA "?public"?;|SET default_tablespace\b|COMMENT ON EXTENSION\b`), (*filter).drop},
	{statement(`SELECT \* FROM pg_catalog\.pg_restore_\w+_stats\(`), (*filter).drop}, // ANALYZE follows
	{statement(`CREATE DATABASE .*? (?:LOCALE|LC_COLLATE) = '([^']*)'`), (*filter).locale},
	{statement(`ALTER DATABASE <name> SET (<name>(?:\.<name>)?) (?:TO|=) (.*);`), (*filter).databaseSetting},
	{statement(`ALTER ROLE (<name>) IN DATABASE <name> SET (<name>)`), (*filter).roleSetting},
	{statement(`(?:CREATE|ALTER|DROP|COMMENT ON) DATABASE\b`), (*filter).drop},
	{statement(`CREATE ` + privileged + ` (<name>)`), (*filter).object},
	{statement(`(SECURITY LABEL FOR) (<name>)`), (*filter).object},
	{statement(`(?:ALTER|DROP|COMMENT ON) ` + privileged + `\b`), (*filter).drop},
	{statement(`CREATE FOREIGN TABLE (<name>\.<name>)`), (*filter).foreignTable},
	{statement(`CREATE EXTENSION IF NOT EXISTS (<name>) WITH SCHEMA (<name>);`), (*filter).extension},
	{statement(`ALTER TABLE (?:ONLY )?(<name>\.<name>) FORCE ROW LEVEL SECURITY`), (*filter).forcedTable},
	{statement(`CREATE POLICY (<name> ON <name>\.<name>)(?: AS \w+)?(?: FOR \w+)? TO (<name>(?:, <name>)*)`),
		(*filter).policy},
	{statement(`COMMENT ON POLICY (<name> ON <name>\.<name>)`), (*filter).policyComment},
	{statement(`CREATE (?:OR REPLACE )?(?:FUNCTION|PROCEDURE) (<name>\.<name>).*?\n    AS `), (*filter).function},
}

// subject matches the object that a statement is about, and its schema.
var subject = statement(`(?:SELECT pg_catalog\.setval\('|` +
	`CREATE (?:POLICY|TRIGGER|(?:UNIQUE )?INDEX) <name>[^;(]*? ON (?:ONLY )?|[a-z ]+ )((<name>)\.<name>)`)

// apply returns what runs in place of a statement, or "".
func (f *filter) apply(sql string) string {
	if f.scope != wholeDatabase {
		return f.scope.apply(sql)
	}
	if found := subject.FindStringSubmatch(sql); found != nil {
		if slices.Contains(f.foreignTables, found[1]) || slices.Contains(f.skippedSchemas, unquoted(found[2])) {
			return ""
		}
	}
	if strings.HasPrefix(sql, "INSERT ") { // there may be millions
		return sql
	}
	for _, rule := range rules {
		if found := rule.pattern.FindStringSubmatch(sql); found != nil {
			return rule.apply(f, sql, found)
		}
	}
	return sql
}

// note adds to what is left out.
func (f *filter) note(what string) {
	if !slices.Contains(f.leftOut, what) {
		f.leftOut = append(f.leftOut, what)
	}
}

func (*filter) drop(string, []string) string { return "" }

func (f *filter) object(_ string, found []string) string {
	f.note(strings.ToLower(found[1]) + " " + unquoted(found[2]))
	return ""
}

func (f *filter) locale(_ string, found []string) string {
	if !strings.HasPrefix(found[1], "en_US") {
		f.note("the database's locale " + found[1] + ": text without COLLATE sorts as in en_US")
	}
	return ""
}

func (f *filter) foreignTable(_ string, found []string) string {
	f.foreignTables = append(f.foreignTables, found[1])
	f.note("foreign table " + found[1])
	return ""
}

var anyName = regexp.MustCompile(sqlName)

func (f *filter) forcedTable(sql string, found []string) string {
	f.forcedTables = append(f.forcedTables, found[1])
	return sql
}

// policy leaves out a policy that would apply to no role of this server. One that may have limited the old owner stays,
// and fails the import. Without it, the app would see other rows.
func (f *filter) policy(sql string, found []string) string {
	if slices.ContainsFunc(f.forcedTables, func(table string) bool { return strings.HasSuffix(found[1], " "+table) }) {
		return sql
	}
	builtIn := []string{"public", "current_user", "current_role", "session_user"}
	for _, role := range lists.Map(anyName.FindAllString(found[2], -1), unquoted) {
		if slices.Contains(f.Roles, role) || slices.Contains(builtIn, role) {
			return sql
		}
	}
	f.note(policyNote(found[1]))
	return ""
}

func policyNote(policy string) string { return "policy " + policy + ", whose roles do not exist here" }

func (f *filter) policyComment(sql string, found []string) string {
	if slices.Contains(f.leftOut, policyNote(found[1])) {
		return ""
	}
	return sql
}

var logSetting = regexp.MustCompile(`(?m)^    SET "?log_\w+"? TO .*$`)

// function removes the settings for the server's log from the head of a function.
func (f *filter) function(sql string, found []string) string {
	head := found[0]
	if logSetting.MatchString(head) {
		f.note("the log settings of function " + found[1])
	}
	return logSetting.ReplaceAllString(head, "") + sql[len(head):]
}
