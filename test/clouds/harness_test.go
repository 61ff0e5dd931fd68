// Package clouds runs whole stacks on clouds in memory. It uses the real program with the shipped specs, the real
// engine, and stand-ins for the providers.
package clouds

import (
	"context"
	"flag"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/components"
	"devctl/components/aws"
	"devctl/components/digitalocean"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/clouds/provider"
	"devctl/internal/engine"
	"devctl/internal/engine/fakeprovider"
	"devctl/internal/image/bundle"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
	"devctl/test/clouds/example"
)

// Each run of the engine takes about a second of processor time, so only `make soak` sets this.
var exhaustive = flag.Bool("exhaustive", false, "lose the answer for each resource, preview each change alone, and save the state after each step")

// setting is everything that a stack is created from.
type setting struct {
	spec      string            // text of the spec
	images    map[string]string // tags of the services' images
	published []int             // ports of the stack's own services
	authority stacks.Authority
	hosts     []string        // of its own services
	records   map[string]bool // as in a spec
}

// withImage returns the setting with another image of a service.
func (s setting) withImage(service, tag string) setting {
	s.images = maps.Clone(s.images)
	s.images[service] = tag
	return s
}

// refs returns the references of all images, sorted.
func (s setting) refs() []string {
	var all []string
	for _, service := range slices.Sorted(maps.Keys(s.images)) {
		all = append(all, "localhost/devctl/"+service+":"+s.images[service])
	}
	return all
}

// edit returns the setting with old replaced by new in the spec. It fails if the spec does not contain old.
func (s setting) edit(t *testing.T, oldnew ...string) setting {
	t.Helper()
	for i := 0; i < len(oldnew); i += 2 {
		if !strings.Contains(s.spec, oldnew[i]) {
			t.Fatalf("the spec has no %q:\n%s", oldnew[i], s.spec)
		}
		s.spec = strings.ReplaceAll(s.spec, oldnew[i], oldnew[i+1])
	}
	return s
}

// stack is one stack in its own world.
type stack struct {
	t       *testing.T
	cloud   func(*testing.T, *stacks.Spec, []string) components.Cloud
	world   *fakeprovider.World
	bundles *shelf
	served  *fakeprovider.Served
	options engine.Options
}

// newStack creates an empty world and a stack without a state. known are answers to lookups.
func newStack(t *testing.T, pkg string, known map[string]string, cloud func(*testing.T, *stacks.Spec, []string) components.Cloud) *stack {
	t.Helper()
	bin, err := filepath.Abs("../../bin")
	if err != nil {
		t.Fatal(err)
	}
	s := &stack{t: t, cloud: cloud, world: fakeprovider.NewWorld(), bundles: &shelf{held: map[bundle.Location]bool{}}}
	ctx, cancel := context.WithCancel(context.Background())
	port, done, err := provider.Serve(ctx, provider.Options{Bundles: s.bundles})
	if err != nil {
		t.Fatal(err)
	}
	s.served, err = fakeprovider.Serve(ctx, fakeprovider.Options{
		Packages: []string{pkg}, World: s.world, Known: known, MoreTypes: example.Types,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		s.served.Wait()
		<-done
	})
	s.options = engine.Options{Project: "test", Stack: pkg, Home: t.TempDir(), BinDir: bin, SaveOnce: !*exhaustive, Migration: stackstate.Migration(pkg),
		Providers: map[string]int{provider.Name: port, pkg: s.served.Ports[pkg]}}
	s.options.SecretsProvider, s.options.Env = awstest.KMS(t)
	return s
}

// shipped returns the spec of that name in the repository.
func shipped(t *testing.T, name string) setting {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("../../stacks", "Pulumi."+name+".yaml"))
	if err != nil {
		t.Fatal(err)
	}
	return setting{spec: string(data), images: map[string]string{"etcd": "one", "haproxy": "one", "keepalived": "one", "redis": "one"}}
}

// method is an operation on a stack.
type method func(*engine.Stack, context.Context, func(engine.Event)) (engine.Summary, error)

var (
	preview method = (*engine.Stack).Preview
	up      method = (*engine.Stack).Up
	refresh method = (*engine.Stack).Refresh
	destroy method = (*engine.Stack).Destroy
)

func (s *stack) spec(v setting) *stacks.Spec {
	s.t.Helper()
	spec, err := stacks.Parse("Pulumi."+s.options.Stack+".yaml", []byte(v.spec), s.options.Stack)
	if err != nil {
		s.t.Fatal(err)
	}
	check(s.t, spec.ReadSnippets())
	spec.Published, spec.Authority, spec.Records = v.published, v.authority, v.records
	for _, host := range v.hosts {
		spec.Composed = append(spec.Composed, api.Service{Name: "web", Sites: []api.Site{{Host: host, Port: 80}}})
	}
	return spec
}

func (s *stack) open(v setting) *engine.Stack {
	s.t.Helper()
	spec, o := s.spec(v), s.options
	o.Program = stacks.Program(spec, s.cloud(s.t, spec, v.refs()), v.refs()[0], nil)
	opened, err := engine.Open(s.t.Context(), o)
	if err != nil {
		s.t.Fatal(err)
	}
	return opened
}

