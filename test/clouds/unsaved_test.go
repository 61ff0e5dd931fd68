package clouds

import (
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/google/go-cmp/cmp"

	"devctl/components"
	"devctl/internal/api"
	amazonapi "devctl/internal/aws"
	"devctl/internal/clouds"
	"devctl/internal/digitalocean"
	"devctl/internal/engine"
	"devctl/internal/standin"
	"devctl/stacks"
)

// account serves the parts of the clouds' APIs that find resources.
type account struct{ world *standin.World }

type tag struct{ Key, Value string }

// tags returns the tags of a resource. A group has them as a list.
func tags(t standin.Thing) []tag {
	var all []tag
	switch v := t.Inputs.Get("tags"); {
	case v.IsMap():
		for key, value := range v.AsMap().All {
			all = append(all, tag{key, value.AsString()})
		}
	case v.IsArray():
		for _, one := range v.AsArray().All {
			all = append(all, tag{one.AsMap().Get("key").AsString(), one.AsMap().Get("value").AsString()})
		}
	}
	return all
}

func (a account) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if name, isTag := strings.CutPrefix(r.URL.Path, "/v2/tags/"); isTag {
		a.serveTag(w, r, name)
		return
	}
	if kind, isDigitalOcean := strings.CutPrefix(r.URL.Path, "/v2/"); isDigitalOcean {
		_ = json.NewEncoder(w).Encode(map[string]any{kind: a.list(kind)})
		return
	}
	if err := r.ParseForm(); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var answer any
	switch r.Form.Get("Action") {
	case "DescribeTags":
		answer = a.describeTags(r.Form.Get("Filter.1.Value.1"), strings.TrimSuffix(r.Form.Get("Filter.2.Value.1"), "*"))
	case "DescribeAutoScalingGroups":
		answer = a.describeGroups()
	case "ListRoleTags":
		answer = a.tagsOf("Role", r.Form.Get("RoleName"))
	case "ListInstanceProfileTags":
		answer = a.tagsOf("InstanceProfile", r.Form.Get("InstanceProfileName"))
	default:
		answer = a.tagsOf("BucketV2", strings.TrimPrefix(r.URL.Path, "/"))
	}
	if answer == nil {
		http.Error(w, "<Error><Code>NoSuchEntity</Code></Error>", http.StatusNotFound)
		return
	}
	_ = xml.NewEncoder(w).Encode(answer)
}

// serveTag counts the droplets with a tag. Like DigitalOcean, it deletes a tag even if droplets have it.
func (a account) serveTag(w http.ResponseWriter, r *http.Request, name string) {
	if r.Method == http.MethodDelete {
		a.world.Lose("digitalocean:index/tag:Tag", name[strings.LastIndex(name, "-")+1:])
		w.WriteHeader(http.StatusNoContent)
		return
	}
	tagged := slices.DeleteFunc(a.world.Things(), func(t standin.Thing) bool {
		return t.Type != typeDroplet || t.Inputs.Get("tags").AsArray().Get(0).AsString() != name
	})
	_, _ = fmt.Fprintf(w, `{"tag": {"resources": {"count": %d}}}`, len(tagged))
}

// removesTags removes the tags of roles as `devctl destroy` does, and returns how many stay.
func (s *stack) removesTags(roles ...api.Role) (stay int) {
	s.t.Helper()
	server := httptest.NewServer(account{s.world})
	defer server.Close()
	for _, role := range roles {
		stays, err := digitalocean.Client{API: server.URL}.RemoveTag(s.t.Context(), api.ResourceName(s.options.Stack, string(role)))
		if err != nil {
			s.t.Fatal(err)
		}
		if stays {
			stay++
		}
	}
	return stay
}

// list answers for DigitalOcean. Each list starts with a resource of another stack that has the same name.
func (a account) list(kind string) []map[string]any {
	rule := func(to string) any { return map[string]any{"destinations": map[string]any{"addresses": []string{to}}} }
	all := []map[string]any{{
		"id": foreign, "name": "devctl-digitalocean-main", "description": "Stack digitalocean of devctl, 0123456789ab",
		"ip_range": "10.99.0.0/20", "outbound_rules": []any{rule("10.99.0.0/20"), rule("0.0.0.0/0")},
	}}
	for _, t := range a.world.Things() {
		if !strings.HasSuffix(strings.ToLower(t.Type)+"s", kind) {
			continue
		}
		one := map[string]any{"id": t.ID}
		if kind == "images" {
			one["id"] = json.Number(t.ID)
		}
		for field, input := range map[string]string{"name": "name", "description": "description", "ip_range": "ipRange"} {
			if v := t.Inputs.Get(input); v.IsString() {
				one[field] = v.AsString()
			}
		}
		if kind == "firewalls" {
			var rules []any
			for _, r := range t.Inputs.Get("outboundRules").AsArray().All {
				rules = append(rules, rule(r.AsMap().Get("destinationAddresses").AsArray().Get(0).AsString()))
			}
			one["outbound_rules"] = rules
		}
		all = append(all, one)
	}
	return all
}

// foreign is the ID of another stack's resources.
const foreign = "7"

// describeTags answers for EC2, whose IDs begin with the type's own prefix.
func (a account) describeTags(key, prefix string) any {
	kinds := map[string]string{
		"Eip": "elastic-ip", "InternetGateway": "internet-gateway", "LaunchTemplate": "launch-template", "NetworkInterface": "network-interface",
		"RouteTable": "route-table", "SecurityGroup": "security-group", "Subnet": "subnet", "Volume": "volume", "Vpc": "vpc", "VpcEndpoint": "vpc-endpoint",
	}
	type item struct {
		ID    string `xml:"resourceId"`
		Type  string `xml:"resourceType"`
		Value string `xml:"value"`
	}
	var answer struct {
		XMLName xml.Name `xml:"DescribeTagsResponse"`
		Items   []item   `xml:"tagSet>item"`
	}
	for _, t := range a.world.Things() {
		for _, one := range tags(t) {
			if kind := kinds[shortType(t.Type)]; kind != "" && one.Key == key && strings.HasPrefix(one.Value, prefix) {
				answer.Items = append(answer.Items, item{t.ID, kind, one.Value})
			}
		}
	}
	return answer
}

