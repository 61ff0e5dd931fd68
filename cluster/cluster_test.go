package cluster

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi/internals"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	devctlaws "devctl/components/aws"
	"devctl/components/componentstest"
	"devctl/internal/clouds"
	"devctl/internal/clouds/program"
	"devctl/internal/ops/compose"
	"devctl/stacks"
)

const (
	projectFile = "name: shop\nruntime: go\nplugins: {providers: [{name: devctl, path: bin}]}\n"
	composeFile = "services: {web: {image: nginx, expose: [80], x-devctl: {host: shop.example.org, postgres: shop}}}"

	tokenKey = "devctl-secrets:digitalocean-token"

	shop = `environment: [shop/login]
config:
  devctl:domain: shop.example.org
  devctl:redis: {shards: 0}
  devctl:nodes: {main: {count: 3}, data: {count: 1, disk: 20GiB}}
  devctl:adminCidrs: [198.51.100.9/32]
  devctl:sshKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f]
  devctl:endpoint: {portCidrs: {443: [0.0.0.0/0]}}
  devctl:services: [compose.yaml]
`
	onAWS = shop + `  devctl:provider: aws
  devctl:aws: {region: eu-central-1, coreos: {release: 44.20261023.3.1}}
`
	onDigitalOcean = shop + `  devctl:provider: digitalocean
  devctl:digitalocean: {region: fra1, coreos: {imageId: "1"}}
`
)

// project is a folder with the stack prod, and what its last run has registered.
type project struct {
	componentstest.Engine
	t      *testing.T
	dir    string
	config map[string]string
}

func newProject(t *testing.T, spec string) *project {
	p := &project{t: t, dir: t.TempDir(), config: map[string]string{tokenKey: "dop_v1_0123456789abcdef"}}
	p.check(os.Mkdir(filepath.Join(p.dir, "bin"), 0o755))
	for name, text := range map[string]string{
		"Pulumi.yaml": projectFile, "Pulumi.prod.yaml": spec, "compose.yaml": composeFile,
		"bin/devctld": "devctld", "bin/etcd": "etcd", "bin/etcdctl": "etcdctl",
	} {
		p.check(os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o644))
	}
	return p
}

func (p *project) check(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *project) run(program pulumi.RunFunc) error {
	return p.Run("prod", program, func(info *pulumi.RunInfo) {
		info.RootDirectory = p.dir
		info.Config = p.config
	})
}

func (p *project) spec() *stacks.Spec {
	found, err := stacks.FindProject(p.dir)
	p.check(err)
	spec, err := found.Load("prod")
	p.check(err)
	return spec
}

// protected returns the resources that Pulumi refuses to delete or replace, sorted.
func (p *project) protected() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(p.Resources)) {
		if p.Resources[name].RegisterRPC.GetProtect() {
			names = append(names, name)
		}
	}
	return names
}

func withCluster(args Args, opts ...pulumi.ResourceOption) pulumi.RunFunc {
	return func(ctx *pulumi.Context) error {
		_, err := New(ctx, "shop", args, opts...)
		return err
	}
}

// withProvider gives the cluster a provider for a region.
func withProvider(region string) pulumi.RunFunc {
	return func(ctx *pulumi.Context) error {
		provider, err := aws.NewProvider(ctx, "company", &aws.ProviderArgs{Region: pulumi.String(region)})
		if err != nil {
			return err
		}
		return withCluster(Args{}, pulumi.Providers(provider))(ctx)
	}
}