// run runs one method of the stack. It returns the operations, sorted, each with the inputs that differ: "update
// Firewall main: inboundRules[].portRange". It leaves out what stays the same, and hashes in names. A replacement is
// one operation.
func (s *stack) run(do method, v setting) ([]string, engine.Summary, error) {
	s.t.Helper()
	var ops []string
	differ := map[string]string{} // by operation
	begun := time.Now()
	summary, err := do(s.open(v), s.t.Context(), func(e engine.Event) {
		line := string(e.Op) + " " + shortType(e.Type) + " " + hash.ReplaceAllString(e.Name, "")
		switch e.Kind {
		case engine.KindDiagnostic:
			if e.Severity == engine.SeverityWarning {
				s.t.Errorf("warning: %s", e.Message)
			}
			return
		case engine.KindPlanned, engine.KindStarted:
			differ[line] = paths(e.Diff)
		}
		done := e.Kind == engine.KindPlanned || e.Kind == engine.KindFinished
		switch e.Op {
		case engine.OpSame, engine.OpRefresh, engine.OpDeleteReplaced:
			return
		case engine.OpUpdate, engine.OpReplace:
			line += ": " + differ[line]
		}
		if done {
			ops = append(ops, line)
		}
	})
	s.t.Logf("%s took %v: %d operations", summary.Op, time.Since(begun).Round(time.Millisecond), len(ops))
	slices.Sort(ops)
	return ops, summary, err
}

