// Package imports checks that packages depend on each other in one direction: cmd → internal/cli → ops → engine,
// stacks → components → ignition → units. It also checks that pure and small packages stay that way.
package imports

import (
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

const module = "devctl"

// reach lists what a package must not link, even indirectly. A trailing /... means the package itself and everything
// below it.
var reach = []struct{ from, never, why string }{
	{"cmd/devctld", "github.com/pulumi/...", "the daemon runs on every node in 20 MB; it never provisions"},
	{"cmd/devctld", "github.com/docker/...", "a node is a machine, not somebody's Docker host"},
	{"cmd/devctld", "github.com/moby/moby/...", "a node is a machine, not somebody's Docker host"},
	{"cmd/devctld", "github.com/spf13/...", "the daemon has a handful of fixed arguments"},
	{"cmd/devctld", "github.com/coreos/butane/...", "Ignition is rendered before there is a node"},
	{"cmd/devctld", "devctl/stacks", "a node gets a deployment, never the spec"},
	{"cmd/devctld", "devctl/components/...", "a node does not know which cloud it is on"},
	{"cmd/devctld", "devctl/internal/clouds/localcloud/...", "a node does not know which cloud it is on"},
	{"cmd/devctld", "github.com/aws/aws-sdk-go-v2/service/iam/...", "only commands look for roles"},
	{"cmd/devctld", "github.com/aws/aws-sdk-go-v2/service/route53/...", "only commands look for zones"},
	{"cmd/devctld", "github.com/aws/aws-sdk-go-v2/service/ec2/...", "it takes minutes to compile, for a few calls"},
	{"cmd/devctl-supervisor", "github.com/pulumi/...", "a supervisor keeps what was provisioned; it never provisions"},
	{"cmd/devctl-supervisor", "github.com/spf13/...", "the supervisor has two fixed arguments"},
	{"cmd/devctl-supervisor", "devctl/stacks", "a supervisor gets groups, never the spec"},
	{"internal/controller", "devctl/internal/agent", "they talk through etcd; what they share is in api and internal/etcd/discovery"},
	{"internal/agent", "devctl/internal/controller", "they talk through etcd; what they share is in api and internal/etcd/discovery"},
	{"internal/agent", "devctl/internal/planner", "agents carry out assignments, the leader alone makes them"},
	{"stacks", "devctl/internal/engine", "the program is run by the engine and does not know it"},
	{"stacks", "devctl/internal/clouds/localcloud/...", "the program knows the Cloud interface, no cloud"},
	{"stacks", "devctl/components/local", "the program knows the Cloud interface, no cloud"},
	{"stacks", "devctl/components/aws", "the program knows the Cloud interface, no cloud"},
	{"stacks", "devctl/components/digitalocean", "the program knows the Cloud interface, no cloud"},
	{"components/local", "devctl/internal/clouds/localcloud/...", "resources only describe a stack; the engine calls the provider, which creates it"},
	{"internal/cli/cmdutil", "devctl/internal/cli/session", "the session builds on it"},
	{"internal/ops", "devctl/internal/cli/...", "a web page or a test can call it, without a terminal"},
	{"internal/ops/offline", "devctl/internal/cli/...", "a web page or a test can call it, without a terminal"},
	{"internal/ops/provision", "devctl/internal/clouds/localcloud/...", "its callers give it machines, so tests need no Docker"},
	{"internal/ops/etcdrestore", "devctl/internal/clouds/localcloud/...", "its callers give it machines, so tests need no Docker"},
	{"internal/ops", "devctl/internal/ops/...", "it is the base of all operations"},
	{"internal/ops/deploy", "devctl/internal/engine", "a deployment changes no machine"},
	{"internal/ops/rollout", "devctl/internal/ops/compose", "a rollback or a restart needs no files"},
	{"internal/ops/provision", "devctl/internal/ops/backups", "its callers give it a recovery"},
	{"internal/engine", "devctl/stacks", "the engine runs any program"},
	{"internal/engine", "devctl/internal/clouds/localcloud/...", "the engine runs over any provider"},
	{"ignition", "devctl/stacks", "arrows point from the spec to what is rendered"},
	{"units", "devctl/ignition", "Ignition carries units, and the deploy stage does so without it"},
	{"api", "go.etcd.io/...", "the wire types do not depend on how they are stored"},
	{"internal/engine/fakeprovider", "devctl/stacks", "stand-ins know schemas, no stack"},
	{"internal/engine/fakeprovider", "devctl/components/...", "stand-ins know schemas, no stack"},
	{"api/facts", "devctl/...", "it is a leaf"},
	{"internal/engine/plugin", "devctl/...", "it is a leaf"},
	{"internal/backup/rdb", "devctl/...", "it is a leaf"},
	{"internal/base/version", "devctl/...", "the version is a leaf"},
	{"internal/base/atomicfile", "devctl/...", "it is a leaf"},
	{"internal/base/backoff", "devctl/...", "it is a leaf"},
	{"internal/base/suggest", "devctl/...", "it is a leaf"},
}

// only lists packages that only some others may import directly.
var only = []struct {
	imported string
	by       []string
	why      string
}{
	{"github.com/spf13/...", []string{"internal/cli/...", "cmd/..."}, "commands, flags and exit codes are the command line's"},
	{"golang.org/x/term", []string{"internal/cli/...", "cmd/..."}, "nothing below the command line knows terminals"},
	{"github.com/pulumi/pulumi/sdk/v3/go/auto/...", []string{"internal/engine"}, "one wrapper of the Automation API"},
	{"github.com/pulumi/pulumi-go-provider/...", []string{"internal/clouds/provider", "internal/engine/plugin", "internal/engine/fakeprovider"}, "providers are ours, or stand in for others"},
	{"github.com/pulumi/...", []string{"internal/engine", "internal/clouds/provider", "internal/engine/plugin", "internal/engine/fakeprovider", "stacks", "components/...", "cluster", "cmd/stack"}, "provisioning is Pulumi's, the rest must work without it"},
	{"github.com/aws/aws-sdk-go-v2/service/...", []string{"internal/clouds/aws/..."}, "one place calls AWS and S3"},
	{"github.com/digitalocean/godo/...", []string{"internal/clouds/digitalocean/..."}, "one place calls DigitalOcean"},
	{"github.com/pulumi/pulumi-aws/...", []string{"components/aws"}, "the SDK takes long to compile and to link"},
	{"github.com/pulumi/pulumi-digitalocean/...", []string{"components/digitalocean"}, "the SDK takes long to compile and to link"},
	{"devctl/components/aws", []string{"internal/clouds/program"}, "it links the provider's SDK"},
	{"devctl/components/digitalocean", []string{"internal/clouds/program"}, "it links the provider's SDK"},
	{"devctl/internal/clouds/program", []string{"internal/cli", "cluster"}, "it links the providers' SDKs"},
	{"devctl/internal/clouds/localcloud/...", []string{"internal/clouds/...", "internal/cli", "internal/ops/host", "cmd/..."}, "commands reach local machines through their driver"},
	{"github.com/moby/moby/...", []string{"internal/clouds/localcloud/...", "internal/image/docker"}, "Docker runs local machines and builds images"},
	{"go.etcd.io/...", []string{"internal/etcd/discovery/...", "internal/agent", "internal/controller/...", "internal/etcd/jsongateway", "internal/etcd/leased", "internal/etcd/etcdmember", "internal/etcd/snapshot/amend"}, "the rest goes through discovery or the controller's API"},
	{"devctl/docs", []string{"internal/cli"}, "only devctl has the manual: a changed page must not replace machines, or repeat other tests"},
	{"github.com/coreos/butane/...", []string{"ignition/..."}, "one place knows Butane"},
	{"devctl/internal/cli/...", []string{"internal/cli/...", "cmd/devctl"}, "the command line is the top"},
	{"devctl/internal/engine", []string{
		"internal/cli/...", "internal/ops/offline", "internal/ops/resources", "internal/ops/host", "internal/ops/provision",
		"internal/ops/guard", "internal/ops/orphans", "internal/ops/stackstate", "internal/ops/secrets",
		"internal/ops/backups", "internal/ops/etcdrestore", "internal/ops/statecopy",
	}, "only commands start runs, or read their events"},
	{"devctl/internal/daemon", []string{"cmd/devctld"}, "the daemon's main is the top"},
}

// pure lists the packages and files whose output depends only on their input.
var pure = []struct{ place, why string }{
	{"ignition", "the same spec is the same bytes: else machines are replaced for nothing"},
	{"units", "the same arguments are the same unit: else services restart for nothing"},
	{"api/facts", "pure packages use it"},
	{"internal/planner", "every controller must get the same plan from the same state"},
	{"internal/kinds/web/balancer/balancer.go", "the same state is the same plan"},
	{"internal/kinds/web/balancer/status.go", "the same state is the same status"},
	{"internal/kinds/services/containers/check.go", "the same state is the same plan"},
	{"internal/kinds/services/containers/containers.go", "the same state is the same plan"},
	{"internal/kinds/services/containers/disks.go", "the same state is the same plan"},
	{"internal/kinds/maintenance/chaos/guard.go", "seeded tests repeat its decisions"},
	{"internal/kinds/maintenance/chaos/holdings.go", "seeded tests repeat its decisions"},
	{"internal/kinds/maintenance/chaos/schedule.go", "seeded tests repeat its decisions"},
	{"internal/kinds/maintenance/patching/turn.go", "the next leader must take the same step"},
	{"internal/controller/state", "every controller must draw the same conclusions"},
	{"internal/controller/autoscale", "seeded tests repeat its decisions"},
	{"internal/kinds/capacity", "the same state is the same plan"},
	{"internal/kinds/scheduler", "the same state is the same plan"},
	{"internal/kinds/services/containers/runs.go", "the same state is the same plan"},
	{"internal/kinds/redis/redishost/units.go", "the same state is the same plan"},
	{"internal/kinds/services/containers/services.go", "the same state is the same plan"},
	{"internal/kinds/services/containers/sizes.go", "the same state is the same plan"},
	{"internal/kinds/services/routes/routes.go", "the same state is the same plan"},
	{"internal/kinds/services/routes/network.go", "the same state is the same plan"},
	{"internal/network/mesh/map.go", "the same state is the same plan"},
	{"internal/kinds/services/routes/hosts.go", "the same state is the same plan"},
	{"internal/kinds/redis/rediscluster/place.go", "the same state is the same plan"},
	{"internal/kinds/redis/rediscluster/status.go", "the same state is the same status"},
	{"internal/proxy/keepalived", "renders configuration"},
	{"internal/proxy/haproxy/config.go", "renders configuration"},
	{"internal/proxy/haproxy/units.go", "renders units"},
	{"internal/kinds/postgres/postgreshost/arrange.go", "the same state is the same plan"},
	{"internal/kinds/postgres/postgreshost/services.go", "the same state is the same plan"},
	{"internal/kinds/postgres/postgreshost/units.go", "the same state is the same plan"},
	{"internal/backup/wal", "controllers, stores and devctl must read the same from the same names"},
	{"internal/postgres/config.go", "renders configuration"},
	{"internal/postgres/units.go", "renders units"},
	{"internal/redis/cluster/units.go", "renders units"},
	{"internal/redis/sentinel/units.go", "renders units"},
	{"internal/redis/cluster/config.go", "renders configuration"},
	{"internal/redis/cluster/plan.go", "decides from a picture of the cluster"},
	{"internal/redis/cluster/placement.go", "decides from a picture of the cluster"},
}

// impure lists the packages that pure code must not import. clocks lists calls that it must not make.
var (
	impure = []string{"os", "os/exec", "os/user", "math/rand", "math/rand/v2", "crypto/rand", "net/http", "syscall", "log", "log/slog"}
	clocks = []string{"time.Now", "time.Since", "time.Until", "net.Dial", "net.DialTimeout", "net.Listen", "net.LookupHost"}
)

// neutral lists general packages whose comments name no product either, except in types of the wire.
var neutral = []string{
	"internal/kinds/kind", "internal/kinds/scheduler", "internal/kinds/backups",
	"internal/planner", "internal/agent", "internal/controller/nodeauth", "internal/controller/events",
}

var (
	product  = regexp.MustCompile(`(?i:haproxy|keepalived|sentinel|valkey|postgres|patroni|syncthing|restic)|[Rr]edis|REDIS`) // not RequireDisk
	wireType = regexp.MustCompile(`\bapi\.\w+`)
)

type pkg struct {
	ImportPath string
	Dir        string
	Doc        string
	GoFiles    []string
	Imports    []string
	Deps       []string
}

// goList takes seconds, so all tests share its output.
var goList = sync.OnceValues(func() ([]byte, error) {
	cmd := exec.Command("go", "list", "-json=ImportPath,Dir,Doc,GoFiles,Imports,Deps", module+"/...")
	cmd.Stderr = os.Stderr
	return cmd.Output()
})

func packages(t *testing.T) map[string]pkg {
	t.Helper()
	out, err := goList()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	all := map[string]pkg{}
	for d := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p pkg
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatalf("go list: %v", err)
		}
		all[strings.TrimPrefix(p.ImportPath, module+"/")] = p
	}
}

