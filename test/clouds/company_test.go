package clouds

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/engine/fakeprovider"
	"devctl/internal/ops/cloudaccount"
	"devctl/internal/ops/resources"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
	"devctl/test/clouds/account"
	"devctl/test/size"
)

// opened returns the stack as a command opens it. Online, it asks for tags, and each run starts with a refresh.
func (s *stack) opened(v setting, online bool) *engine.Stack {
	s.t.Helper()
	left := s.leftovers(v)
	state := func() (*engine.Stack, error) { return s.open(v), nil }
	check(s.t, stackstate.CompleteSpec(s.t.Context(), state, left.Spec, nil))
	if online {
		left.Say = s.t.Errorf
		check(s.t, left.KeepTags(s.t.Context()))
	}

	o := s.options
	o.Refresh = online
	o.Program = stacks.Program(left.Spec, s.cloud(s.t, left.Spec, v.refs()), v.refs()[0], nil)
	opened, err := engine.Open(s.t.Context(), o)
	check(s.t, err)
	return opened
}

// instead returns a method that runs on an opened stack.
func instead(opened *engine.Stack, do method) method {
	return func(_ *engine.Stack, ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		return do(opened, ctx, each)
	}
}

// addTag tags all resources that have tags, as a company's tools do.
func (s *stack) addTag(key, value string) {
	for _, t := range s.world.Things() {
		switch tags := t.Inputs.Get("tags"); {
		case tags.IsMap():
			s.world.Change(t.Type, t.Name, "tags", property.New(tags.AsMap().Set(key, property.New(value))))
		case tags.IsArray():
			tag := property.New(map[string]property.Value{
				"key": property.New(key), "value": property.New(value), "propagateAtLaunch": property.New(true),
			})
			s.world.Change(t.Type, t.Name, "tags", property.New(append(tags.AsArray().AsSlice(), tag)))
		}
	}
}

func TestForeignTagsStay(t *testing.T) {
	size.Long(t, "it runs the engine several times")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	v := shipped(t, "aws").withDisks(t).edit(t, "    region:", "    tags: {team: shop, retired: soon}\n    region:")
	s.ups(v)

	s.addTag("scanned", "daily")
	s.does("a preview with foreign tags", instead(s.opened(v, true), preview), v)
	changed := 0
	_, err := s.open(v).Refresh(t.Context(), func(e engine.Event) {
		if e.Kind != engine.KindFinished || e.Op != engine.OpUpdate {
			return
		}
		changed++
		if !resources.OnlyGotTags(stacks.ProviderAWS, e) {
			t.Errorf("a refresh reports %s %s: %v", shortType(e.Type), e.Name, e.Diff)
		}
	})
	if err != nil || changed == 0 {
		t.Fatalf("a refresh has found %d changes: %v", changed, err)
	}

	v = v.edit(t, "team: shop, retired: soon", "team: blog")
	_, _, err = s.run(instead(s.opened(v, true), up), v)
	check(t, err)
	for _, thing := range s.world.Things() {
		if tags := thing.Inputs.Get("tags"); !tags.IsNull() {
			text := fmt.Sprintf("%#v", tags)
			if !strings.Contains(text, "daily") || !strings.Contains(text, "blog") || strings.Contains(text, "retired") {
				t.Errorf("%s %s has the tags %s", shortType(thing.Type), thing.Name, text)
			}
		}
	}
	s.does("an offline preview", instead(s.opened(v, false), preview), v)
}

func TestAddedRulesOnAWS(t *testing.T) {
	size.Long(t, "it runs the engine twice")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	v := shipped(t, "aws")
	s.ups(v)

	group := s.ids("SecurityGroup")["data"]
	for port, description := range map[float64]string{5432: "for a moment", 9100: "our scanner, devctl:keep"} {
		s.world.Add(fakeprovider.Thing{
			Type: "aws:ec2/securityGroupRule:SecurityGroupRule", ID: fmt.Sprint(port),
			Inputs: property.NewMap(map[string]property.Value{
				"securityGroupId": property.New(group), "type": property.New("ingress"), "protocol": property.New("tcp"),
				"fromPort": property.New(port), "toPort": property.New(port), "description": property.New(description),
				"cidrBlocks": property.New([]property.Value{property.New("0.0.0.0/0")}),
			}),
		})
	}

	// An edit in the console keeps the description. The name of an endpoint's rule lacks its source.
	for _, rule := range s.world.Things() {
		isSSH := strings.HasPrefix(rule.Name, "main-") && strings.Contains(rule.Name, "-22-from-")
		if shortType(rule.Type) == "SecurityGroupRule" && (isSSH || rule.Name == "ec2") {
			wide := rule.Inputs.Delete("sourceSecurityGroupId").Set("cidrBlocks", property.New([]property.Value{property.New("0.0.0.0/0")}))
			s.world.Add(fakeprovider.Thing{Type: rule.Type, ID: "wide-" + rule.Name, Inputs: wide})
		}
	}

	found, err := s.previewer(v).Run(t.Context())
	check(t, err)
	const stays = " from 0.0.0.0/0, which is not in the spec: delete this rule, or write devctl:keep into its description"
	groups := s.ids("SecurityGroup")
	want := []string{
		"security group data (" + group + ") allows tcp 5432" + stays,
		"security group ec2 (" + groups["ec2"] + ") allows tcp 443" + stays,
		"security group main (" + groups["main"] + ") allows tcp 22 from 0.0.0.0/0, which is not in the state: " +
			"it has devctl's description, so up removes it unless the spec allows it",
	}
	if diff := cmp.Diff(want, found.ForeignRules); diff != "" || !found.Idle {
		t.Errorf("idle: %t; rules (-want +got):\n%s", found.Idle, diff)
	}
}