// does runs one method, which must cause exactly these operations.
func (s *stack) does(what string, do method, v setting, want ...string) {
	s.t.Helper()
	got, _, err := s.run(do, v)
	if err != nil {
		s.t.Fatalf("%s: %v", what, err)
	}
	slices.Sort(want)
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

// plans previews the stack, which must show exactly these operations.
func (s *stack) plans(what string, v setting, want ...string) {
	s.t.Helper()
	s.does("preview of "+what, preview, v, want...)
}

// change is a change of a setting, and the operations that it causes.
type change struct {
	name string
	edit func(setting) setting
	want []string
}

// editing returns a function that calls setting.edit.
func editing(t *testing.T, oldnew ...string) func(setting) setting {
	return func(v setting) setting { return v.edit(t, oldnew...) }
}

// publishing publishes a port of the stack's own services.
func publishing(v setting) setting {
	v.published = []int{8080}
	return v
}

// plansAll previews changes of different resources in one run. With -exhaustive, it also previews each one alone.
func (s *stack) plansAll(v setting, changes ...change) {
	s.t.Helper()
	all := v
	var names, want []string
	for _, c := range changes {
		if *exhaustive {
			s.plans(c.name, c.edit(v), c.want...)
		}
		all, names, want = c.edit(all), append(names, c.name), append(want, c.want...)
	}
	s.plans(strings.Join(names, ", "), all, want...)
}

// createsInTwoGoes creates the stack. In the first run, the cloud refuses the second creation of a type. In the end,
// there must be exactly the wanted number of resources of each type, each created once.
func (s *stack) createsInTwoGoes(v setting, token, refusal string, want map[string]int) {
	s.t.Helper()
	s.world.Fail("create", token, 2, refusal)
	if _, _, err := s.run(up, v); err == nil || strings.Count(err.Error(), refusal) != 1 || strings.Contains(err.Error(), ".go:") {
		s.t.Fatalf("up that is refused a %s: %v", token, err)
	}
	half := len(s.world.Things())
	if _, _, err := s.run(up, v); err != nil {
		s.t.Fatal(err)
	}
	if diff := cmp.Diff(want, s.counts()); diff != "" {
		s.t.Errorf("resources (-want +got):\n%s", diff)
	}
	calls := s.world.Calls()
	slices.Sort(calls)
	if all := len(s.world.Things()); half == 0 || half == all || len(slices.Compact(calls)) != all {
		s.t.Errorf("%d of %d things were made in the first go, with all these calls:\n%s", half, all, strings.Join(calls, "\n"))
	}
}

// knowsNothingElse checks that the stack uses every type of resource that the stand-in knows.
func (s *stack) knowsNothingElse(pkg string) {
	s.t.Helper()
	known, err := fakeprovider.Types(pkg)
	if err != nil {
		s.t.Fatal(err)
	}
	var used []string
	for _, t := range s.world.Things() {
		used = append(used, t.Type)
	}
	if diff := cmp.Diff(slices.Compact(used), known); diff != "" {
		s.t.Errorf("types (-used +known):\n%s", diff)
	}
}

// TestProviderVersions checks that the program uses the same versions of the providers as the stand-ins.
func TestProviderVersions(t *testing.T) {
	t.Parallel()
	for pkg, used := range map[string]string{"aws": aws.ProviderVersion, "digitalocean": digitalocean.ProviderVersion} {
		if known, err := fakeprovider.Version(pkg); err != nil || used != known {
			t.Errorf("the program uses version %s of %s, the stand-in %s (%v)", used, pkg, known, err)
		}
	}
}

// changesPassword imports a password. No machine may depend on it.
func (s *stack) changesPassword(v setting) {
	s.t.Helper()
	const password = "a-password-of-my-own"
	if err := s.open(v).SetSecret(s.t.Context(), stacks.SecretNamespace+":"+api.SecretRedisApp, password, time.Now()); err != nil {
		s.t.Fatal(err)
	}
	s.does("up with another password", up, v, "update Password "+api.SecretRedisApp+": value")
	outputs, err := s.open(v).Outputs(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	if got := outputs["secrets"].Value.(map[string]any)[api.SecretRedisApp]; got != password {
		s.t.Errorf("the password is %v", got)
	}
}

// changesImages deploys another image of each service. The bucket gets another archive, and the old one stays for what
// is deployed. Only etcd's image is part of machines, which causes the given operations.
func (s *stack) changesImages(v setting, etcd ...string) {
	s.t.Helper()
	image := func(service string, machines ...string) change {
		return change{"another image of " + service, func(v setting) setting { return v.withImage(service, "two") },
			append(machines, "replace Bundle "+service+": image key")}
	}
	s.plansAll(v, image("redis"), image("haproxy"), image("keepalived"))
	s.plans("another image of etcd", v.withImage("etcd", "two"), image("etcd", etcd...).want...)
	s.does("up with another image of redis", up, v.withImage("redis", "two"), "replace Bundle redis: image key")
	s.does("up with the image before", up, v, "replace Bundle redis: image key")
	var held []string
	for at := range s.bundles.held {
		held = append(held, at.Key)
	}
	slices.Sort(held)
	if want := []string{"images/etcd-one.tar.gz", "images/haproxy-one.tar.gz", "images/keepalived-one.tar.gz", "images/redis-one.tar.gz", "images/redis-two.tar.gz"}; !slices.Equal(held, want) {
		s.t.Errorf("the bucket has %v, want %v", held, want)
	}
}

// destroys destroys the stack, and checks that only one resource of each given type is left. Bundles disappear with their bucket.
func (s *stack) destroys(v setting, stay ...string) {
	s.t.Helper()
	if _, _, err := s.run(s.sweeping(destroy, v), v); err != nil {
		s.t.Fatal(err)
	}
	if s.options.Stack == stacks.ProviderDigitalOcean {
		s.removesTags(api.Roles()...)
	}
	var left []string
	for _, t := range s.world.Things() {
		left = append(left, shortType(t.Type))
	}
	if !slices.Equal(left, stay) {
		s.t.Errorf("destroy left %v", left)
	}
}

// paths returns the inputs that differ. It leaves out the positions of list elements.
func paths(diff []engine.PropertyChange) string {
	var all []string
	for _, d := range diff {
		all = append(all, number.ReplaceAllString(d.Path, "[]"))
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), " ")
}

// hash matches a hash at the end of a name.
var hash = regexp.MustCompile(`-[0-9a-f]{12}$`)

var number = regexp.MustCompile(`\[[0-9]+\]`)

// perType counts operations by kind and type.
func perType(ops []string) map[string]int {
	n := map[string]int{}
	for _, op := range ops {
		words := strings.Fields(op)
		n[words[0]+" "+words[1]]++
	}
	return n
}

// each returns one line for each name, which replaces "%" in the format.
func each(format string, names ...string) []string {
	var lines []string
	for _, name := range names {
		lines = append(lines, strings.ReplaceAll(format, "%", name))
	}
	return lines
}

// counts returns how many resources of each type there are.
func (s *stack) counts() map[string]int {
	n := map[string]int{}
	for _, t := range s.world.Things() {
		n[shortType(t.Type)]++
	}
	return n
}

// ids returns the IDs of all resources of a type, by name.
func (s *stack) ids(typ string) map[string]string {
	ids := map[string]string{}
	for _, t := range s.world.Things() {
		if shortType(t.Type) == typ {
			ids[t.Name] = t.ID
		}
	}
	return ids
}

// shortType returns the last part of a type token, such as Vpc.
func shortType(token string) string { return token[strings.LastIndex(token, ":")+1:] }

// shelf stores image bundles instead of the clouds' buckets.
type shelf struct {
	mu    sync.Mutex
	held  map[bundle.Location]bool
	files []string // the content of each PutFile
}

// Check accepts each image.
func (*shelf) Check(context.Context, bundle.Location, string) error { return nil }

// Upload records that the bundle exists.
func (s *shelf) Upload(_ context.Context, at bundle.Location, _ string, _ func(string)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held[at] = true
	return nil
}

// Exists reports whether the bundle was uploaded.
func (s *shelf) Exists(_ context.Context, at bundle.Location) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.held[at], nil
}

// PutFile records a file, and its content.
func (s *shelf) PutFile(_ context.Context, at bundle.Location, fill func(io.Writer) error) error {
	var content strings.Builder
	if err := fill(&content); err != nil {
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.held[at] = true
	s.files = append(s.files, content.String())
	return nil
}

// DeleteFile forgets a file.
func (s *shelf) DeleteFile(_ context.Context, at bundle.Location) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.held, at)
	return nil
}