// matches reports whether the pattern matches the path.
func matches(pattern, path string) bool {
	prefix, tree := strings.CutSuffix(pattern, "/...")
	return path == prefix || tree && strings.HasPrefix(path, prefix+"/")
}

func TestReach(t *testing.T) {
	t.Parallel()
	all := packages(t)
	for _, rule := range reach {
		p, ok := all[rule.from]
		if !ok {
			t.Errorf("the rule for %s is about a package that does not exist", rule.from)
			continue
		}
		for _, dep := range p.Deps {
			if matches(rule.never, dep) {
				t.Errorf("%s links %s: %s (`go mod why -m`, `go list -deps ./%s` show how)", rule.from, dep, rule.why, rule.from)
			}
		}
	}
}

func TestOnly(t *testing.T) {
	t.Parallel()
	for name, p := range packages(t) {
		if strings.HasPrefix(name, "test/") || strings.HasSuffix(name, "test") { // test programs and test harnesses may import everything
			continue
		}
		for _, rule := range only {
			if slices.ContainsFunc(rule.by, func(by string) bool { return matches(by, name) }) {
				continue
			}
			for _, imported := range p.Imports {
				if matches(rule.imported, imported) {
					t.Errorf("%s imports %s, which is for %s alone: %s", name, imported, strings.Join(rule.by, ", "), rule.why)
				}
			}
		}
	}
}

