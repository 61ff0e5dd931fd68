package clouds

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/engine"
	"devctl/internal/engine/fakeprovider"
	"devctl/test/size"
)

const (
	awsRule                 = "aws:ec2/securityGroupRule:SecurityGroupRule"
	clients, office, branch = "203.0.113.0/24", "198.51.100.0/25", "198.51.100.128/25"
)

// clientRules returns an operation for each rule that lets a range of clients in.
func clientRules(op, cidr string) []string {
	return each(op+" SecurityGroupRule worker-tcp-%-from-"+cidr, "7010", "7101-7103", "17201-17212")
}

// joinsRules rewrites the state as devctl 0.2.0 wrote it: a rule has its purpose as its name, and all its ranges.
func (s *stack) joinsRules(v setting) {
	s.t.Helper()
	type object = map[string]any
	data, err := s.open(v).Export(s.t.Context())
	check(s.t, err)
	var state object
	check(s.t, json.Unmarshal(data, &state))
	deployment, joined := state["deployment"].(object), map[string]object{}
	var renamed []string
	deployment["resources"] = slices.DeleteFunc(deployment["resources"].([]any), func(one any) bool {
		r := one.(object)
		if r["type"] != awsRule {
			return false
		}
		_, purpose, _ := strings.Cut(r["inputs"].(object)["description"].(string), "/")
		_, name, _ := strings.Cut(r["urn"].(string), awsRule+"::")
		renamed = append(renamed, "Rule::"+name+`"`, "Rule::"+purpose+`"`)
		if joined[purpose] == nil {
			joined[purpose] = r
			return false
		}
		for _, side := range []string{"inputs", "outputs"} {
			into := joined[purpose][side].(object)
			into["cidrBlocks"] = append(into["cidrBlocks"].([]any), r[side].(object)["cidrBlocks"].([]any)...)
		}
		return true
	})
	data, err = json.Marshal(state)
	check(s.t, err)
	check(s.t, s.open(v).Import(s.t.Context(), []byte(strings.NewReplacer(renamed...).Replace(string(data))), false))
}

func TestAWSRulesStayOpen(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	s.options.Refresh = true
	from := func(cidrs ...string) setting { return shipped(t, "aws").edit(t, clients, strings.Join(cidrs, ", ")) }
	v := from(clients, office)
	s.ups(v)

	s.joinsRules(v)
	s.adopts(v)
	v = from(clients, branch)
	swap := slices.Concat(clientRules("create", branch), clientRules("delete", office))
	s.plans("an older state with another range", v, swap...)
	s.does("up of an older state with another range", up, v, swap...)

	s.world.Calls()
	s.world.Fail("create", awsRule, 1, "RulesPerSecurityGroupLimitExceeded")
	v = from(clients, office).edit(t, "shards: 3", "shards: 4", "data:\n      count: 3", "data:\n      count: 4")
	if _, _, err := s.run(up, v); err == nil {
		t.Fatal("up does not notice the quota")
	}
	s.ups(v)
	calls := strings.Join(s.world.Calls(), "\n")
	if strings.Index(calls, "delete ") < strings.LastIndex(calls, "create ") || strings.Contains(calls, "7010-from-"+clients) {
		t.Errorf("more shards and another range close a port:\n%s", calls)
	}

	before := s.counts()
	s.joinsRules(v)
	s.options.Migration, s.options.Refresh = nil, false // as with Pulumi's CLI
	s.ups(v)
	if diff := cmp.Diff(before, s.counts()); diff != "" {
		t.Errorf("without the migration (-before +after):\n%s", diff)
	}
}

// shows previews the stack, and checks which values come and go.
func (s *stack) shows(v setting, want ...string) {
	s.t.Helper()
	var got []string
	_, err := s.open(v).Preview(s.t.Context(), func(e engine.Event) {
		for _, d := range e.Diff {
			if e.Op == engine.OpUpdate {
				got = append(got, e.Name+" "+d.Kind+" "+d.Old+d.New)
			}
		}
	})
	check(s.t, err)
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("changes (-want +got):\n%s", diff)
	}
}

func TestDigitalOceanFirewallsAfterARefresh(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	s := newStack(t, "digitalocean", nil, digitalOcean)
	one := shipped(t, "digitalocean")
	two := one.edit(t, "192.0.2.0/24", "192.0.2.0/24, "+office)
	ports := []string{"data", "main", "main", "worker", "worker"} // SSH, the controllers and the stats page
	s.ups(two)
	s.options.Refresh = true
	s.shows(one, each("% delete "+office, ports...)...)
	s.does("refresh", refresh, two)

	offline, err := fakeprovider.Serve(t.Context(), fakeprovider.Options{Packages: []string{"digitalocean"}})
	check(t, err)
	s.options.Refresh, s.options.Providers["digitalocean"] = false, offline.Ports["digitalocean"]
	s.plans("nothing, offline", two)
	s.shows(two.edit(t, office, office+", "+branch), each("% add "+branch, ports...)...)
}