func (a account) describeGroups() any {
	type group struct {
		Name string `xml:"AutoScalingGroupName"`
		Tags []tag  `xml:"Tags>member"`
	}
	var answer struct {
		XMLName xml.Name `xml:"DescribeAutoScalingGroupsResponse"`
		Groups  []group  `xml:"DescribeAutoScalingGroupsResult>AutoScalingGroups>member"`
	}
	for _, t := range a.world.Things() {
		if t.Type == awsGroup {
			answer.Groups = append(answer.Groups, group{t.ID, tags(t)})
		}
	}
	return answer
}

// tagsOf returns the tags of a resource, or nil if it does not exist.
func (a account) tagsOf(kind, id string) any {
	for _, t := range a.world.Things() {
		if shortType(t.Type) == kind && t.ID == id {
			return struct {
				XMLName xml.Name `xml:"Tags"`
				Tags    []tag    `xml:"member"`
			}{Tags: tags(t)}
		}
	}
	return nil
}

// adopts adds resources to the state that exist, but are not in it.
func (s *stack) adopts(v setting) {
	s.t.Helper()
	server := httptest.NewServer(account{s.world})
	defer server.Close()
	spec, err := stacks.Parse("Pulumi."+s.options.Stack+".yaml", []byte(v.spec), s.options.Stack)
	if err != nil {
		s.t.Fatal(err)
	}
	basis, err := s.open(v).Basis(s.t.Context(), "adminKey")
	if err != nil {
		s.t.Fatal(err)
	}
	id, saved := "", []clouds.Resource{}
	for _, r := range basis.Resources {
		text := func(name string) string { value, _ := r.Properties[name].Value.(string); return value }
		saved = append(saved, clouds.Resource{Type: r.Type, Name: r.Name, ID: text("id")})
		if r.Name == "authority" {
			id = components.StackID(text("caCert"))
		}
	}
	found, err := clouds.Account{
		AWS: amazonapi.Client{
			Region: "eu-central-1", Endpoint: func(string) string { return server.URL },
			Credentials: sdk.CredentialsProviderFunc(func(context.Context) (sdk.Credentials, error) {
				return sdk.Credentials{AccessKeyID: "key", SecretAccessKey: "secret"}, nil
			}),
		},
		DigitalOcean: digitalocean.Client{API: server.URL},
	}.Unsaved(s.t.Context(), spec, id, saved)
	if err != nil {
		s.t.Fatal(err)
	}
	var existing []engine.Existing
	for _, r := range found {
		if r.ID == foreign {
			s.t.Errorf("%v belongs to another stack", r)
		}
		existing = append(existing, engine.Existing(r))
	}
	s.t.Logf("in no state: %v", existing)
	if len(existing) == 0 {
		return
	}
	if err := s.open(v).Adopt(s.t.Context(), existing); err != nil {
		s.t.Fatal(err)
	}
}

// losesAnswers creates a stack. The first request for each of the types takes effect, but gets an error as its answer.
func (s *stack) losesAnswers(v setting, types ...string) {
	s.t.Helper()
	for _, token := range types {
		s.world.Answer(token, func() error { return errors.New("500 InternalError") })
	}
	for range types {
		if _, _, err := s.run(up, v); err == nil {
			return
		}
		s.adopts(v)
	}
	if _, _, err := s.run(up, v); err != nil {
		s.t.Fatal(err)
	}
}

// createdOnce checks that nothing was created a second time.
func (s *stack) createdOnce() {
	s.t.Helper()
	made := slices.DeleteFunc(s.world.Calls(), func(call string) bool { return !strings.HasPrefix(call, "create ") })
	slices.Sort(made)
	if once := slices.Compact(slices.Clone(made)); !slices.Equal(once, made) {
		s.t.Errorf("created twice (-once +all):\n%s", cmp.Diff(once, made))
	}
}

// TestAWSUnsaved loses the answers to requests, and kills the engine before an answer. The next run must continue with what
// exists.
func TestAWSUnsaved(t *testing.T) {
	t.Parallel()
	s := newStack(t, "aws", map[string]string{awsImage: ami}, amazon)
	v := shipped(t, "aws").withDisks(t)
	s.losesAnswers(v, "aws:ec2/vpc:Vpc", "aws:ec2/internetGateway:InternetGateway", "aws:ec2/routeTable:RouteTable", "aws:ec2/subnet:Subnet",
		"aws:ec2/securityGroup:SecurityGroup", "aws:ec2/vpcEndpoint:VpcEndpoint", "aws:ec2/networkInterface:NetworkInterface", awsEIP,
		"aws:ec2/launchTemplate:LaunchTemplate", "aws:iam/role:Role", "aws:iam/instanceProfile:InstanceProfile", "aws:s3/bucketV2:BucketV2", awsVolume, awsGroup)
	s.createdOnce()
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
	v := shipped(t, "digitalocean").withDisks(t)
	s.losesAnswers(v, "digitalocean:index/project:Project", "digitalocean:index/vpc:Vpc", typeVolume,
		"digitalocean:index/firewall:Firewall", "digitalocean:index/customImage:CustomImage")
	s.createdOnce()
	s.plans("what is adopted", v)
	s.destroys(v)
}
