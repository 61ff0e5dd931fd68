package clouds

import (
	"context"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/google/go-cmp/cmp"
	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"

	"devctl/components"
	amazonapi "devctl/internal/aws"
	"devctl/internal/aws/awsdriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/facts"
	"devctl/internal/digitalocean"
	"devctl/internal/digitalocean/dodriver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/standin"
	"devctl/stacks"
)

// leftovers returns what devctl uses for resources that are in no state.
func (s *stack) leftovers(v setting) ops.Leftovers {
	server := httptest.NewServer(account{s.world})
	s.t.Cleanup(server.Close)
	s3 := amazonapi.Client{
		Region: "eu-central-1", Endpoint: func(string) string { return server.URL },
		Credentials: sdk.CredentialsProviderFunc(func(context.Context) (sdk.Credentials, error) {
			return sdk.Credentials{AccessKeyID: "key", SecretAccessKey: "secret"}, nil
		}),
	}
	sea := digitalocean.Client{API: server.URL}
	accounts := map[string]driver.Account{facts.AWS: awsdriver.Account{Client: s3}, facts.DigitalOcean: dodriver.Account{API: sea, Spaces: s3}}
	return ops.Leftovers{
		Stack: s.options.Stack, Spec: s.spec(v), State: checkedState{s.open(v), s}, Say: s.t.Logf,
		Account: func(_ context.Context, spec *stacks.Spec, _ string) (driver.Account, error) {
			return accounts[spec.Provider], nil
		},
		Sweeper: func(_, _ string) driver.Sweeper { return dodriver.Sweeper{Machines: sea} },
		Noun:    func(token, name string) string { return shortType(token) + " " + name },
	}
}

// checkedState fails the test if it must adopt a resource of another stack.
type checkedState struct {
	*engine.Stack
	of *stack
}

func (c checkedState) Adopt(ctx context.Context, found []engine.Existing) error {
	for _, r := range found {
		if r.ID == foreign {
			c.of.t.Errorf("%v belongs to another stack", r)
		}
	}
	return c.Stack.Adopt(ctx, found)
}

// adopts adds resources to the state that exist, but are not in it. It deletes those that devctl only names, as you would.
func (s *stack) adopts(v setting) {
	s.t.Helper()
	names, err := s.leftovers(v).Adopt(s.t.Context(), false)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, name := range names {
		if !slices.ContainsFunc(s.world.Things(), func(t standin.Thing) bool { return strings.HasSuffix(name, " "+t.ID) && s.world.Lose(t.Type, t.Name) }) {
			s.t.Errorf("%s is not the stack's", name)
		}
	}
}

// losesAnswers creates a stack. The first request for each resource takes effect, but gets an error as its answer. So the
// engine's order does not decide which answers are lost. again counts, by type, what must be deleted and created again.
func (s *stack) losesAnswers(v setting, again map[string]int) {
	s.t.Helper()
	s.options.Parallel = 200 // a run starts nothing after its first error, so this saves runs
	var lost atomic.Int64
	s.world.AnswerFirst(func() error { lost.Add(1); return errors.New("500 InternalError") })
	defer s.world.AnswerFirst(nil)
	sweeping := func(opened *engine.Stack, ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		update, _, err := s.leftovers(v).Sweeping(ctx, opened.Up, nil)
		if err != nil {
			s.t.Fatal(err)
		}
		return update(ctx, each)
	}
	for {
		before := lost.Load()
		_, _, err := s.run(sweeping, v)
		if err == nil {
			break
		}
		if lost.Load() == before {
			s.t.Fatalf("up is blocked: %v", err)
		}
		s.adopts(v)
	}
	s.knowsNothingElse(s.options.Stack)
	if all := len(s.world.Things()); int(lost.Load()) != all {
		s.t.Errorf("%d of %d answers were lost", lost.Load(), all)
	}
	twice := map[string]int{}
	calls := slices.Sorted(slices.Values(s.world.Calls()))
	for i, call := range calls[1:] {
		if words := strings.Fields(call); words[0] == "create" && call == calls[i] {
			twice[shortType(words[1])]++
		}
	}
	if diff := cmp.Diff(again, twice); diff != "" {
		s.t.Errorf("created twice (-want +got):\n%s", diff)
	}
	s.savesIDFirst(v)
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
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	v := shipped(t, "aws").withDisks(t).edit(t, "# hostedZone", "hostedZone", "203.0.113.0/24", "203.0.113.0/24, 192.0.2.0/24")
	s.losesAnswers(v, map[string]int{})
	s.forgets(v, "aws:ec2/securityGroupRule:SecurityGroupRule") // their IDs have many forms
	s.adopts(v)
	s.plans("what is adopted", v)

	const dataSize = "count: 3\n      machineType: t3.medium"
	more := v.edit(t, dataSize, strings.Replace(dataSize, "3", "4", 1))
	// A provider may repeat a failed request by itself. Then there are two addresses, and one is in the state.
	before := s.counts()
	s.world.Lose(awsEIP, "main-2")
	s.does("refresh after a loss", refresh, v, "delete Eip main-2")
	s.world.Answer(awsEIP, func() error { return errors.New("500 InternalError") })
	if _, _, err := s.run(up, v); err == nil {
		t.Fatal("the answer was not lost")
	}
	if _, _, err := s.run(up, v); err != nil {
		t.Fatal(err)
	}
	s.adopts(v)
	if _, _, err := s.run(up, v); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(before, s.counts()); diff != "" {
		t.Errorf("after a repeated request (-want +got):\n%s", diff)
	}

	kill, ended := make(chan struct{}), make(chan struct{})
	s.options.Kill = kill
	s.world.Answer(awsGroup, func() error {
		close(kill)
		<-ended
		return nil
	})
	if _, _, err := s.run(up, more); !errors.Is(err, engine.ErrCancelled) {
		t.Fatalf("killed up: %v", err)
	}
	close(ended)
	s.options.Kill = nil
	if s.ids("Group")["data-4"] == "" {
		t.Fatal("the group of data-4 does not exist")
	}
	s.adopts(more)
	s.destroys(more)
}

func TestDigitalOceanUnsaved(t *testing.T) {
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	v := shipped(t, "digitalocean").withDisks(t).edit(t, "# hostedZone", "hostedZone")
	s.losesAnswers(v, map[string]int{"Droplet": 9, "DropletAutoscale": 1, "ReservedIp": 1, "SpacesKey": 1})
	s.plans("what is adopted", v)
	s.plans("the zone's own name", v.edit(t, "hostedZone: example.com", "hostedZone: do.example.com"), "replace DnsRecord endpoint: domain name")
	s.destroys(v)
}
