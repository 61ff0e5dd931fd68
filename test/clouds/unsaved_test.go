package clouds

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/google/go-cmp/cmp"
	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/api/facts"
	"devctl/components"
	amazonapi "devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/awsdriver"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/engine/fakeprovider"
	"devctl/internal/ops/orphans"
	"devctl/stacks"
	"devctl/test/clouds/account"
	"devctl/test/rehearsal/store"
	"devctl/test/size"
)

// leftovers returns what devctl uses for resources that are in no state.
func (s *stack) leftovers(v setting) orphans.Finder {
	server := httptest.NewServer(withBackupBucket(account.New(s.world)))
	s.t.Cleanup(server.Close)
	s3 := amazonapi.Client{
		Region: "eu-central-1", Endpoint: func(string) string { return server.URL },
		Credentials: sdk.CredentialsProviderFunc(func(context.Context) (sdk.Credentials, error) {
			return sdk.Credentials{AccessKeyID: "key", SecretAccessKey: "secret"}, nil
		}),
	}
	sea := digitalocean.Client{API: server.URL}
	accounts := map[string]driver.Account{facts.AWS: awsdriver.Account{Client: s3}, facts.DigitalOcean: dodriver.Account{API: sea, Spaces: s3}}
	return orphans.Finder{
		Stack: s.options.Stack, Spec: s.spec(v), State: checkedState{s.open(v), s}, Say: s.t.Logf,
		Account: func(_ context.Context, spec *stacks.Spec, _ string) (driver.Account, error) {
			return accounts[spec.Provider], nil
		},
		Sweeper: func(_, _ string) driver.Sweeper { return dodriver.Sweeper{Machines: sea} },
	}
}

// withBackupBucket serves the bucket for backups, which is not a resource of the stack.
func withBackupBucket(others http.Handler) http.Handler {
	buckets := store.New().Handler(func(*http.Request, string, string) error { return nil })
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "-backups") {
			buckets.ServeHTTP(w, r)
			return
		}
		others.ServeHTTP(w, r)
	})
}

// checkedState fails the test if it must adopt a resource of another stack.
type checkedState struct {
	*engine.Stack
	of *stack
}

func (c checkedState) Adopt(ctx context.Context, found []engine.Existing) error {
	for _, r := range found {
		if r.ID == account.Foreign {
			c.of.t.Errorf("%v belongs to another stack", r)
		}
	}
	return c.Stack.Adopt(ctx, found)
}

// adopts adds resources to the state that exist, but are not in it. devctl may only name a reserved IP of the stack instead.
func (s *stack) adopts(v setting) {
	s.t.Helper()
	names, err := s.leftovers(v).Adopt(s.t.Context(), false)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, name := range names {
		if !slices.ContainsFunc(s.world.Things(), func(t fakeprovider.Thing) bool { return t.Type == typeAddress && strings.HasSuffix(name, " "+t.ID) }) {
			s.t.Errorf("%s is only named", name)
		}
	}
}

// sweeping returns a method that also deletes strays and extras, as the commands do.
func (s *stack) sweeping(do method, v setting) method {
	return func(opened *engine.Stack, ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		op, _, err := s.leftovers(v).Sweeping(ctx, func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
			return do(opened, ctx, each)
		}, nil)
		if err != nil {
			s.t.Fatal(err)
		}
		return op(ctx, each)
	}
}

var errLost = errors.New("500 InternalError")