func TestSameAsDevctl(t *testing.T) {
	t.Parallel()
	p := newProject(t, onAWS)
	inputs := func() map[string]resource.PropertyMap {
		all := map[string]resource.PropertyMap{}
		for name, r := range p.Resources {
			if r.Custom {
				parents := resource.URN(r.RegisterRPC.GetParent()).QualifiedType()
				all[string(parents)+" "+name] = r.Inputs
			}
		}
		return all
	}

	spec := p.spec()
	bin := filepath.Join(p.dir, "bin")
	p.check(compose.Publish(spec, nil))
	set, err := spec.LoadImages(os.DirFS(bin))
	p.check(err)
	p.check(p.run(stacks.Program(spec, program.Cloud(spec, set, bin, nil), set.Etcd(), nil)))
	want := inputs()
	if protected := p.protected(); len(protected) > 0 {
		t.Errorf("devctl's own program protects %q", protected)
	}

	p.check(p.run(withCluster(Args{})))
	if diff := cmp.Diff(want, inputs(), cmp.Comparer(resource.PropertyValue.DeepEquals)); diff != "" {
		t.Errorf("resources (-devctl +own program):\n%s", diff)
	}
	opensHTTPS := func(rule string) bool { return strings.Contains(rule, "443-from-0.0.0.0/0") }
	if !slices.Contains(p.Names("Bundle"), "Bundle postgres") || !slices.ContainsFunc(p.Names("SecurityGroupRule"), opensHTTPS) {
		t.Errorf("the app lacks its image or its port: %q", p.Names("Bundle", "SecurityGroupRule"))
	}
}

func TestOutputsHaveIDs(t *testing.T) {
	t.Parallel()
	p := newProject(t, onAWS)
	var out *stacks.Outputs
	p.check(p.run(func(ctx *pulumi.Context) error {
		p.check(withCluster(Args{})(ctx))
		exported, err := internals.UnsafeAwaitOutput(ctx.Context(), pulumi.Map(ctx.GetCurrentExportMap()).ToMapOutput())
		p.check(err)
		out, err = stacks.DecodeOutputs(exported.Value.(map[string]any))
		return err
	}))

	byRole := func(prefix string) map[api.Role]string {
		return map[api.Role]string{"main": prefix + "main", "worker": prefix + "worker", "data": prefix + "data"}
	}
	want := stacks.CloudIDs{
		VPCID:            "Vpc-network",
		SubnetIDs:        []string{"Subnet-eu-central-1a", "Subnet-eu-central-1b", "Subnet-eu-central-1c"},
		RouteTableIDs:    []string{"RouteTable-public"},
		SecurityGroupIDs: byRole("SecurityGroup-"),
		RoleARNs:         byRole("ARN of Role "),
	}
	if diff := cmp.Diff(want, out.CloudIDs); diff != "" {
		t.Errorf("IDs (-want +got):\n%s", diff)
	}
}

func TestCallersProvider(t *testing.T) {
	t.Parallel()
	p := newProject(t, onAWS)
	p.check(p.run(withProvider("eu-central-1")))

	if providers := p.Names("aws"); !slices.Equal(providers, []string{"aws company"}) {
		t.Errorf("the providers are %q", providers)
	}
	for name, r := range p.Resources {
		if strings.HasPrefix(r.TypeToken, "aws:") && !strings.Contains(r.Provider, "::company::") {
			t.Errorf("%s has the provider %q", name, r.Provider)
		}
	}
	if len(p.Lookups) != 1 || !strings.Contains(p.Lookups[0].Provider, "::company::") {
		t.Errorf("the lookups are %v", p.Lookups)
	}
}

func TestKeysOfTheProvider(t *testing.T) {
	t.Parallel()
	p := newProject(t, onAWS)
	p.config = map[string]string{
		"aws:region": "eu-central-1", "aws:profile": "company", "aws:assumeRole": `{"roleArn":"a"}`, "aws:secretKey": "hunter2",
	}
	p.check(p.run(withCluster(Args{})))

	got := p.Resources["aws aws"].Inputs
	text := resource.NewStringProperty
	if got["profile"] != text("company") || got["assumeRole"] != text(`{"roleArn":"a"}`) || !got["secretKey"].IsSecret() {
		t.Errorf("the provider's settings are %v", got)
	}
}

func TestParentAndTransformations(t *testing.T) {
	t.Parallel()
	p := newProject(t, onAWS)
	seen := map[string]bool{}
	note := func(r *pulumi.ResourceTransformationArgs) *pulumi.ResourceTransformationResult {
		seen[r.Type] = true
		return nil
	}
	p.check(p.run(func(ctx *pulumi.Context) error {
		var parent pulumi.ResourceState
		p.check(ctx.RegisterComponentResource("shop:index:Platform", "platform", &parent,
			pulumi.Transformations([]pulumi.ResourceTransformation{note})))
		return withCluster(Args{}, pulumi.Parent(&parent))(ctx)
	}))

	for name, r := range p.Resources {
		inside := strings.Contains(r.RegisterRPC.GetParent(), "shop:index:Platform") && seen[r.TypeToken]
		if !inside && name != "Platform platform" && name != "aws aws" {
			t.Errorf("%s lacks the parent or its transformation", name)
		}
	}
}

