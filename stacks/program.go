package stacks

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/ignition"
	"devctl/internal/api/servicekey"
	"devctl/internal/base/version"
)

// Program returns the Pulumi program that devctl runs, for all stacks on all clouds. The same spec always registers the
// same resources with the same inputs. None is protected, because devctl checks what an update would lose.
//
// etcdImage is the reference of etcd's image on main nodes. If made is not nil, it is called with the outputs as soon
// as an update knows them. A preview of a new stack never calls it.
func Program(s *Spec, cloud components.Cloud, etcdImage string, made func(*Outputs)) pulumi.RunFunc {
	return func(ctx *pulumi.Context) error {
		args := ClusterArgs{Spec: s, Cloud: cloud, EtcdImage: etcdImage}
		c := &Cluster{}
		if err := c.register(ctx, ClusterName, args, pulumi.Protect(false)); err != nil {
			return err
		}

		ctx.Export(version.StateOutput, pulumi.Int(version.StateFormat))
		if made != nil {
			whenKnown(c.Outputs, made)
		}
		return nil
	}
}

// ClusterName is the name of the Cluster in devctl's own program.
const ClusterName = "cluster"

// ClusterArgs describe a cluster. All fields but Provisioned are required.
type ClusterArgs struct {
	Spec      *Spec
	Cloud     components.Cloud
	EtcdImage string // reference of etcd's image on main nodes
	// Provisioned becomes Outputs.Provisioned.
	Provisioned string
}

// Cluster is a component resource with everything that a spec describes: secrets, network, artifacts, endpoint and
// machines.
type Cluster struct {
	pulumi.ResourceState

	Network  *components.NetworkComponent
	Endpoint *components.EndpointComponent
	Groups   map[api.Role]*components.NodeGroupComponent // without roles that have no nodes
	Outputs  pulumi.Map                                  // they are exported; DecodeOutputs reads their values

	inOwnProgram bool
}

// SavedOutputs returns the outputs of the component itself. devctl prefers them to the stack's, which the exports of a
// team's own program can replace.
func (c *Cluster) SavedOutputs() pulumi.Map {
	if c.inOwnProgram {
		return c.Outputs
	}
	return nil
}

// NewCluster creates a cluster on a Cloud that you have configured, and exports its outputs. Most programs call
// cluster.New instead, which also reads the Compose files and the state.
//
// A Pulumi stack can contain only one cluster, because the names of its resources are fixed.
func NewCluster(ctx *pulumi.Context, name string, args ClusterArgs, opts ...pulumi.ResourceOption) (*Cluster, error) {
	if args.Spec == nil || args.Cloud == nil {
		return nil, fmt.Errorf("create cluster %q: ClusterArgs needs a Spec and a Cloud", name)
	}
	if lacking := args.Spec.lacking(); lacking != "" {
		return nil, fmt.Errorf("create cluster %q: it would lack %s: call New of package devctl/cluster instead",
			name, lacking)
	}
	if _, exported := ctx.GetCurrentExportMap()[outputCACert]; exported {
		return nil, fmt.Errorf("create cluster %q: the stack already has a cluster, or another output named %s: "+
			"give each cluster its own Pulumi stack", name, outputCACert)
	}

	c := &Cluster{inOwnProgram: true}
	if err := c.register(ctx, name, args, opts...); err != nil {
		return nil, err
	}
	return c, nil
}

// lacking returns what a cluster needs, and a spec that was only loaded does not know. It is empty if there is nothing.
func (s *Spec) lacking() string {
	switch {
	case s.composed, !s.Facts().Rented:
	case len(s.Services) > 0, len(s.Apps) > 0:
		return "the ports and images of its services"
	case s.needsOwnImages():
		return "the images that its spec turns on"
	}
	return ""
}

// register registers the cluster, and exports the outputs whose names the program has not taken.
func (c *Cluster) register(ctx *pulumi.Context, name string, args ClusterArgs, opts ...pulumi.ResourceOption) error {
	c.Groups = map[api.Role]*components.NodeGroupComponent{}
	b := &builder{ClusterArgs: args, cluster: c, secrets: pulumi.StringMap{}, configs: pulumi.StringMap{}}
	if err := components.RegisterComponent(ctx, "Cluster", name, c, b.register, opts...); err != nil {
		return err
	}

	taken := ctx.GetCurrentExportMap()
	for name, value := range c.Outputs {
		if taken[name] == nil {
			ctx.Export(name, value)
		}
	}
	return nil
}

// builder registers the parts of a cluster, and keeps what later parts and the outputs need.
type builder struct {
	ClusterArgs
	cluster *Cluster

	authority  *components.Authority
	passwords  []pulumi.Resource
	serviceKey pulumi.StringOutput
	secrets    pulumi.StringMap // see Outputs.Secrets
	artifacts  components.Artifacts
	configs    pulumi.StringMap // see Outputs.Configs
}

