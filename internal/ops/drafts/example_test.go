package drafts

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/stacks"
)

// TestAnotherDomainKeepsTheBucket checks that a new stack keeps its bucket, with the snapshots in it, when its domain
// changes. Stacks with the same name in other accounts need other buckets.
func TestAnotherDomainKeepsTheBucket(t *testing.T) {
	t.Parallel()
	taken := map[string]bool{}
	for range 2 {
		for _, provider := range []string{stacks.ProviderAWS, stacks.ProviderDigitalOcean} {
			p := emptyProject(t)
			c, err := FromExample(p, ".", "prod", provider)
			if err != nil {
				t.Fatal(err)
			}
			text, err := os.ReadFile(c.File)
			if err != nil {
				t.Fatal(err)
			}
			bucket := func(domain string) string {
				s, err := stacks.Parse(c.File, []byte(strings.Replace(string(text), c.Domain, domain, 1)), "prod")
				if err != nil {
					t.Fatal(err)
				}
				if s.Domain != domain {
					t.Fatalf("the domain is %s", s.Domain)
				}
				return s.AWS.Bucket + s.DigitalOcean.Bucket
			}
			before, after := bucket(c.Domain), bucket("other.example.net")
			if before != after || taken[before] || !strings.HasPrefix(before, "devctl-prod-") {
				t.Errorf("the bucket was %s, and is %s with another domain; taken are %v", before, after, taken)
			}
			taken[before] = true
		}
	}
}

func TestCreate(t *testing.T) {
	t.Parallel()
	for _, provider := range stacks.Providers() {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()
			p := emptyProject(t)
			networks := map[string]bool{}
			for _, name := range []string{"one", "two", "three"} {
				c, err := FromExample(p, ".", name, provider)
				if err != nil {
					t.Fatal(err)
				}
				spec, err := p.Load(name)
				if err != nil {
					t.Fatal(err)
				}
				if c.File != filepath.Join(p.Root, "envs", "Pulumi."+name+".yaml") || c.Project != "" || spec.Provider != provider ||
					!strings.HasPrefix(spec.Domain, name+".") || c.Domain != spec.Domain || c.CIDR != spec.Network.CIDR {
					t.Errorf("created %+v, spec %+v", c, spec)
				}
				if overlaps := p.Overlaps(spec); len(overlaps) > 0 || networks[spec.Network.CIDR] {
					t.Errorf("network %s is taken: %v", spec.Network.CIDR, overlaps)
				}
				networks[spec.Network.CIDR] = true
				text, err := os.ReadFile(c.File)
				if err != nil {
					t.Fatal(err)
				}
				comment := "# per shard, "
				if provider == stacks.ProviderServers {
					comment = "# only between the servers"
				}
				if !strings.HasPrefix(string(text), "# The stack "+name+", created by") || !strings.Contains(string(text), comment) {
					t.Errorf("the file has no comments, or those of the example:\n%s", text)
				}
				lines := strings.Split(string(text), "\n")
				for _, edit := range c.Edit {
					key := edit.Key[strings.LastIndexAny(edit.Key, ":.")+1:]
					if edit.Doc == "" || !strings.Contains(strings.Join(lines[max(0, edit.Line-2):edit.Line], "\n"), key+":") {
						t.Errorf("%s is not in line %d", edit.Key, edit.Line)
					}
				}
				if (provider == stacks.ProviderLocal) != (len(c.Edit) == 0) {
					t.Errorf("to be edited: %v", c.Edit)
				}
			}
			before, err := os.ReadFile(p.SpecFile("one"))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := FromExample(p, ".", "one", provider); !errors.Is(err, fs.ErrExist) {
				t.Errorf("create again: %v", err)
			}
			if after, err := os.ReadFile(p.SpecFile("one")); err != nil || string(after) != string(before) {
				t.Errorf("the file was touched: %v", err)
			}
		})
	}
}

func TestCreateNextToABrokenSpec(t *testing.T) {
	t.Parallel()
	p := emptyProject(t)
	writeFile(t, p.SpecFile("dev"), "config:\n  devctl:provider: local\n  devctl:network: {cidr: 198.18.0.0/24\n")
	if c, err := FromExample(p, ".", "new", stacks.ProviderLocal); err != nil || c.CIDR == "198.18.0.0/24" {
		t.Errorf("created %+v: %v", c, err)
	}
}

func TestCreateOutsideOfAProject(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := findProject(t, dir)
	c, err := FromExample(p, dir, "dev", stacks.ProviderLocal)
	if err != nil {
		t.Fatal(err)
	}
	if c.Project != filepath.Join(dir, "Pulumi.yaml") || c.CIDR != "198.18.1.0/24" {
		t.Errorf("created %+v", c)
	}
	made := findProject(t, dir)
	if names, err := made.Stacks(); err != nil || cmp.Diff([]string{"dev", "local"}, names) != "" || made.Name != p.Name {
		t.Errorf("project %+v with %v, %v", made, names, err)
	}
}

func TestCreateRefuses(t *testing.T) {
	t.Parallel()
	p := emptyProject(t)
	if _, err := FromExample(p, ".", "Bad_Name", stacks.ProviderLocal); err == nil || !strings.Contains(err.Error(), `stack name "Bad_Name" must be`) {
		t.Errorf("bad name: %v", err)
	}
	if _, err := FromExample(p, ".", "dev", "azure"); err == nil || !strings.Contains(err.Error(), `there is no example for "azure", only for local, servers, aws, digitalocean`) {
		t.Errorf("no such example: %v", err)
	}
}

func TestNextToAForeignProject(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	app := filepath.Join(root, "app")
	writeFile(t, filepath.Join(root, "Pulumi.yaml"), "name: infra\nruntime: nodejs")
	writeFile(t, filepath.Join(app, "compose.yaml"), "services: {web: {image: web}}")
	p := findProject(t, app)

	if _, err := FromExample(p, root, "prod", stacks.ProviderLocal); !errors.As(err, new(*stacks.ForeignError)) {
		t.Errorf("a project in the same folder: %v", err)
	}
	created, err := Small(p, app, "shop", nil)
	if err != nil || filepath.Base(filepath.Dir(created.Project)) != "app" {
		t.Errorf("a project in its own folder: %+v, %v", created, err)
	}
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := writeNew(path, []byte(text)); err != nil {
		t.Fatal(err)
	}
}

func findProject(t *testing.T, dir string) *stacks.Project {
	t.Helper()
	p, err := stacks.FindProject(dir)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// emptyProject returns a project that keeps its specs in the folder envs.
func emptyProject(t *testing.T) *stacks.Project {
	t.Helper()
	root := t.TempDir()
	writeFile(t, filepath.Join(root, "Pulumi.yaml"), "name: shop\nruntime: go\nstackConfigDir: envs\n")
	return findProject(t, root)
}
