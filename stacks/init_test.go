package stacks

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
)

// TestAnotherDomainKeepsTheBucket checks that a new stack keeps its bucket, with the snapshots in it, when its domain
// changes. Stacks with the same name in other accounts need other buckets.
func TestAnotherDomainKeepsTheBucket(t *testing.T) {
	t.Parallel()
	taken := map[string]bool{}
	for range 2 {
		for _, provider := range []string{ProviderAWS, ProviderDigitalOcean} {
			p := findProject(t, writeProject(t, nil))
			c, err := p.Create(".", "prod", provider)
			if err != nil {
				t.Fatal(err)
			}
			text, err := os.ReadFile(c.File)
			if err != nil {
				t.Fatal(err)
			}
			bucket := func(domain string) string {
				s, err := Parse(c.File, []byte(strings.Replace(string(text), c.Domain, domain, 1)), "prod")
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
	for _, provider := range Providers() {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()
			root := writeProject(t, nil)
			p := findProject(t, root)
			networks := map[string]bool{}
			for _, name := range []string{"one", "two", "three"} {
				c, err := p.Create(".", name, provider)
				if err != nil {
					t.Fatal(err)
				}
				spec, err := p.Load(name)
				if err != nil {
					t.Fatal(err)
				}
				if c.File != filepath.Join(root, "envs", "Pulumi."+name+".yaml") || c.Project != "" || spec.Provider != provider ||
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
				if provider == ProviderServers {
					comment = "# only between the servers"
				}
				if !strings.HasPrefix(string(text), "# The stack "+name+", created by") || !strings.Contains(string(text), comment) {
					t.Errorf("the file has no comments, or those of the example:\n%s", text)
				}
				lines := strings.Split(string(text), "\n")
				for _, edit := range c.Edit {
					_, key := parent(strings.TrimPrefix(edit.Key, "devctl:"))
					if edit.Doc == "" || !strings.Contains(strings.Join(lines[max(0, edit.Line-2):edit.Line], "\n"), key+":") {
						t.Errorf("%s is not in line %d", edit.Key, edit.Line)
					}
				}
				if (provider == ProviderLocal) != (len(c.Edit) == 0) {
					t.Errorf("to be edited: %v", c.Edit)
				}
			}
			before, err := os.ReadFile(p.file("one"))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := p.Create(".", "one", provider); !errors.Is(err, fs.ErrExist) {
				t.Errorf("create again: %v", err)
			}
			if after, err := os.ReadFile(p.file("one")); err != nil || string(after) != string(before) {
				t.Errorf("the file was touched: %v", err)
			}
		})
	}
}

func TestCreateNextToABrokenSpec(t *testing.T) {
	t.Parallel()
	p := findProject(t, writeProject(t, map[string]string{"dev": local + "  devctl:network: {cidr: 198.18.0.0/24\n"}))
	if c, err := p.Create(".", "new", ProviderLocal); err != nil || c.CIDR == "198.18.0.0/24" {
		t.Errorf("created %+v: %v", c, err)
	}
}

// TestNoNewFields checks that the controllers of the last release can read the deployment of an unchanged spec. On clouds, they
// get it before they can be replaced.
func TestNoNewFields(t *testing.T) {
	t.Parallel()
	released := releasedFields(t)
	for _, provider := range []string{ProviderLocal, ProviderAWS, ProviderDigitalOcean} {
		p := findProject(t, writeProject(t, nil))
		if _, err := p.Create(".", "prod", provider); err != nil {
			t.Fatal(err)
		}
		spec, err := p.Load("prod")
		if err != nil {
			t.Fatal(err)
		}
		d := spec.Deployment(api.ServiceImages{}, nil)
		d.Services = []api.Service{{Ports: []api.ServicePort{{}}, Volumes: []api.Volume{{}}, Health: &api.HealthCheck{}, Trigger: &api.Trigger{}}}
		text, err := json.Marshal(api.DeployRequest{Deployment: d})
		if err != nil {
			t.Fatal(err)
		}
		for _, field := range regexp.MustCompile(`"(\w+)":`).FindAllStringSubmatch(string(text), -1) {
			if !slices.Contains(released, field[1]) {
				t.Errorf("%s: older controllers do not know the field %s: leave it out unless the spec asks for it", provider, field[1])
			}
		}
	}
}

// releasedFields returns the names of all fields in a request to deploy of 0.7.0.
func releasedFields(t *testing.T) (names []string) {
	t.Helper()
	routes, err := os.ReadFile("../test/compat/testdata/9f5c2a1e/routes.txt")
	if err != nil {
		t.Fatal(err)
	}
	field := regexp.MustCompile(`(?m)^PUT ` + api.PathDeployment + ` takes \S*\.(\w+) `)
	for _, found := range field.FindAllStringSubmatch(string(routes), -1) {
		names = append(names, found[1])
	}
	return names
}

func TestCreateOutsideOfAProject(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, err := defaultProject()
	if err != nil {
		t.Fatal(err)
	}
	c, err := p.Create(dir, "dev", ProviderLocal)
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
	p := findProject(t, writeProject(t, nil))
	if _, err := p.Create(".", "Bad_Name", ProviderLocal); err == nil || !strings.Contains(err.Error(), `stack name "Bad_Name" must be`) {
		t.Errorf("bad name: %v", err)
	}
	if _, err := p.Create(".", "dev", "azure"); err == nil || !strings.Contains(err.Error(), `there is no example for "azure", only for local, servers, aws, digitalocean`) {
		t.Errorf("no such example: %v", err)
	}
}

func TestDiff(t *testing.T) {
	t.Parallel()
	parse := func(name, text string) *Spec {
		t.Helper()
		s, err := Parse(name, []byte(text), name)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	left := parse("dev", "config: {devctl:provider: local}\n")
	right := parse("prod", "config:\n  devctl:provider: local\n  devctl:redis: {replicas: 0, maxmemory: 1GiB}\n  devctl:network: {zones: [a, b]}\n"+
		"  devctl:adminCidrs: [192.0.2.0/24]\n")
	want := []Difference{
		{"devctl:domain", "dev.devctl.test", "prod.devctl.test"},
		{"devctl:network.zones", []string{"a", "b", "c"}, []string{"a", "b"}},
		{"devctl:redis.replicas", 1, 0},
		{"devctl:redis.maxmemory", 64 * MiB, GiB},
		{"devctl:adminCidrs", nil, []string{"192.0.2.0/24"}},
	}
	if diff := cmp.Diff(want, Diff(left, right)); diff != "" {
		t.Errorf("difference (-want +got):\n%s", diff)
	}
	if same := Diff(left, left); len(same) != 0 {
		t.Errorf("a spec differs from itself: %v", same)
	}
}