// losesAnswers updates a stack. The first request for some resources, such as "Vpc network", takes effect, but gets an error as its
// answer. So the engine's order does not decide which answers are lost. again are the types that must then be created twice.
// With -exhaustive, all resources lose an answer.
func (s *stack) losesAnswers(v setting, some []string, again ...string) {
	s.t.Helper()
	s.options.Parallel = 200 // a run starts nothing after its first error, so this saves runs
	loses := func(token, name string) bool { return *exhaustive || slices.Contains(some, shortType(token)+" "+name) }
	var lost atomic.Int64
	s.world.Calls()
	s.world.AnswerFirst(func(token, name string) error {
		if !loses(token, name) {
			return nil
		}
		if shortType(token) == "BucketV2" { // its tags need a second request
			s.world.Change(token, name, "tags", property.New(property.Map{}))
		}
		lost.Add(1)
		return errLost
	})
	defer s.world.AnswerFirst(nil)
	for {
		before := lost.Load()
		_, _, err := s.run(s.sweeping(up, v), v)
		if err == nil {
			break
		}
		if lost.Load() == before {
			s.t.Fatalf("up is blocked: %v", err)
		}
		s.adopts(v)
	}
	s.knowsNothingElse(s.options.Stack)
	got, want, all := map[string]int{}, map[string]int{}, 0 // creations, by resource
	for _, call := range s.world.Calls() {
		words := strings.Fields(call)
		if words[0] != "create" {
			continue
		}
		if got[call]++; got[call] > 1 {
			continue
		}
		want[call] = 1
		if loses(words[1], words[2]) {
			all++
			if slices.Contains(again, shortType(words[1])) {
				want[call] = 2
			}
		}
	}
	if int(lost.Load()) != all || all < len(some) {
		s.t.Errorf("%d of %d answers were lost, for %q", lost.Load(), all, some)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("creations (-want +got):\n%s", diff)
	}
}

// losesReplacements is losesAnswers for a new network. Nothing may be left of the old one, or of the lost replacements.
func (s *stack) losesReplacements(moved setting, some []string, again ...string) {
	s.t.Helper()
	before, disks := s.counts(), s.ids("Volume")
	s.losesAnswers(moved, some, again...)
	for name, id := range s.ids("Volume") {
		if id == disks[name] {
			s.t.Errorf("%s is still the disk of the old network", name)
		}
	}
	if diff := cmp.Diff(before, s.counts()); diff != "" {
		s.t.Errorf("in the new network (-want +got):\n%s", diff)
	}
	s.plans("the new network", moved)
}

// stopsMoving loses the answer for one resource in a new network, and adopts it. The plan must still show that the network is
// replaced. Otherwise, up would try to protect the nodes in the old one.
func (s *stack) stopsMoving(moved setting, token string) {
	s.t.Helper()
	s.world.Answer(token, func() error { return errLost })
	if _, _, err := s.run(up, moved); err == nil {
		s.t.Fatal("the answer was not lost")
	}
	s.adopts(moved)
	ops, _, err := s.run(preview, moved)
	if n := perType(ops); err != nil || n["replace Vpc"] != 1 || n["delete "+shortType(token)] != 1 {
		s.t.Errorf("the plan after a lost replacement: %v, %v", n, err)
	}
}

// savesIDFirst checks that the cloud's resources wait for the authority, in whatever order the engine works. Without the stack's ID
// in the state, devctl does not look for them. Tags need not wait, because they can be created again.
func (s *stack) savesIDFirst(v setting) {
	s.t.Helper()
	data, err := s.open(v).Export(s.t.Context())
	var state struct{ Deployment apitype.DeploymentV3 }
	if err := errors.Join(err, json.Unmarshal(data, &state)); err != nil {
		s.t.Fatal(err)
	}
	waits := map[resource.URN]bool{}
	for _, r := range state.Deployment.Resources { // each follows its dependencies
		token := string(r.Type)
		waits[r.URN] = token == components.AuthorityType || slices.ContainsFunc(r.Dependencies, func(urn resource.URN) bool { return waits[urn] })
		if !waits[r.URN] && strings.HasPrefix(token, s.options.Stack+":") && shortType(token) != "Tag" {
			s.t.Errorf("%s %s may exist before the state has the stack's ID", shortType(token), r.URN.Name())
		}
	}
}

// forgets removes all resources of a type from the state.
func (s *stack) forgets(v setting, token string) {
	s.t.Helper()
	data, err := s.open(v).Export(s.t.Context())
	var state map[string]any
	if err := errors.Join(err, json.Unmarshal(data, &state)); err != nil {
		s.t.Fatal(err)
	}
	deployment := state["deployment"].(map[string]any)
	deployment["resources"] = slices.DeleteFunc(deployment["resources"].([]any), func(one any) bool {
		r := one.(map[string]any)
		needs, _ := r["dependencies"].([]any)
		r["dependencies"] = slices.DeleteFunc(needs, func(urn any) bool { return strings.Contains(urn.(string), token) })
		return r["type"] == token
	})
	data, err = json.Marshal(state)
	if err := errors.Join(err, s.open(v).Import(s.t.Context(), data, false)); err != nil {
		s.t.Fatal(err)
	}
}

