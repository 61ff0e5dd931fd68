package clouds

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/engine/fakeprovider"
	"devctl/internal/ops/deploy"
	"devctl/stacks"
	"devctl/test/size"
)

// zone is how the records of example.com look on a cloud.
type zone struct {
	*stack
	token string
	// inputs returns those of a record. The first part of its name is enough.
	inputs func(label, kind, value string) map[string]property.Value
	value  string // the input with the address
}

func TestAWSRecords(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	text := property.New[string]
	zone{newStack(t, "aws", map[string]string{awsImage: ami}, amazon), "aws:route53/record:Record", func(label, kind, value string) map[string]property.Value {
		return map[string]property.Value{"name": text(label + ".example.com"), "type": text(kind), "records": property.New([]property.Value{text(value)})}
	}, "records"}.followsHosts(shipped(t, "aws"))
}

func TestDigitalOceanRecords(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	text := property.New[string]
	zone{newStack(t, "digitalocean", nil, digitalOcean), "digitalocean:index/dnsRecord:DnsRecord", func(label, kind, value string) map[string]property.Value {
		return map[string]property.Value{"domain": text("example.com"), "name": text(label), "type": text(kind), "value": text(value)}
	}, "value"}.followsHosts(shipped(t, "digitalocean").edit(t, "count: 6", "count: 3"))
}

// with returns the setting with these hosts, after what devctl does before an update.
func (z zone) with(v setting, hosts ...string) setting {
	z.t.Helper()
	v.hosts = hosts
	left := z.leftovers(v)
	if err := left.ChooseRecords(z.t.Context()); err != nil {
		z.t.Fatal(err)
	}
	v.records = left.Spec.Records
	z.adopts(v)
	return v
}

// records returns the inputs of all records, by their names in the program.
func (z zone) records() map[string]property.Map {
	all := map[string]property.Map{}
	for _, t := range z.world.Things() {
		if t.Type == z.token {
			all[t.Name] = t.Inputs
		}
	}
	return all
}

func (z zone) outputs(v setting) *stacks.Outputs {
	z.t.Helper()
	saved, err := z.open(v).Outputs(z.t.Context())
	values := map[string]any{}
	for name, output := range saved {
		values[name] = output.Value
	}
	out, decodeErr := stacks.DecodeOutputs(values)
	if err != nil || decodeErr != nil {
		z.t.Fatal(err, decodeErr)
	}
	return out
}

func (z zone) followsHosts(v setting) {
	t, typ := z.t, shortType(z.token)
	const wiki, git, lost, moved = "wiki.example.com", "git.example.com", "*.lost.example.com", "moved.example.com"
	for id, r := range map[string][3]string{
		"1": {"shop", "A", "192.0.2.1"}, "2": {"blog", "CNAME", "cdn.example.net."}, "3": {"team", "NS", "ns.example.net."}, "4": {"wiki", "TXT", "text"},
	} {
		z.world.Add(fakeprovider.Thing{Type: z.token, Name: r[0], ID: id, Inputs: property.NewMap(z.inputs(r[0], r[1], r[2]))})
	}
	foreign := z.records()
	v = v.edit(t, "# hostedZone", "hostedZone")
	without := []string{"a.team.example.com", "blog.example.com", "notexample.com", "shop.example.com"}

	v = z.with(v, append([]string{wiki, moved, "example.com", z.spec(v).Domain}, without...)...)
	if _, _, err := z.run(up, v); err != nil {
		t.Fatal(err)
	}
	out := z.outputs(v)
	if diff := cmp.Diff(each("%. A "+out.Endpoint.Address, without...), deploy.MissingRecords(out)); diff != "" {
		t.Errorf("records for the user (-want +got):\n%s", diff)
	}
	for name, want := range z.inputs("wiki", "A", out.Endpoint.Address) {
		if got := z.records()[wiki].Get(name); !got.Equals(want) {
			t.Errorf("the record of %s has the %s %v, want %v", wiki, name, got, want)
		}
	}
	want := []string{"blog", "endpoint", "example.com", moved, "shop", "team", "wiki", wiki}
	if got := slices.Sorted(maps.Keys(z.records())); !slices.Equal(got, want) {
		t.Errorf("the records are %v, want %v", got, want)
	}

	// Somebody points a record elsewhere, a host comes, and others go.
	takeOver := func(host string) {
		label, _, _ := strings.Cut(host, ".")
		z.world.Change(z.token, host, z.value, z.inputs(label, "A", "192.0.2.2")[z.value])
		foreign[host] = z.records()[host]
	}
	takeOver(moved)
	v = z.with(v, wiki, git, moved)
	z.plans("other hosts", v, "create "+typ+" "+git, "delete "+typ+" example.com")
	z.does("up with other hosts", up, v, "create "+typ+" "+git, "delete "+typ+" example.com")

	// The answer for a new record is lost. Destroy finds it, and keeps another one that was taken over.
	v = z.with(v, wiki, git, lost)
	z.world.Answer(z.token, func() error { return errLost })
	if _, _, err := z.run(up, v); err == nil {
		t.Fatal("up does not notice the lost answer")
	}
	takeOver(git)
	z.adopts(v)
	z.destroys(v, slices.Repeat([]string{typ}, len(foreign))...)
	if left := z.records(); !maps.EqualFunc(left, foreign, func(a, b property.Map) bool { return property.New(a).Equals(property.New(b)) }) {
		t.Errorf("destroy has left %v, want %v", left, foreign)
	}
}
