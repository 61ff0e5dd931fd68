// Package awsdriver is what commands do on AWS. It uses the same credentials as the AWS CLI.
package awsdriver

import (
	"context"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
	"devctl/internal/image/bundle"
	"devctl/stacks"
)

var about = facts.Of(facts.AWS)

// Driver is the driver for AWS.
var Driver = driver.Driver{
	Buckets: func(ctx context.Context, region string, _ driver.Keys) (bundle.Client, error) {
		return newClient(ctx, region)
	},
	Account: func(ctx context.Context, spec *stacks.Spec, _ string, _ driver.Keys) (driver.Account, error) {
		client, err := newClient(ctx, spec.AWS.Region)
		return Account{client}, err
	},
	Protected: []string{
		"aws:autoscaling/group:Group", "aws:ebs/volume:Volume", "aws:ec2/networkInterface:NetworkInterface", "aws:ec2/vpc:Vpc",
		"aws:s3/bucketV2:BucketV2",
	},
	WithData:         []string{"aws:autoscaling/group:Group", "aws:ebs/volume:Volume"},
	Types:            types,
	Remedies:         remedies,
	CheckCredentials: checkCredentials,
	CheckAccount:     checkAccount,
	UsualRegion:      usualRegion,
	Environment:      environment,
	Schemes:          []string{"s3", "awskms"},
	Cipher:           newKMSKey,
	Usage:            usage,
	Prices:           listPrices,
	Policy:           policy,
	Migrate:          splitRule,
	Remnants:         remnants,
	Complete:         complete,
	KeepSavedTags:    keepSavedTags,
	Places:           places,
	Slots:            openSlots,
	Snapshots:        driver.Folder(openFolder).Snapshots,
	Backups:          driver.Folder(openFolder).Backups,
	Folder:           openFolder,
}

// complete implements driver.Driver.Complete.
func complete(spec *stacks.Spec, saved []driver.Resource) {
	spec.KeepDataAddresses = driver.Has(saved, ec2Types["elastic-ip"], stacks.NodeName(api.RoleData, 0))
}

func places(saved []driver.Resource) (ranges, addresses map[string]string) {
	ranges, addresses = map[string]string{}, map[string]string{}
	for _, r := range saved {
		switch r.Type {
		case ec2Types["subnet"]:
			ranges[r.Name], _ = r.Properties["cidrBlock"].(string)
		case ec2Types["network-interface"]:
			if own, _ := r.Properties["privateIps"].([]any); len(own) == 1 {
				addresses[r.Name], _ = own[0].(string)
			}
		}
	}
	return ranges, addresses
}

const deleteUnsaved = "if an interrupted update has left this resource behind, delete it in AWS's console: "

var remedies = map[string]string{
	aws.PolicyDenial: aws.PolicyRemedy,
	"VolumeInUse":    driver.DetachDisk,
	"AddressLimitExceeded": "raise \"EC2-VPC Elastic IPs\" in AWS's Service Quotas: the endpoint and each main node need one, " +
		"and with devctl:egress to the internet each data node with a disk",
	"vCPU limit": "raise \"Running On-Demand Standard instances\" in AWS's Service Quotas",
	"not eligible for Free Tier": "upgrade the account to AWS's paid plan, " +
		"or set each machineType to one that the Free plan allows, such as t3.small",
	"RulesPerSecurityGroupLimitExceeded": "new rules come before old ones go: remove ranges or ports in an earlier update, " +
		"or raise the rules per security group in AWS's Service Quotas",
	// devctl does not continue with these if you created them, or if it cannot delete them.
	"InvalidPermission.Duplicate": deleteUnsaved + "under VPC, Security groups, the rule that the error names",
	"RouteAlreadyExists":          deleteUnsaved + "under VPC, Route tables, the route to 0.0.0.0/0 in the stack's new table",
	"Resource.AlreadyAssociated":  deleteUnsaved + "under VPC, Route tables, the association of this subnet",
	"InvalidSubnet.Conflict":      deleteUnsaved + "under VPC, Subnets, the one with this range in the stack's new VPC",
	"InvalidGroup.Duplicate":      deleteUnsaved + "under VPC, Security groups, the one with this name in the VPC that the error names",
	"InvalidIPAddress.InUse":      deleteUnsaved + "under EC2, Network interfaces, the one with this node's name and the status Available",
	"but it already exists":       "if nothing uses this DNS name, delete its record in Route 53; otherwise, choose another devctl:domain",
	"BucketAlready":               driver.FreeBucket,
}
