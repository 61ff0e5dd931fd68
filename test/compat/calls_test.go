package compat

//lint:file-ignore SA1019 these are the calls of older programs

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl"
	"devctl/components"
	"devctl/components/aws"
	"devctl/components/digitalocean"
	"devctl/ignition"
	"devctl/images"
	"devctl/stacks"
	"devctl/units"
)

func equal[T any](t *testing.T, what string, want, got T, options ...cmp.Option) {
	t.Helper()
	if d := cmp.Diff(want, got, options...); d != "" {
		t.Errorf("%s (-want +got):\n%s", what, d)
	}
}

func example(t *testing.T, provider string) *stacks.Spec {
	t.Helper()
	file := "stacks/Pulumi." + provider + ".yaml"
	text, err := devctl.Examples.ReadFile(file)
	check(t, err)
	spec, err := stacks.Parse(file, text, provider)
	check(t, err)
	return spec
}

func imageSet(t *testing.T) (fstest.MapFS, *images.Set) {
	t.Helper()
	bin := fstest.MapFS{"etcd": {}, "etcdctl": {}, images.DaemonBinary: {}}
	set, err := images.Load(bin)
	check(t, err)
	return bin, set
}

func TestLoadImages(t *testing.T) {
	t.Parallel()
	bin, plain := imageSet(t)
	for _, packages := range []images.Packages{nil, {{Image: images.Common, Name: "openssl", New: "3"}}} {
		set, err := images.Load(bin, packages)
		check(t, err)
		equal(t, "image", plain.With(packages).Node.Ref, set.Node.Ref)
		equal(t, "same image as without packages", packages == nil, plain.Node.Ref == set.Node.Ref)
	}
}

func TestFactsOfClouds(t *testing.T) {
	t.Parallel()
	equal(t, "limits", []int{ignition.LimitAWS, ignition.LimitDigitalOcean, 65536},
		[]int{ignition.Limit("aws"), ignition.Limit("digitalocean"), ignition.Limit("")})
	equal(t, "buckets", []string{"s3://b", "https://b.r.digitaloceanspaces.com", "s3://b"},
		[]string{components.BucketURL("aws", "r", "b"), components.BucketURL("digitalocean", "r", "b"), components.BucketURL("", "r", "b")})
}

func TestEndpointUnit(t *testing.T) {
	t.Parallel()
	equal(t, "without an argument", units.Endpoint(units.HAProxy("image").Name), units.Endpoint())
	equal(t, "with an argument", strings.ReplaceAll(units.Endpoint().Text, "haproxy.service", "other.service"), units.Endpoint("other.service").Text)
}

func TestOutputsUnderBothNames(t *testing.T) {
	t.Parallel()
	want := stacks.RedisOutput{Address: "203.0.113.7", Port: 7010, Username: "app"}
	_, set := imageSet(t)
	for _, written := range []stacks.Outputs{{Redis: want}, {Endpoint: want}, {Endpoint: want, Redis: stacks.RedisOutput{Address: "old"}}} {
		text, err := json.Marshal(written)
		check(t, err)
		var got stacks.Outputs
		check(t, json.Unmarshal(text, &got))
		equal(t, "decoded outputs", stacks.Outputs{Endpoint: want, Redis: want}, got)
		deployment, err := json.Marshal(example(t, "aws").Deployment(set.Deployed(), &written))
		check(t, err)
		equal(t, "the deployment has the address", true, strings.Contains(string(deployment), want.Address))
	}
}

// engine replaces Pulumi's engine and the clouds. It records the resources.
type engine struct {
	mu        sync.Mutex
	resources []string
}

func (e *engine) NewResource(args pulumi.MockResourceArgs) (string, resource.PropertyMap, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.resources = append(e.resources, fmt.Sprint(args.TypeToken, " ", args.Inputs.Mappable()))
	return args.Name, args.Inputs, nil
}

func (*engine) Call(args pulumi.MockCallArgs) (resource.PropertyMap, error) { return args.Args, nil }

func resources(t *testing.T, register func(*pulumi.Context) (any, error)) string {
	t.Helper()
	var e engine
	check(t, pulumi.RunErr(func(ctx *pulumi.Context) error {
		_, err := register(ctx)
		return err
	}, pulumi.WithMocks("devctl", "prod", &e)))
	slices.Sort(e.resources)
	return strings.Join(e.resources, "\n")
}

func TestSecrets(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		call func(*pulumi.Context) (any, error)
		want string
	}{
		{func(c *pulumi.Context) (any, error) { return components.NewAuthority(c, "prod") }, "Authority map[stack:prod]"},
		{func(c *pulumi.Context) (any, error) { return components.NewAuthority(c, "prod", "") }, "Authority map[stack:prod]"},
		{func(c *pulumi.Context) (any, error) { return components.NewAuthority(c, "prod", "ab") }, "Authority map[advance:ab stack:prod]"},
		{func(c *pulumi.Context) (any, error) { return components.NewPassword(c, "p", nil) }, "Password map[length:32]"},
		{func(c *pulumi.Context) (any, error) { return components.NewPassword(c, "p", nil, pulumi.Protect(true)) }, "Password map[length:32]"},
	} {
		equal(t, "resource", "devctl:pki:"+tc.want, resources(t, tc.call))
	}
}

func TestNetworkFromAccess(t *testing.T) {
	t.Parallel()
	access := components.Access{AdminCIDRs: []string{"192.0.2.0/24"}, ClientCIDRs: []string{"203.0.113.0/24"}, EndpointPort: 7010, StatsPort: 7020, Shards: 3}
	for name, cloud := range map[string]components.Cloud{"aws": aws.New(aws.Options{}), "digitalocean": digitalocean.New(digitalocean.Options{})} {
		network := func(args components.NetworkArgs) string {
			args.Stack, args.CIDR = "prod", "10.0.0.0/16"
			return resources(t, func(ctx *pulumi.Context) (any, error) { return cloud.Network(ctx, args) })
		}
		got := network(components.NetworkArgs{Access: access})
		equal(t, name, network(components.NetworkArgs{Rules: access.Rules(), ID: pulumi.String("prod")}), got)
		equal(t, name+" lets clients in", true, strings.Contains(got, access.ClientCIDRs[0]))
	}
}

// ownCloud is a program's own cloud. It stops after it has read the firewall.
type ownCloud struct {
	components.Cloud
	rules []components.Rule
}

var errEnough = errors.New("only the network is needed")

func (c *ownCloud) Network(_ *pulumi.Context, args components.NetworkArgs) (components.Network, error) {
	c.rules = args.Access.Rules()
	return components.Network{}, errEnough
}

func TestOwnCloudReadsAccess(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{0, 3, 5} {
		spec, cloud := example(t, "aws"), &ownCloud{}
		spec.Redis.Shards, spec.Nodes.Data.Disk = shards, 0
		if err := pulumi.RunErr(stacks.Program(spec, cloud, "etcd", nil), pulumi.WithMocks("devctl", "aws", &engine{})); !errors.Is(err, errEnough) {
			t.Fatalf("the program ended with %v", err)
		}
		equal(t, "Access.Rules", spec.Firewall(), cloud.rules,
			cmpopts.SortSlices(func(a, b components.Rule) bool { return fmt.Sprint(a) < fmt.Sprint(b) }))
	}
}
