package stacks

import (
	"cmp"
	"fmt"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/ignition"
)

// Program returns the one Pulumi program for all stacks on all clouds. The same spec always registers the same
// resources with the same inputs.
//
// etcdImage is the reference of etcd's image on main nodes. If made is not nil, it is called with the outputs as soon
// as an update knows them. A preview of a new stack never calls it.
func Program(s *Spec, cloud components.Cloud, etcdImage string, made func(*Outputs)) pulumi.RunFunc {
	return func(ctx *pulumi.Context) error {
		c, err := NewCluster(ctx, "cluster", ClusterArgs{Spec: s, Cloud: cloud, EtcdImage: etcdImage})
		if err != nil {
			return err
		}
		export(ctx, c.Outputs, made)
		return nil
	}
}

// ClusterArgs describe a cluster. All fields are required.
type ClusterArgs struct {
	Spec      *Spec
	Cloud     components.Cloud
	EtcdImage string // reference of etcd's image on main nodes
}

// Cluster is a component resource with everything that a spec describes: secrets, network, artifacts, endpoint and machines.
type Cluster struct {
	pulumi.ResourceState

	Network  *components.NetworkComponent
	Endpoint *components.EndpointComponent
	Groups   map[api.Role]*components.NodeGroupComponent // without roles that have no nodes
	Outputs  pulumi.Map                                  // DecodeOutputs reads their values
}

// NewCluster creates a cluster. A Pulumi stack can contain only one, because the names of its resources are fixed.
func NewCluster(ctx *pulumi.Context, name string, args ClusterArgs, opts ...pulumi.ResourceOption) (*Cluster, error) {
	if args.Spec == nil || args.Cloud == nil {
		return nil, fmt.Errorf("cluster %q: ClusterArgs needs a Spec and a Cloud", name)
	}
	c := &Cluster{Groups: map[api.Role]*components.NodeGroupComponent{}}
	return c, components.RegisterComponent(ctx, "Cluster", name, c, func(ctx *pulumi.Context) error {
		return c.register(ctx, args.Spec, args.Cloud, args.EtcdImage)
	}, opts...)
}

func (c *Cluster) register(ctx *pulumi.Context, s *Spec, cloud components.Cloud, etcdImage string) error {
	authority, err := components.NewAuthority(ctx, s.Stack, s.Authority.Advance)
	if err != nil {
		return err
	}
	secrets := pulumi.StringMap{}
	var passwords []pulumi.Resource
	for _, secret := range s.Secrets() {
		if !secret.InDeployment() {
			continue
		}
		password, err := components.NewPassword(ctx, secret.Key, cmp.Or(imported(ctx, secret.Key), s.recovered(secret.Key)))
		if err != nil {
			return err
		}
		secrets[secret.Key] = password.Result
		passwords = append(passwords, password)
	}
	// The generated secrets of services depend on it, and databases keep them. So it never changes. Older versions of devctl
	// gave it a value, which stays.
	serviceKey, err := components.NewPassword(ctx, "service-secrets", s.givenServiceKey(), pulumi.IgnoreChanges([]string{"value"}))
	if err != nil {
		return err
	}
	id := authority.CACert.ApplyT(components.StackID).(pulumi.StringOutput)
	c.Network, err = components.NewNetwork(ctx, "network", cloud, s.networkArgs(id))
	if err != nil {
		return fmt.Errorf("network of stack %q: %w", s.Stack, err)
	}
	artifacts, err := cloud.Artifacts(ctx, components.ArtifactsArgs{Stack: s.Stack, Services: len(s.Services) > 0})
	if err != nil {
		return fmt.Errorf("artifacts of stack %q: %w", s.Stack, err)
	}
	if artifacts.ImageKey != nil {
		secrets[api.SecretImageBucket] = artifacts.ImageKey
	}
	if artifacts.BackupKey != nil {
		secrets[api.SecretBackupBucket] = artifacts.BackupKey
	}
	c.Endpoint, err = components.NewEndpoint(ctx, "endpoint", cloud, components.EndpointArgs{Stack: s.Stack, Domain: s.Domain, Address: s.EndpointAddress()})
	if err != nil {
		return fmt.Errorf("endpoint of stack %q: %w", s.Stack, err)
	}
	// If destroy fails halfway, it must not have deleted passwords that machines still use.
	group := components.NodeGroupArgs{
		Stack: s.Stack, Network: c.Network.Network, Artifacts: artifacts, Endpoint: c.Endpoint.Endpoint, DependsOn: append(passwords, serviceKey),
	}
	delegator, canDelegate := cloud.(components.Delegator)
	group.Delegated = canDelegate && s.ManagesMachines()
	configs := pulumi.StringMap{}
	for _, role := range api.Roles() {
		if role == api.RoleData && s.Nodes.Data.Count == 0 || role == api.RoleWorker && s.MainsWork() {
			continue
		}
		config, err := ignition.Role(s.RoleConfig(role, etcdImage, cloud.Boot()))
		if err == nil {
			c.Groups[role], err = nodeGroup(ctx, s, cloud, authority, role, config, group)
		}
		if err != nil {
			return fmt.Errorf("%s nodes of stack %q: %w", role, s.Stack, err)
		}
		configs[string(role)] = pulumi.String(config.Hash)
	}
	if group.Delegated {
		if secrets[facts.FleetSecret], err = delegator.Delegate(ctx, s.Stack); err != nil {
			return fmt.Errorf("machine templates of stack %q: %w", s.Stack, err)
		}
	}
	c.Outputs = c.outputs(s, exported{authority, secrets, serviceKey.Result, artifacts, configs})
	return c.addRecords(ctx, s, cloud)
}

