package upcmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
)

const (
	shopFile = `services: {web: {image: "shop:1"}}`
	wikiFile = `services: {wiki: {image: "wiki:1"}}`
	removal  = "- web: removed"
)

func nameProject(w *clitest.World, name string) {
	w.Write("Pulumi.yaml", "name: "+name+"\nstackConfigDir: stacks\n")
}

// withShop returns a world whose stack runs the project shop. Its ways to deploy are command lines.
func withShop(t *testing.T) (w *clitest.World, ways map[string][]string) {
	w, _ = clitest.WithServices(t)
	nameProject(w, "shop")
	w.DeployFile(shopFile)
	file := filepath.Join(t.TempDir(), "ci.json")
	w.Run("access", "grant", "ci", "--role", "operator", "--file", file).Want(t, 0)
	return w, map[string][]string{"deploy": {"deploy"}, "up": {"up", "--yes"}, "access": {"--access", file, "deploy"}}
}

func TestAnotherProjectIsRefused(t *testing.T) {
	t.Parallel()
	for _, way := range []string{"deploy", "up", "access"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			w, ways := withShop(t)
			nameProject(w, "wiki")
			w.Write("stacks/team.yaml", wikiFile)
			w.Env.PreviewEvents = []engine.Event{clitest.Event(engine.KindPlanned, engine.OpUpdate, "local:NodeGroup", "worker")}
			says := []string{`runs web of the project "shop"`, `names the project "wiki"`, "devctl:apps", "--take-over"}
			w.Run(ways[way]...).Want(t, 1, says...)
			if way != "up" {
				w.Run(append(ways[way], "wiki")...).Want(t, 1, says...)
				w.Run(append(ways[way], "--preview")...).Want(t, 1, says...)
			}
			if len(w.Cluster.Deploys) != 1 || len(w.Cluster.Own) > 0 || slices.Contains(w.Env.Calls, "up") {
				t.Fatalf("the stack has changed: %v", w.Env.Calls)
			}
			w.Run(append(ways[way], "--take-over")...).Want(t, 0, removal)
			if w.Cluster.Project != "wiki" {
				t.Errorf("the stack belongs to %q", w.Cluster.Project)
			}
		})
	}
}

func TestSameProjectDeploys(t *testing.T) {
	t.Parallel()
	for name, prepare := range map[string]func(*clitest.World){
		"another checkout": func(w *clitest.World) {
			moved := filepath.Join(w.T.TempDir(), "build-17")
			if err := os.Rename(w.Dir, moved); err != nil {
				w.T.Fatal(err)
			}
			w.Dir, w.Environ["DEVCTL_HOME"] = moved, w.T.TempDir()
		},
		"a stack of an earlier release": func(w *clitest.World) { w.Cluster.Project = "" },
	} {
		for _, way := range []string{"deploy", "up", "access"} {
			t.Run(name+"/"+way, func(t *testing.T) {
				t.Parallel()
				w, ways := withShop(t)
				prepare(w)
				w.Write("stacks/team.yaml", wikiFile)
				w.Run(ways[way]...).Want(t, 0, removal)
				if w.Cluster.Project != "shop" {
					t.Errorf("the stack belongs to %q", w.Cluster.Project)
				}
			})
		}
	}
}

func TestOnlyRemovedServicesAreNamed(t *testing.T) {
	t.Parallel()
	w, _ := withShop(t)
	w.Write("stacks/team.yaml", wikiFile)
	if said := w.Run("deploy", "wiki").Want(t, 0).Err; strings.Contains(said, "removed") {
		t.Errorf("a deployment of one service removes another:\n%s", said)
	}
	w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec)
	w.Run("up", "--yes").Want(t, 0, removal, "- wiki: removed")
}