// TestOnlyIsAboutSomething finds the rules that a renamed package or another library has left without effect.
func TestOnlyIsAboutSomething(t *testing.T) {
	t.Parallel()
	var imports []string
	for _, p := range packages(t) {
		imports = append(imports, p.Imports...)
	}
	for _, rule := range only {
		if !slices.ContainsFunc(imports, func(imported string) bool { return matches(rule.imported, imported) }) {
			t.Errorf("the rule for %s is about a package that nothing imports", rule.imported)
		}
	}
}

func TestPure(t *testing.T) {
	t.Parallel()
	all := packages(t)
	for _, rule := range pure {
		for _, path := range filesOf(t, all, rule.place) {
			checkPure(t, path, rule.place, rule.why)
		}
	}
}

// filesOf returns the paths of a package's files, or of a single file.
func filesOf(t *testing.T, all map[string]pkg, place string) []string {
	t.Helper()
	name, file := place, ""
	if strings.HasSuffix(name, ".go") {
		name, file = filepath.Dir(place), filepath.Base(place)
	}
	var out []string
	for _, f := range all[name].GoFiles {
		if file == "" || f == file {
			out = append(out, filepath.Join(all[name].Dir, f))
		}
	}
	if len(out) == 0 {
		t.Errorf("the rule for %s is about code that does not exist", place)
	}
	return out
}