func TestDataIsProtected(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		spec    string
		program pulumi.RunFunc
		want    []string
	}{
		"AWS": {onAWS, withCluster(Args{}), []string{
			"BucketV2 artifacts", "Group data-1", "Group main-1", "Group main-2", "Group main-3", "NetworkInterface data-1",
			"NetworkInterface main-1", "NetworkInterface main-2", "NetworkInterface main-3", "Volume disk-data-1", "Vpc network",
		}},
		"one replaced droplet": {onDigitalOcean, withCluster(Args{Replace: "data-1"}), []string{
			"Droplet main-1", "Droplet main-2", "Droplet main-3", "SpacesBucket bucket", "Volume disk-data-1", "Vpc network",
		}},
		"turned off": {onAWS, withCluster(Args{}, pulumi.Protect(false)), nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newProject(t, tc.spec)
			p.check(p.run(tc.program))
			if diff := cmp.Diff(tc.want, p.protected()); diff != "" {
				t.Errorf("protected (-want +got):\n%s", diff)
			}

			for _, name := range p.protected() {
				kind := p.Resources[name].TypeToken
				provider, _, _ := strings.Cut(kind, ":")
				if !slices.Contains(clouds.Driver(provider).Protected, kind) {
					t.Errorf("destroy --unprotect would skip %s, of the type %s", name, kind)
				}
			}
		})
	}
}

func TestDropletsAreKept(t *testing.T) {
	t.Parallel()
	p := newProject(t, onDigitalOcean)
	p.check(p.run(withCluster(Args{Replace: "main-2"})))

	for _, name := range p.Names("Droplet") {
		kept := slices.Contains(p.Resources[name].RegisterRPC.GetIgnoreChanges(), "image")
		if kept == (name == "Droplet main-2") {
			t.Errorf("%s keeps its machine after a new release: %t", name, kept)
		}
	}
}

// TestState checks a stack that has grown from one main node in another zone.
func TestState(t *testing.T) {
	t.Parallel()
	p := newProject(t, onAWS)
	before := newProject(t, strings.Replace(onAWS, "count: 3", "count: 1", 1)+"  devctl:network: {zones: [eu-central-1c]}\n")
	p.check(before.run(withCluster(Args{})))

	saved := map[string]any{}
	for _, r := range before.Resources {
		if r.Custom && !strings.HasPrefix(r.TypeToken, "aws:s3") {
			urn := "urn:pulumi:prod::shop::" + components.TypePrefix + "Cluster$" + r.TypeToken + "::" + r.Name
			saved[urn] = map[string]any{"outputs": r.Inputs.Mappable()}
		}
	}
	p.Answers = map[string]map[string]any{
		"pulumi:pulumi:readStackOutputs":         {"outputs": map[string]any{"caCert": "PEM"}},
		"pulumi:pulumi:readStackResourceOutputs": {"outputs": saved},
	}
	p.check(p.run(withCluster(Args{})))

	disk := p.Resources["Volume "+stacks.EtcdDisk].Inputs
	if disk["availabilityZone"] != resource.NewStringProperty("eu-central-1c") {
		t.Errorf("the disk of etcd is %v", disk)
	}
}

func TestTokenInTheStateIsEnough(t *testing.T) {
	t.Parallel()
	p := newProject(t, onDigitalOcean)
	p.config = nil

	urn := "urn:pulumi:prod::shop::" + components.TypePrefix + "Cluster$devctl:pki:Password::digitalocean-token"
	p.Answers = map[string]map[string]any{
		"pulumi:pulumi:readStackOutputs":         {"outputs": map[string]any{"caCert": "PEM"}},
		"pulumi:pulumi:readStackResourceOutputs": {"outputs": map[string]any{urn: map[string]any{}}},
	}
	p.check(p.run(withCluster(Args{})))
}

