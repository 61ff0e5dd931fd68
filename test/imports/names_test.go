package imports

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

// names lists the packages and files that may name a product or a cloud. The names belong in homes. The files in exceptions still
// have some, and this list must only get shorter.
var names = []struct {
	pattern           *regexp.Regexp
	homes, exceptions []string
}{
	{
		pattern: product,
		homes: []string{
			"stacks", "images", "internal/kinds", "internal/kinds/web/balancer", "internal/kinds/services/containers", "internal/kinds/redis/rediscluster",
			"internal/kinds/redis/redisservers", "internal/kinds/redis/redisbackups", "internal/kinds/redis/redishost", "internal/kinds/services/routes", "internal/kinds/capacity",
			"internal/kinds/web/login", "internal/proxy/signin", "internal/redis", "internal/backup/rdb", "internal/proxy/haproxy", "internal/proxy/keepalived", "internal/redis/getaredis", "internal/redis/mrredis",
			// The wire types, operations, commands and output of kinds.
			"internal/console/console.go", "api/rediscluster.go", "api/redisservers.go", "internal/ops/redisops", "internal/ops/controllers.go",
			"internal/ops/deploy/products.go", "internal/ops/machines/redis.go", "internal/ops/provision/redis.go", "internal/ops/rollout/redis.go",
			"internal/cli/rediscmd", "internal/cli/view/redis.go", "internal/cli/backupcmd/backup.go",
			"internal/cli/planview/redis.go", "internal/daemon/endpoint.go", "internal/ops/verify/redis.go",
			"internal/backup/part.go", "internal/ops/backups/redis.go", "internal/cli/view/backups.go", "internal/cli/backupcmd/restore.go",
			"internal/ops/backupcheck/redis.go", "internal/ops/compose/redis.go", "api/redisengine.go", "internal/kinds/redis/valkey", "internal/proxy/gateway", "internal/cli/session/gateway.go",
			"internal/redis/bench", "internal/kinds/watch/alarms", "internal/kinds/watch/chaos/holdings.go", "internal/ops/drill/redis.go",
		},
		exceptions: []string{
			"api/types.go", "api/status.go", // older versions read the kinds' fields in these messages
			"internal/cli/commands/commands.go", "internal/cli/session/access.go", // list the command "redis"
		},
	},
	{
		pattern: regexp.MustCompile(`\baws|AWS|(?i:digitalocean|droplet)`),
		homes: []string{
			"stacks", "components/aws", "components/digitalocean", "internal/clouds/aws/...", "internal/clouds/digitalocean/...",
			"api/facts", "internal/clouds/drivers.go", "internal/clouds/program", "internal/daemon/clouds.go",
		},
	},
}

func TestNames(t *testing.T) {
	t.Parallel()
	all := packages(t)
	for _, rule := range names {
		needed := map[string]bool{}
		for name, p := range all {
			if matches("test/...", name) || matches("examples/...", name) || name == "internal/cli/clitest" ||
				name == "internal/controller/controllertest" {
				continue
			}
			for _, file := range p.GoFiles {
				if file == "deprecated.go" && !matches("internal/...", name) { // released names cannot move
					continue
				}
				place := name + "/" + file
				if slices.ContainsFunc(rule.homes, func(home string) bool { return matches(home, name) || home == place }) {
					continue
				}
				found := findName(t, filepath.Join(p.Dir, file), rule.pattern)
				if needed[place] = found != ""; found != "" && !slices.Contains(rule.exceptions, place) {
					t.Errorf("%s: move this code to one of %v", found, rule.homes)
				}
			}
		}
		for _, place := range rule.exceptions {
			if !needed[place] {
				t.Errorf("%s no longer names %s: remove it from the exceptions", place, rule.pattern)
			}
		}
	}
}

// findName describes an identifier or a string that matches the pattern. It returns "" if there is none.
func findName(t *testing.T, path string, pattern *regexp.Regexp) (found string) {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var skip token.Pos
	for n := range ast.Preorder(f) {
		if isDocumentation(n) {
			skip = n.End()
		}
		if n.Pos() < skip {
			continue
		}
		switch n := n.(type) {
		case *ast.Ident:
			found = pattern.FindString(n.Name)
		case *ast.BasicLit:
			found = pattern.FindString(n.Value)
		}
		if found != "" {
			return fset.Position(n.Pos()).String() + " names " + found
		}
	}
	return ""
}

// isDocumentation reports whether n sets the help text of a command, or the links of a unit.
func isDocumentation(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.KeyValueExpr:
		key, ok := n.Key.(*ast.Ident)
		return ok && slices.Contains([]string{"Short", "Long", "Example"}, key.Name)
	case *ast.AssignStmt:
		field, ok := n.Lhs[0].(*ast.SelectorExpr)
		return ok && field.Sel.Name == "Documentation"
	}
	return false
}