func checkPure(t *testing.T, path, place, why string) {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Error(err)
		return
	}
	for _, spec := range f.Imports {
		if imported := strings.Trim(spec.Path.Value, `"`); slices.Contains(impure, imported) {
			t.Errorf("%s: %s imports %s and must be pure: %s", fset.Position(spec.Pos()), place, imported, why)
		}
	}
	ast.Inspect(f, func(n ast.Node) bool {
		if sel, ok := n.(*ast.SelectorExpr); ok {
			if x, ok := sel.X.(*ast.Ident); ok && slices.Contains(clocks, x.Name+"."+sel.Sel.Name) {
				t.Errorf("%s: %s calls %s.%s and must be pure: %s", fset.Position(n.Pos()), place, x.Name, sel.Sel.Name, why)
			}
		}
		return true
	})
}

// TestNoProducts checks that general code names no product, also not in comments.
func TestNoProducts(t *testing.T) {
	t.Parallel()
	all := packages(t)
	for _, place := range neutral {
		for _, path := range filesOf(t, all, place) {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			for i, line := range strings.Split(string(text), "\n") {
				if name := product.FindString(wireType.ReplaceAllString(line, "")); name != "" {
					t.Errorf("%s:%d names %s; what is specific to a product is in internal/kinds", path, i+1, name)
				}
			}
		}
	}
}

// TestPackagesAreDocumented checks that each package has a comment, and that docs/dev/packages.md maps its directory.
func TestPackagesAreDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/dev/packages.md")
	if err != nil {
		t.Fatal(err)
	}

	for name, p := range packages(t) {
		if p.Doc == "" && len(p.GoFiles) > 0 {
			t.Errorf("%s has no package comment", name)
		}
		if dir := mapped(name); name != module && !strings.Contains(string(page), "`"+dir+"`") {
			t.Errorf("docs/dev/packages.md does not list %s", dir)
		}
	}
}

// mapped returns the directory that stands for a package in the map.
func mapped(name string) string {
	parts := strings.Split(name, "/")
	if parts[0] == "internal" || parts[0] == "test" {
		return parts[0] + "/" + parts[1]
	}
	return parts[0]
}

// TestSubjectsExist checks the paths in the table of subjects in docs/dev/packages.md.
func TestSubjectsExist(t *testing.T) {
	page, err := os.ReadFile("../../docs/dev/packages.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "| Subject |")
	table, _, _ = strings.Cut(table, "\n\n")

	paths := regexp.MustCompile("[|,] `([^`]+)`").FindAllStringSubmatch(strings.ReplaceAll(table, "\n| ", "\n"), -1)
	if len(paths) == 0 {
		t.Fatal("the page has no table of subjects")
	}
	for _, found := range paths {
		if _, err := os.Stat("../../internal/" + found[1]); err != nil {
			t.Error(err)
		}
	}
}