const clusterURN = "urn:pulumi:prod::shop::" + components.ClusterType + "::shop"

func TestOwnExportsAreNotRead(t *testing.T) {
	t.Parallel()
	own := map[string]any{"outputs": map[string]any{"build": "0.1.0"}}
	for name, resources := range map[string]map[string]any{
		"before the cluster": {"urn:pulumi:prod::shop::aws:rds/instance:Instance::orders": map[string]any{}},
		"next to it":         {clusterURN: map[string]any{"outputs": map[string]any{"caCert": "PEM"}}},
	} {
		p := newProject(t, onAWS)
		p.Answers = map[string]map[string]any{
			"pulumi:pulumi:readStackOutputs":         own,
			"pulumi:pulumi:readStackResourceOutputs": {"outputs": resources},
		}
		if err := p.run(withCluster(Args{})); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestOldReleaseIsRefused(t *testing.T) {
	t.Parallel()
	p := newProject(t, onAWS)
	p.Answers = map[string]map[string]any{
		"pulumi:pulumi:readStackOutputs":         {"outputs": map[string]any{"build": "0.6.0 (build 1, go1.26)"}},
		"pulumi:pulumi:readStackResourceOutputs": {"outputs": map[string]any{clusterURN: map[string]any{}}},
	}

	err := p.run(withCluster(Args{}))
	if err == nil || !strings.Contains(err.Error(), "runs devctl 0.6.0\nnext: install devctl") || len(p.Resources) > 0 {
		t.Errorf("the error is %v, after %d resources", err, len(p.Resources))
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	cloud := func() components.Cloud { return devctlaws.New(devctlaws.Options{Region: "eu-central-1"}) }
	loaded := newProject(t, onAWS).spec()
	withMetrics := newProject(t, strings.Replace(onAWS, "services: [compose.yaml]", "monitoring: {}", 1)).spec()
	withSpec := func(spec *stacks.Spec) pulumi.RunFunc {
		return func(ctx *pulumi.Context) error {
			_, err := stacks.NewCluster(ctx, "shop", stacks.ClusterArgs{Spec: spec, Cloud: cloud()})
			return err
		}
	}
	twice := func(ctx *pulumi.Context) error {
		if err := withCluster(Args{})(ctx); err != nil {
			return err
		}
		return withCluster(Args{})(ctx)
	}
	endpointFirst := func(ctx *pulumi.Context) error {
		_, err := components.NewEndpoint(ctx, "endpoint", cloud(), components.EndpointArgs{Stack: "prod"})
		return err
	}

	for want, tc := range map[string]struct {
		spec    string
		program pulumi.RunFunc
		config  map[string]string
	}{
		"already has a cluster":                    {spec: onAWS, program: twice},
		"create the network before the endpoint":   {spec: onAWS, program: endpointFirst},
		"lack the ports and images of its service": {spec: onAWS, program: withSpec(loaded)},
		"lack the images that its spec turns on":   {spec: onAWS, program: withSpec(withMetrics)},
		"the provider is for us-west-2":            {spec: onAWS, program: withProvider("us-west-2")},
		`cannot replace "main-4"`:                  {spec: onAWS, program: withCluster(Args{Replace: "main-4"})},
		"use `devctl -s prod up`":                  {spec: "config: {devctl:provider: local}", program: withCluster(Args{})},
		"has the example's range": {
			spec: strings.Replace(onAWS, "198.51.100.9/32", "192.0.2.0/24", 1), program: withCluster(Args{}),
		},
		"pulumi config set -s prod --secret " + tokenKey: {spec: onDigitalOcean, program: withCluster(Args{})},
		"--secret devctl-secrets:" + facts.FleetToken: {
			spec:    strings.Replace(onDigitalOcean, "region: fra1", "region: fra1, manageDroplets: true", 1),
			program: withCluster(Args{}),
			config:  map[string]string{tokenKey: "dop_v1_0123456789abcdef"},
		},
		"aws:region is us-west-2": {
			spec: onAWS, program: withCluster(Args{}), config: map[string]string{"aws:region": "us-west-2"},
		},
	} {
		p := newProject(t, tc.spec)
		p.config = tc.config
		if err := p.run(tc.program); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q in it", err, want)
		}
	}
}