func (b *builder) register(ctx *pulumi.Context) error {
	s := b.Spec
	if err := b.addSecrets(ctx); err != nil {
		return fmt.Errorf("secrets of stack %q: %w", s.Stack, err)
	}
	if err := b.addNetwork(ctx); err != nil {
		return fmt.Errorf("network of stack %q: %w", s.Stack, err)
	}
	if err := b.addArtifacts(ctx); err != nil {
		return fmt.Errorf("artifacts of stack %q: %w", s.Stack, err)
	}
	if err := b.addEndpoint(ctx); err != nil {
		return fmt.Errorf("endpoint of stack %q: %w", s.Stack, err)
	}

	for _, role := range s.rolesWithNodes() {
		if err := b.addGroup(ctx, role); err != nil {
			return fmt.Errorf("%s nodes of stack %q: %w", role, s.Stack, err)
		}
	}
	if delegator := b.delegator(); delegator != nil {
		templates, err := delegator.Delegate(ctx, s.Stack)
		if err != nil {
			return fmt.Errorf("machine templates of stack %q: %w", s.Stack, err)
		}
		b.secrets[facts.FleetSecret] = templates
	}

	b.cluster.Outputs = b.outputs()
	return b.cluster.addRecords(ctx, s, b.Cloud)
}

func (s *Spec) rolesWithNodes() []api.Role {
	return slices.DeleteFunc(slices.Clone(api.Roles()), func(role api.Role) bool {
		return role == api.RoleData && s.Nodes.Data.Count == 0 || role == api.RoleWorker && s.MainsWork()
	})
}

// addSecrets registers the certificate authority and the passwords.
func (b *builder) addSecrets(ctx *pulumi.Context) (err error) {
	s := b.Spec
	b.authority, err = components.NewAuthority(ctx, s.Stack, s.Authority.Advance)
	if err != nil {
		return err
	}

	for _, secret := range s.Secrets() {
		if !secret.InDeployment() {
			continue
		}
		given := cmp.Or(imported(ctx, secret.Key), s.recovered(secret.Key))
		password, err := components.NewPassword(ctx, secret.Key, given)
		if err != nil {
			return err
		}
		b.secrets[secret.Key] = password.Result
		b.passwords = append(b.passwords, password)
	}

	key, err := s.newServiceKey(ctx)
	if err != nil {
		return err
	}
	b.serviceKey = key.Result
	b.passwords = append(b.passwords, key)
	return nil
}

func (b *builder) addNetwork(ctx *pulumi.Context) (err error) {
	id := b.authority.CACert.ApplyT(components.StackID).(pulumi.StringOutput)
	b.cluster.Network, err = components.NewNetwork(ctx, "network", b.Cloud, b.Spec.networkArgs(id))
	return err
}

func (b *builder) addArtifacts(ctx *pulumi.Context) (err error) {
	args := components.ArtifactsArgs{Stack: b.Spec.Stack, Services: len(b.Spec.Services) > 0}
	b.artifacts, err = b.Cloud.Artifacts(ctx, args)
	if err != nil {
		return err
	}

	if b.artifacts.ImageKey != nil {
		b.secrets[api.SecretImageBucket] = b.artifacts.ImageKey
	}
	if b.artifacts.BackupKey != nil {
		b.secrets[api.SecretBackupBucket] = b.artifacts.BackupKey
	}
	return nil
}

func (b *builder) addEndpoint(ctx *pulumi.Context) (err error) {
	args := components.EndpointArgs{Stack: b.Spec.Stack, Domain: b.Spec.Domain, Address: b.Spec.EndpointAddress()}
	b.cluster.Endpoint, err = components.NewEndpoint(ctx, "endpoint", b.Cloud, args)
	return err
}

// delegator returns the cloud if the controllers replace lost machines, and otherwise nil.
func (b *builder) delegator() components.Delegator {
	if delegator, can := b.Cloud.(components.Delegator); can && b.Spec.ManagesMachines() {
		return delegator
	}
	return nil
}

