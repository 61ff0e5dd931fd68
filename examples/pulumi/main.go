// Command shop is a Pulumi program with a devctl cluster, and a database of its own. See docs/guides/pulumi.md.
package main

import (
	"fmt"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/rds"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/cluster"
	"devctl/components"
)

func main() { pulumi.Run(run) }

func run(ctx *pulumi.Context) error {
	shop, err := cluster.New(ctx, "shop", cluster.Args{})
	if err != nil {
		return err
	}

	orders, err := newDatabase(ctx, "orders", shop.Network)
	if err != nil {
		return err
	}
	ctx.Export("ordersAddress", orders.Address)
	return nil
}

// newDatabase creates PostgreSQL on RDS in the cluster's network. Only the workers can reach it.
func newDatabase(ctx *pulumi.Context, name string, network *components.NetworkComponent) (*rds.Instance, error) {
	firewall, err := ec2.NewSecurityGroup(ctx, name, &ec2.SecurityGroupArgs{VpcId: network.ID})
	if err != nil {
		return nil, fmt.Errorf("create the security group: %w", err)
	}
	_, err = ec2.NewSecurityGroupRule(ctx, name, &ec2.SecurityGroupRuleArgs{
		SecurityGroupId:       firewall.ID(),
		SourceSecurityGroupId: network.SecurityGroupIDs["worker"],
		Type:                  pulumi.String("ingress"),
		Protocol:              pulumi.String("tcp"),
		FromPort:              pulumi.Int(5432),
		ToPort:                pulumi.Int(5432),
	})
	if err != nil {
		return nil, fmt.Errorf("admit the workers: %w", err)
	}

	// The network must be complete, because it reserves the addresses of the nodes.
	subnets, err := rds.NewSubnetGroup(ctx, name, &rds.SubnetGroupArgs{SubnetIds: network.SubnetIDs},
		pulumi.DependsOn([]pulumi.Resource{network}))
	if err != nil {
		return nil, fmt.Errorf("choose the subnets: %w", err)
	}

	database, err := rds.NewInstance(ctx, name, &rds.InstanceArgs{
		Engine:                   pulumi.String("postgres"),
		InstanceClass:            pulumi.String("db.t4g.micro"),
		AllocatedStorage:         pulumi.Int(20),
		StorageEncrypted:         pulumi.Bool(true),
		Username:                 pulumi.String(name),
		ManageMasterUserPassword: pulumi.Bool(true), // in AWS Secrets Manager
		BackupRetentionPeriod:    pulumi.Int(7),
		FinalSnapshotIdentifier:  pulumi.Sprintf("%s-%s-last", name, ctx.Stack()),
		DbSubnetGroupName:        subnets.Name,
		VpcSecurityGroupIds:      pulumi.StringArray{firewall.ID()},
	})
	if err != nil {
		return nil, fmt.Errorf("create the database: %w", err)
	}
	return database, nil
}
