package imports

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// rule says which packages and files may use some names, without "internal/". The names belong in homes. The files in
// exceptions still have some, and this list must only get shorter.
type rule struct {
	pattern           *regexp.Regexp
	homes, exceptions []string
}

// products are also at home in the spec, in the lists of kinds and features, and in the folders and files that have their names.
var products = []rule{
	{
		pattern:    regexp.MustCompile(`(?i:haproxy|keepalived)`),
		homes:      []string{"proxy/...", "sso", "kinds/web/...", "kinds/services/routes", "images", "daemon/endpoint.go", "cli/nodecmd/requests.go"},
		exceptions: []string{"api/types.go", "cli/planview/redis.go"},
	},
	{ // not RequireDisk
		pattern: regexp.MustCompile(`(?i:sentinel)|[Rr]edis|REDIS`),
		homes: []string{
			"images", "backup/part.go", "backup/rdb", "proxy/haproxy", "proxy/gateway", "kinds/capacity",
			"kinds/web/balancer", "kinds/services/containers", "kinds/services/routes", "kinds/observability/alarms",
			"kinds/maintenance/chaos/holdings.go", "kinds/maintenance/disruption/data.go",
			"ops/controllers.go", "ops/deploy/products.go",
			"api/codes.go", "api/codealarms.go", "api/conditions.go", "api/groups.go",
			"api/drops.go", "api/inventory.go", "api/target.go",
		},
		exceptions: []string{
			"api/types.go", "api/heartbeat.go", "api/status.go", "console/console.go", "cli/backupcmd/restore.go",
			"cli/commands/groups.go", "cli/session/gateway.go", "ops/backups/restore.go",
			"kinds/services/environments/removal.go",
		},
	},
	{
		pattern: regexp.MustCompile(`(?i:valkey)`),
		homes: []string{
			"kinds/redis/...", "redis/...", "backup/rdb", "api/redisengine.go", "cli/rediscmd", "cli/planview/redis.go",
			"ops/backupcheck/redis.go", "ops/variables/guess.go", "kinds/services/containers/engines.go",
		},
	},
	{
		pattern: regexp.MustCompile(`(?i:postgres)`),
		homes: []string{
			"api", "backup", "backup/wal", "proxy/gateway", "kinds/capacity", "kinds/services/containers",
			"kinds/services/environments/databases.go", "kinds/observability/alarms", "kinds/maintenance/disruption/data.go",
			"ops/controllers.go", "ops/deploy/products.go", "ops/compose", "ops/backups", "ops/backupcheck",
			"ops/servicediff", "cli/backupcmd", "cli/planview", "cli/view",
		},
		exceptions: []string{
			"components/aws/policy.go",
			"ops/machines/data.go", "ops/volumes/volumes.go", "cli/commands/groups.go",
			"cli/session/gateway.go",
			"cli/upcmd/backups.go", "cli/upcmd/destroy.go",
		},
	},
	{
		pattern: regexp.MustCompile(`(?i:patroni|backrest)`),
		homes: []string{
			"postgres/...", "kinds/postgres/...", "ops/backupcheck/postgres.go",
		},
	},
	{
		pattern: regexp.MustCompile(`(?i:syncthing)`),
		homes:   []string{"kinds/services/folders/..."},
	},
	{
		pattern: regexp.MustCompile(`(?i:restic)`),
		homes:   []string{"kinds/services/volumebackups", "ops/backupcheck/volumes.go"},
	},
	{ // not prometheus/procfs, a library that reads /proc
		pattern: regexp.MustCompile(`(?i:prometheus($|[^/]|/$|/[^p]|/prom)|alertmanager)`),
		homes: []string{
			"kinds/observability/...", "base/metric", "api/metrics.go", "cli/alarmcmd", "cli/statuscmd/metrics.go",
		},
		exceptions: []string{"console/console.go", "ops/access/access.go", "proxy/haproxy/config.go"},
	},
	{
		pattern: regexp.MustCompile(`web/login|\bsso/|internal/sso|(?i:oidc|openid)`),
		homes: []string{
			"kinds/services/routes", "ops/compose/auth.go", "ops/deploy/checks.go",
			"clouds/aws/awsdriver/cirole.go",
		},
	},
}

// folders are the replicated ones.
var folders = rule{
	pattern: regexp.MustCompile(`^Folder(s|Names?|Nodes|Report|Status|Copy)$`),
	homes: []string{
		"api", "units/folders.go", "kinds", "kinds/services/...", "kinds/capacity/room.go", "kinds/maintenance/chaos",
		"kinds/maintenance/disruption/data.go", "kinds/observability/alarms/causes.go",
		"ops/compose", "ops/servicediff", "ops/volumes", "ops/deploy/products.go",
	},
	exceptions: []string{"cli/planview/risks.go", "ops/machines/drain.go"},
}

