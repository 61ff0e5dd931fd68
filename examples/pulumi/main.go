// Command shop is a Pulumi program that uses devctl as a library. See docs/guides/pulumi.md.
package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
	devctlaws "devctl/components/aws"
	"devctl/images"
	"devctl/stacks"
)

// bin contains the programs that machines run. `make build` creates it.
const bin = "../../bin"

func main() { pulumi.Run(run) }

func run(ctx *pulumi.Context) error {
	project, err := stacks.FindProject(".")
	if err != nil {
		return err
	}
	spec, err := project.Load(ctx.Stack())
	if err != nil {
		return err
	}
	if err := spec.FindEtcdDisk(ctx); err != nil {
		return err
	}
	set, err := images.Load(os.DirFS(bin), spec.Packages)
	if err != nil {
		return err
	}
	cloud := devctlaws.New(devctlaws.Options{
		Region: spec.AWS.Region, CIDR: spec.Network.CIDR, Bucket: spec.AWS.Bucket, Release: spec.AWS.CoreOS.Release,
		HostedZone: spec.AWS.HostedZone, Backups: spec.Backups.Bucket,
		RulesPerGroup: spec.AWS.RulesPerGroup, RootGiB: int(spec.AWS.Volumes.Root / stacks.GiB), DataGiB: int(spec.AWS.Volumes.Data / stacks.GiB),
		Daemon: components.Daemon{Path: filepath.Join(bin, set.Daemon.Name), SHA256: fmt.Sprintf("%x", sha256.Sum256(set.Daemon.Data))},
		Images: set.Refs(), RoleImages: spec.RoleImages(),
	})
	cluster, err := stacks.NewCluster(ctx, "shop", stacks.ClusterArgs{Spec: spec, Cloud: cloud, EtcdImage: set.Etcd()})
	if err != nil {
		return err
	}
	for name, value := range cluster.Outputs {
		ctx.Export(name, value)
	}

	provider, err := aws.NewProvider(ctx, "shop", &aws.ProviderArgs{Region: pulumi.String(spec.AWS.Region)})
	if err != nil {
		return err
	}
	_, err = ec2.NewSecurityGroup(ctx, "database", &ec2.SecurityGroupArgs{
		Name:        pulumi.String("shop-database"),
		Description: pulumi.String("The database of the shop"),
		VpcId:       cluster.Network.ID,
	}, pulumi.Provider(provider))
	return err
}