// TestAWSUnsaved loses the answers to requests, and kills the engine before an answer. The next run must continue with what
// exists.
func TestAWSUnsaved(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	v := shipped(t, "aws").withDisks(t).edit(t, "# hostedZone", "hostedZone", "203.0.113.0/24", "203.0.113.0/24, 192.0.2.0/24")
	s.losesAnswers(v, []string{"Vpc network", "BucketV2 artifacts"})
	s.savesIDFirst(v)
	s.forgets(v, "aws:ec2/securityGroupRule:SecurityGroupRule") // their IDs have many forms
	s.adopts(v)
	s.plans("what is adopted", v)

	// A provider may repeat a failed request by itself. Then there are two addresses, and one is in the state.
	before := s.counts()
	s.world.Lose(awsEIP, "main-2")
	s.does("refresh after a loss", refresh, v, "delete Eip main-2")
	s.world.Answer(awsEIP, func() error { return errLost })
	if _, _, err := s.run(up, v); err == nil {
		t.Fatal("the answer was not lost")
	}
	if _, _, err := s.run(up, v); err != nil {
		t.Fatal(err)
	}
	s.adopts(v)
	if _, _, err := s.run(s.sweeping(up, v), v); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(before, s.counts()); diff != "" {
		t.Errorf("after a repeated request (-want +got):\n%s", diff)
	}

	v = v.edit(t, "10.10.", "10.11.")
	s.losesReplacements(v, []string{"Route internet", "NetworkInterface data-1", "Group data-1", "Group main-1"},
		"InternetGateway", "NetworkInterface", "Route", "RouteTable", "RouteTableAssociation", "SecurityGroup", "Subnet", "SubnetCidrReservation",
		"Volume", "Vpc", "VpcEndpoint")

	const dataSize = "count: 3\n      machineType: t3.medium"
	more := v.edit(t, dataSize, strings.Replace(dataSize, "3", "4", 1))
	kill, ended := make(chan struct{}), make(chan struct{})
	s.options.Kill, s.options.SaveOnce = kill, false
	s.world.Answer(awsGroup, func() error {
		close(kill)
		<-ended
		return nil
	})
	if _, _, err := s.run(up, more); !errors.Is(err, engine.ErrCancelled) {
		t.Fatalf("killed up: %v", err)
	}
	close(ended)
	s.options.Kill, s.options.SaveOnce = nil, !*exhaustive
	if s.ids("Group")["data-4"] == "" {
		t.Fatal("the group of data-4 does not exist")
	}
	s.adopts(more)
	s.stopsMoving(more.edit(t, "10.11.", "10.12."), "aws:ec2/subnet:Subnet")
	s.destroys(more)
}

func TestDigitalOceanUnsaved(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	v := shipped(t, "digitalocean").withDisks(t).edit(t, "# hostedZone", "hostedZone")
	s.losesAnswers(v, []string{"SpacesBucket bucket", "ReservedIp endpoint", "Droplet main-2", "CustomImage coreos", "SpacesKey reader", "Firewall main"},
		"CustomImage", "Droplet", "DropletAutoscale", "ReservedIp", "SpacesKey")
	s.savesIDFirst(v)
	s.plans("what is adopted", v)
	s.plans("the zone's own name", v.edit(t, "hostedZone: example.com", "hostedZone: do.example.com"), "replace DnsRecord endpoint: domain name")

	v = v.edit(t, "10.60.0.0/20", "10.21.0.0/20")
	s.losesReplacements(v, []string{"Vpc network", "Droplet data-1"}, "Droplet", "DropletAutoscale", "Volume", "Vpc")
	s.stopsMoving(v.edit(t, "10.21.0.0/20", "10.22.0.0/20"), typeVolume)

	// The lost address has blocked nothing. It is all that you must delete.
	names, err := s.leftovers(v).Adopt(t.Context(), true)
	if err != nil || len(names) != 1 {
		t.Fatalf("destroy names %q: %v", names, err)
	}
	s.destroys(v, "ReservedIp")
	if left := s.ids("ReservedIp")["endpoint"]; !strings.HasSuffix(names[0], " "+left) {
		t.Errorf("destroy names %s, and leaves %s", names[0], left)
	}
}