var clouds = rule{
	pattern: regexp.MustCompile(`\baws|AWS|(?i:digitalocean|droplet)`),
	homes: []string{
		"stacks", "ops/drafts", "components/aws", "components/digitalocean", "clouds/aws/...", "clouds/digitalocean/...",
		"api/facts", "clouds/drivers.go", "clouds/program", "daemon/clouds.go",
		"daemon/depot.go", "clouds/servers/serverstore/serverstore.go", // any store has the protocol of S3
		"postgres/dump/extensions.go", // dumps come from the clouds' hosted servers
	},
}

// general lists the packages that know kinds of services, and no product.
var general = []string{"kinds/kind", "planner", "kinds/scheduler", "kinds/backups/...", "agent/...", "controller/..."}

// within reports whether a file is one of the places, or in one of them.
func within(file string, places ...string) bool {
	return slices.ContainsFunc(places, func(place string) bool { return place == file || matches(place, path.Dir(file)) })
}

func TestNames(t *testing.T) {
	t.Parallel()
	files := productFiles(t)
	check := func(r rule, alsoHome func(file string) bool) {
		needed := map[string]bool{}
		for file, words := range files {
			if within(file, general...) && within(file, slices.Concat(r.homes, r.exceptions)...) {
				t.Errorf("%s is general code, so no rule may let it name %s", file, r.pattern)
			}
			if within(file, r.homes...) || alsoHome(file) {
				continue
			}
			at := slices.IndexFunc(words, r.pattern.MatchString)
			needed[file] = at >= 0
			if at >= 0 && !slices.Contains(r.exceptions, file) {
				t.Errorf("%s names %.80s: move this code to one of %v", file, words[at], r.homes)
			}
		}
		for _, file := range r.exceptions {
			if !needed[file] {
				t.Errorf("%s no longer names %s: remove it from the exceptions", file, r.pattern)
			}
		}
	}
	for _, r := range products {
		check(r, func(file string) bool {
			return within(file, "stacks", "ops/drafts", "kinds") || r.pattern.MatchString(file) && !within(file, general...)
		})
	}
	for _, r := range []rule{folders, clouds} {
		check(r, func(string) bool { return false })
	}
}

// TestGeneralCodeImportsNoProduct checks that it reaches products only through the list of kinds.
func TestGeneralCodeImportsNoProduct(t *testing.T) {
	t.Parallel()
	ofProduct := regexp.MustCompile(
		`^devctl/internal/(redis|postgres|sso|proxy/(haproxy|keepalived)|kinds/(redis|postgres|services|web|observability|maintenance))\b`)
	for name, p := range packages(t) {
		isGeneral := slices.ContainsFunc(general, func(place string) bool { return matches("internal/"+place, name) })
		for _, imported := range p.Imports {
			if isGeneral && !strings.HasSuffix(name, "test") && ofProduct.MatchString(imported) {
				t.Errorf("%s imports %s: ask internal/kinds instead", name, imported)
			}
		}
	}
}

// productFiles returns the words of each file that devctl ships, by its path without "internal/".
func productFiles(t *testing.T) map[string][]string {
	t.Helper()
	files := map[string][]string{}
	for name, p := range packages(t) {
		if matches("test/...", name) || matches("examples/...", name) || strings.HasSuffix(name, "test") {
			continue
		}
		name, internal := strings.CutPrefix(name, "internal/")
		for _, file := range p.GoFiles {
			if internal || file != "deprecated.go" { // released names cannot move
				files[name+"/"+file] = wordsOf(t, filepath.Join(p.Dir, file))
			}
		}
	}
	return files
}

// wordsOf returns the identifiers and literals of a file, without its documentation.
func wordsOf(t *testing.T, file string) (words []string) {
	t.Helper()
	f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.Ident:
			words = append(words, n.Name)
		case *ast.BasicLit:
			words = append(words, n.Value)
		}
		return !isDocumentation(n)
	})
	slices.Sort(words)
	return slices.Compact(words)
}

// isDocumentation reports whether n sets the help text of a command, or the links of a unit.
func isDocumentation(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.KeyValueExpr:
		key, ok := n.Key.(*ast.Ident)
		return ok && slices.Contains([]string{"Short", "Long", "Example", "Documentation"}, key.Name)
	case *ast.AssignStmt:
		field, ok := n.Lhs[len(n.Lhs)-1].(*ast.SelectorExpr)
		return ok && field.Sel.Name == "Documentation"
	}
	return false
}