// addGroup registers the machines of one role. The groups do not depend on each other. Workers and data nodes boot
// while the main nodes form their quorum, and join when it responds.
func (b *builder) addGroup(ctx *pulumi.Context, role api.Role) error {
	s := b.Spec
	config, err := ignition.Role(s.RoleConfig(role, b.EtcdImage, b.Cloud.Boot()))
	if err != nil {
		return err
	}
	b.configs[string(role)] = pulumi.String(config.Hash)

	nodes := s.Group(role)
	args := components.NodeGroupArgs{
		Stack:        s.Stack,
		Role:         role,
		Nodes:        nodes,
		Spares:       s.Slots(role)[len(nodes):],
		StartsSpares: role == api.RoleMain && len(s.Spares()) > 0,
		Delegated:    b.delegator() != nil,
		MachineType:  s.machineType(role),
		EtcdDisk:     role == api.RoleMain && s.HasEtcdDisk(),
		Network:      b.cluster.Network.Network,
		Artifacts:    b.artifacts,
		Endpoint:     b.cluster.Endpoint.Endpoint,
		Config:       string(config.Ignition),
		Secrets:      b.keyFiles(role),
		DependsOn:    b.passwords, // if destroy fails halfway, machines may still use them
	}
	if role == api.RoleWorker && s.Facts().ElasticWorkers {
		args.Elastic = &components.Elastic{Min: s.Nodes.Worker.Min, Max: s.Nodes.Worker.Max}
	}
	if role == api.RoleData {
		args.DiskGiB = int(s.Nodes.Data.Disk / GiB)
	}

	// A run that targets the local resource NodeGroup::main must not match its component.
	b.cluster.Groups[role], err = components.NewNodeGroup(ctx, string(role)+"-nodes", b.Cloud, args)
	return err
}

// keyFiles returns the Ignition config with the certificates and keys of a role, as a secret.
func (b *builder) keyFiles(role api.Role) pulumi.StringOutput {
	cert, key := b.authority.Bootstrap(role)
	caKey := pulumi.String("").ToStringOutput()
	if role == api.RoleMain {
		caKey = b.authority.CAKey
	}

	config := pulumi.All(b.authority.CACert, cert, key, caKey).ApplyT(func(pems []any) (string, error) {
		rendered, err := ignition.Secrets(role, ignition.SecretFiles{
			CACert:        pems[0].(string),
			BootstrapCert: pems[1].(string),
			BootstrapKey:  pems[2].(string),
			CAKey:         pems[3].(string),
		})
		if err != nil {
			return "", fmt.Errorf("render the key files of the %s nodes: %w", role, err)
		}
		return string(rendered.Ignition), nil
	})
	return pulumi.ToSecret(config).(pulumi.StringOutput)
}

func (s *Spec) machineType(role api.Role) string {
	return map[api.Role]string{
		api.RoleMain: s.Nodes.Main.MachineType, api.RoleWorker: s.Nodes.Worker.MachineType, api.RoleData: s.Nodes.Data.MachineType,
	}[role]
}

// machine returns what defines the machines of a role in addition to their config, one item per line. It is empty for
// local stacks, because their machines have this information in a label.
func (s *Spec) machine(role api.Role) string {
	switch s.Provider {
	case ProviderAWS:
		disk := s.AWS.Volumes.Root
		if role == api.RoleData {
			disk = s.AWS.Volumes.Data
		}
		text := fmt.Sprintf("type %s\nimage Fedora CoreOS %s\ndisk %d GiB\n", s.machineType(role), s.AWS.CoreOS.Release, disk/GiB)
		if len(s.AWS.Tags) > 0 {
			text += "tags " + s.AWS.Tags.String() + "\n"
		}
		return text
	case ProviderDigitalOcean:
		return fmt.Sprintf("type %s\nimage %s\n", s.machineType(role), cmp.Or(s.DigitalOcean.CoreOS.URL, s.DigitalOcean.CoreOS.ImageID))
	}
	return ""
}

// RoleConfig returns the input for the Ignition config of a role. boot contains the settings of a cloud.
func (s *Spec) RoleConfig(role api.Role, etcdImage string, boot components.Boot) ignition.RoleConfig {
	machine := s.machine(role)
	if s.Authority.Trusted != "" {
		machine += "authority " + s.Authority.Trusted + "\n"
	}
	return ignition.RoleConfig{
		Stack: s.Stack, Role: role, Platform: boot.Platform, Mains: s.Mains(), EtcdImage: etcdImage, SSHKeys: s.SSHKeys,
		Images: boot.Images, Downloads: boot.Downloads, Registry: boot.Registry, Machine: machine,
		Works: role == api.RoleMain && s.MainsWork(), Snippets: s.snippetsOf(role), Copies: boot.Copies,
	}
}

// newServiceKey registers the key of the services' generated secrets. Databases keep these, so only a rotation changes it.
func (s *Spec) newServiceKey(ctx *pulumi.Context) (*components.Password, error) {
	const name = "service-secrets"
	if s.RotatedServiceKey != "" {
		return components.NewPassword(ctx, name, pulumi.String(s.RotatedServiceKey))
	}

	given := s.recovered(api.SecretServiceKey)
	if !servicekey.Contains(s.Recovered[api.SecretServiceKey], s.ServiceKey) {
		given = pulumi.String(s.ServiceKey)
	}
	return components.NewPassword(ctx, name, given, pulumi.IgnoreChanges([]string{"value"}))
}

// recovered returns a secret of the lost stack, or nil.
func (s *Spec) recovered(name string) pulumi.StringInput {
	if s.Recovered[name] == "" {
		return nil
	}
	return pulumi.String(s.Recovered[name])
}