// TestAddedRulesOnDigitalOcean needs no search, because a firewall is one resource with all its rules.
func TestAddedRulesOnDigitalOcean(t *testing.T) {
	size.Long(t, "it runs the engine twice")
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	v := shipped(t, "digitalocean")
	s.ups(v)

	added := property.New(map[string]property.Value{
		"protocol": property.New("tcp"), "portRange": property.New("5432"),
		"sourceAddresses": property.New([]property.Value{property.New("0.0.0.0/0")}),
	})
	for _, thing := range s.world.Things() {
		if shortType(thing.Type) == "Firewall" && thing.Name == "data" {
			rules := append(thing.Inputs.Get("inboundRules").AsArray().AsSlice(), added)
			s.world.Change(thing.Type, thing.Name, "inboundRules", property.New(rules))
		}
	}

	s.options.Refresh = true
	s.says(v, "inboundRules", "5432", "0.0.0.0/0")
}

// refusal returns why an account refuses the first update of a stack.
func (s *stack) refusal(v setting, change func(*cloudaccount.Update)) string {
	left := s.leftovers(v)
	opened, err := left.Account(s.t.Context(), left.Spec, "")
	check(s.t, err)

	update := cloudaccount.Update{Spec: left.Spec, Account: opened, Say: s.t.Logf}
	if change != nil {
		change(&update)
	}
	return fmt.Sprint(update.Check(s.t.Context()))
}

func TestUnavailableMachineTypes(t *testing.T) {
	t.Parallel()
	s := newStack(t, "aws", nil, amazon)
	v := shipped(t, "aws")
	rare := v.edit(t, "t3.medium", account.RareType)
	contains(t, s.refusal(v.edit(t, "t3.medium", "t3.smal"), nil),
		"eu-central-1 has no machine type t3.smal: correct devctl:nodes.data.machineType")
	contains(t, s.refusal(rare, nil), "m7i.large is missing in eu-central-1c", "zones from [eu-central-1a, eu-central-1b]")
	contains(t, s.refusal(rare.edit(t, ", eu-central-1c]", "]"), nil), "<nil>")

	// A stack that runs like this must stay open to repairs.
	contains(t, s.refusal(rare, func(u *cloudaccount.Update) {
		u.Saved = []driver.Resource{
			{Type: "aws:ec2/launchTemplate:LaunchTemplate", Name: "data-3", Properties: map[string]any{"instanceType": account.RareType}},
			{Type: "aws:autoscaling/group:Group", Name: "data-3", Properties: map[string]any{"minSize": 1.0}},
			{Type: "aws:ec2/subnet:Subnet", Name: "eu-central-1c", Properties: map[string]any{"cidrBlock": "10.10.64.0/19"}},
		}
	}), "<nil>")

	s = newStack(t, "digitalocean", nil, digitalOcean)
	contains(t, s.refusal(shipped(t, "digitalocean").edit(t, "s-2vcpu-4gb", "c-2"), nil), "fra1 has no machine type c-2")
}

func TestScopesOfTheControllersToken(t *testing.T) {
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	v := shipped(t, "digitalocean").edit(t, "# manageDroplets", "manageDroplets")
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer narrow" && r.URL.Path != "/v2/droplets" {
			http.Error(w, `{"message": "not authorized"}`, http.StatusForbidden)
			return
		}
		account.New(s.world).ServeHTTP(w, r)
	}))
	defer server.Close()

	for token, want := range map[string]string{"wide": "<nil>", "narrow": "lacks ssh_key:read and vpc:read"} {
		contains(t, s.refusal(v, func(u *cloudaccount.Update) {
			u.Account = dodriver.Account{API: digitalocean.Client{API: server.URL, Token: "own"}}
			u.FleetToken = token
		}), want)
	}
}

func TestARMOnAWS(t *testing.T) {
	size.Long(t, "it runs the engine")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{strings.Replace(awsImage, "x86_64", "aarch64", 1): ami}, amazon)
	intel := shipped(t, "aws")
	s.ups(intel.edit(t, "t3.", "t4g.", "config:\n", "config:\n  devctl:architecture: arm64\n"))
	for at := range s.bundles.held {
		if at.Architecture != "arm64" {
			t.Errorf("%s is for %q", at, at.Architecture)
		}
	}

	state := func() (*engine.Stack, error) { return s.open(intel), nil }
	err := stackstate.CompleteSpec(t.Context(), state, s.spec(intel), nil)
	contains(t, fmt.Sprint(err), "runs on arm64, but its spec is for amd64")
}
