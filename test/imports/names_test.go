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

// names lists the packages and files that may name a product or a cloud. The names belong in homes. exceptions still have some, and
// this list must only get shorter.
var names = []struct {
	pattern           *regexp.Regexp
	homes, exceptions []string
}{
	{
		pattern: product,
		homes: []string{
			"stacks", "images", "internal/kinds", "internal/kinds/balancer", "internal/kinds/rediscluster",
			"internal/kinds/redisservers", "internal/kinds/redisbackups",
			"internal/redis", "internal/rdb", "internal/haproxy", "internal/keepalived", "internal/getaredis", "internal/mrredis",
		},
		exceptions: []string{
			"components", "components/aws", "ignition", "internal/api", "internal/cli", "internal/cli/planview", "internal/digitalocean/dodriver",
			"internal/compose", "internal/controller", "internal/daemon", "internal/endpoint",
			"internal/kinds/containers", "internal/ops", "internal/plan", "units",
		},
	},
	{
		pattern: regexp.MustCompile(`\baws|AWS|(?i:digitalocean|droplet)`),
		homes: []string{
			"stacks", "components/aws", "components/digitalocean", "internal/aws/...", "internal/digitalocean/...",
			"internal/clouds/facts", "internal/clouds/drivers.go", "internal/daemon/clouds.go",
		},
	},
}

func TestNames(t *testing.T) {
	t.Parallel()
	all := packages(t)
	for name, p := range all {
		if len(p.GoFiles) == 0 || matches("test/...", name) || matches("examples/...", name) {
			continue
		}
		for _, rule := range names {
			files := slices.DeleteFunc(filesOf(t, all, name), func(file string) bool {
				return slices.ContainsFunc(rule.homes, func(home string) bool { return matches(home, name) || home == name+"/"+filepath.Base(file) })
			})
			found, excepted := findName(t, files, rule.pattern), slices.Contains(rule.exceptions, name)
			if found != "" && !excepted {
				t.Errorf("%s: move this code to one of %v", found, rule.homes)
			}
			if found == "" && excepted {
				t.Errorf("%s no longer names %s: remove it from the exceptions", name, rule.pattern)
			}
		}
	}
}

// findName describes an identifier or a string that matches the pattern. It returns "" if there is none.
func findName(t *testing.T, files []string, pattern *regexp.Regexp) (found string) {
	t.Helper()
	fset := token.NewFileSet()
	for _, path := range files {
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