// nodeGroup registers the machines of one role, with the arguments that all groups share. The groups do not depend on
// each other. Workers and data nodes boot while the main nodes form their quorum, and join when it responds.
func nodeGroup(ctx *pulumi.Context, s *Spec, cloud components.Cloud, authority *components.Authority,
	role api.Role, config ignition.Rendered, args components.NodeGroupArgs) (*components.NodeGroupComponent, error) {
	cert, key := authority.Bootstrap(role)
	caKey := pulumi.String("").ToStringOutput()
	if role == api.RoleMain {
		caKey = authority.CAKey
	}
	secrets := pulumi.All(authority.CACert, cert, key, caKey).ApplyT(func(pems []any) (string, error) {
		rendered, err := ignition.Secrets(role, ignition.SecretFiles{
			CACert:        pems[0].(string),
			BootstrapCert: pems[1].(string),
			BootstrapKey:  pems[2].(string),
			CAKey:         pems[3].(string),
		})
		return string(rendered.Ignition), err
	}).(pulumi.StringOutput)

	args.Role, args.Nodes, args.MachineType = role, s.Group(role), s.machineType(role)
	args.Spares, args.StartsSpares = s.Slots(role)[len(args.Nodes):], role == api.RoleMain && len(s.Spares()) > 0
	if role == api.RoleWorker && s.Facts().ElasticWorkers {
		args.Elastic = &components.Elastic{Min: s.Nodes.Worker.Min, Max: s.Nodes.Worker.Max}
	}
	if role == api.RoleData {
		args.DiskGiB = int(s.Nodes.Data.Disk / GiB)
	}
	args.EtcdDisk = role == api.RoleMain && s.HasEtcdDisk()
	args.Config = string(config.Ignition)
	args.Secrets = pulumi.ToSecret(secrets).(pulumi.StringOutput)
	// A run that targets the local resource NodeGroup::main must not match its component.
	return components.NewNodeGroup(ctx, string(role)+"-nodes", cloud, args)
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
		return fmt.Sprintf("type %s\nimage Fedora CoreOS %s\ndisk %d GiB\n", s.machineType(role), s.AWS.CoreOS.Release, disk/GiB)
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
		Works: role == api.RoleMain && s.MainsWork(),
	}
}

// givenServiceKey returns the key that a new stack must have, or nil.
func (s *Spec) givenServiceKey() pulumi.StringInput {
	if s.ServiceKey != "" {
		return pulumi.String(s.ServiceKey)
	}
	return s.recovered(api.SecretServiceKey)
}

// recovered returns a secret of the lost stack, or nil.
func (s *Spec) recovered(name string) pulumi.StringInput {
	if s.Recovered[name] == "" {
		return nil
	}
	return pulumi.String(s.Recovered[name])
}
