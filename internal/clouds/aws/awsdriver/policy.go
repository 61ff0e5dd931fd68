package awsdriver

import (
	"cmp"
	"encoding/json"
	"path"
	"slices"
	"strings"

	"devctl/api"
	"devctl/stacks"
)

type statement struct {
	Sid       string
	Effect    string
	Principal *principal `json:",omitempty"`
	Action    []string
	Resource  []string  `json:",omitempty"`
	Condition condition `json:",omitempty"`
}

type principal struct{ Federated string }

// condition has the allowed values by operator and key.
type condition map[string]map[string][]string

func document(statements ...statement) string {
	text, _ := json.MarshalIndent(struct { // it only contains text
		Version   string
		Statement []statement
	}{"2012-10-17", statements}, "", "  ")
	return string(text)
}

// grant is a statement for one service. A preview needs the actions in read, and all other commands also those in write.
type grant struct {
	sid, service string
	read, write  string // separated by spaces
	on           []string
	when         condition
}

// policy implements driver.Driver.Policy.
func policy(project string, spec *stacks.Spec, changes bool) string {
	var all []statement
	for _, g := range slices.Concat(machineGrants(spec), zoneGrants(spec), dataGrants(spec), stateGrants(project, spec)) {
		actions := strings.Fields(g.read)
		if changes {
			actions = append(actions, strings.Fields(g.write)...)
		}
		for i := range actions {
			actions[i] = g.service + ":" + actions[i]
		}
		if len(actions) > 0 {
			all = append(all, statement{Sid: g.sid, Effect: "Allow", Action: actions, Resource: g.on, Condition: g.when})
		}
	}
	return document(all...)
}

var everything = []string{"*"}

// ec2Changes include RunInstances, which AWS checks when a group gets a launch template.
const ec2Changes = `CreateTags DeleteTags RunInstances
	AllocateAddress AssociateAddress DisassociateAddress ReleaseAddress
	CreateVpc ModifyVpcAttribute DeleteVpc CreateVpcEndpoint ModifyVpcEndpoint DeleteVpcEndpoints
	CreateSubnet DeleteSubnet CreateSubnetCidrReservation DeleteSubnetCidrReservation
	CreateInternetGateway AttachInternetGateway DetachInternetGateway DeleteInternetGateway
	CreateRoute ReplaceRoute DeleteRoute CreateRouteTable AssociateRouteTable DisassociateRouteTable DeleteRouteTable
	CreateSecurityGroup AuthorizeSecurityGroup* RevokeSecurityGroup* UpdateSecurityGroupRuleDescriptions* DeleteSecurityGroup
	CreateNetworkInterface ModifyNetworkInterfaceAttribute DetachNetworkInterface DeleteNetworkInterface
	CreateLaunchTemplate CreateLaunchTemplateVersion ModifyLaunchTemplate DeleteLaunchTemplate
	CreateVolume ModifyVolume DeleteVolume`

// roleChanges never allow the removal of a permissions boundary.
func roleChanges(spec *stacks.Spec) string {
	const always = `CreateRole TagRole UntagRole PassRole DeleteRole PutRolePolicy DeleteRolePolicy DetachRolePolicy
		CreateInstanceProfile TagInstanceProfile UntagInstanceProfile DeleteInstanceProfile
		AddRoleToInstanceProfile RemoveRoleFromInstanceProfile`
	if spec.AWS.PermissionsBoundary == "" {
		return always
	}
	return always + " PutRolePermissionsBoundary"
}

func machineGrants(spec *stacks.Spec) []grant {
	var groups, roles []string
	for _, role := range api.Roles() {
		name := api.ResourceName(spec.Stack, string(role))
		groups = append(groups, "arn:aws:autoscaling:"+spec.AWS.Region+":*:autoScalingGroup:*:autoScalingGroupName/"+name+"*")
		roles = append(roles, "arn:aws:iam::*:role/"+name, "arn:aws:iam::*:instance-profile/"+name)
	}
	return []grant{{
		sid: "Network", service: "ec2", on: everything,
		read: "Describe* GetInstanceUefiData GetSubnetCidrReservations", write: ec2Changes,
		when: condition{"StringEquals": {"aws:RequestedRegion": {spec.AWS.Region}}},
	}, {
		sid: "FindGroups", service: "autoscaling", on: everything, read: "Describe*",
	}, {
		sid: "Groups", service: "autoscaling", on: groups,
		write: `CreateAutoScalingGroup UpdateAutoScalingGroup DeleteAutoScalingGroup CreateOrUpdateTags DeleteTags
			SetDesiredCapacity SetInstanceProtection SuspendProcesses ResumeProcesses TerminateInstanceInAutoScalingGroup`,
	}, {
		sid: "FirstGroup", service: "iam", on: everything, write: "CreateServiceLinkedRole",
		when: condition{"StringEquals": {"iam:AWSServiceName": {"autoscaling.amazonaws.com"}}},
	}, {
		sid: "Roles", service: "iam", on: roles, read: "Get* List*", write: roleChanges(spec),
	}, {
		sid: "VPCEndpoint", service: "route53", on: everything, write: "AssociateVPCWithHostedZone",
	}, {
		sid: "Prices", service: "pricing", on: everything, read: "GetProducts",
	}, {
		sid: "Quotas", service: "servicequotas", on: everything, read: "GetServiceQuota",
	}}
}

func zoneGrants(spec *stacks.Spec) []grant {
	if spec.AWS.HostedZone == "" {
		return nil
	}
	return []grant{{
		sid: "Records", service: "route53",
		read: "GetHostedZone ListResourceRecordSets", write: "ChangeResourceRecordSets GetChange",
		on: []string{"arn:aws:route53:::hostedzone/" + spec.AWS.HostedZone, "arn:aws:route53:::change/*"},
	}}
}

// inBucket returns the ARNs of a bucket, and of the objects with these patterns.
func inBucket(bucket string, patterns ...string) []string {
	all := []string{"arn:aws:s3:::" + bucket}
	for _, pattern := range patterns {
		all = append(all, all[0]+"/"+pattern)
	}
	return all
}

func dataGrants(spec *stacks.Spec) []grant {
	all := []grant{{
		sid: "OwnBucket", service: "s3", on: inBucket(spec.AWS.Bucket, "*"),
		read: "Get* List*", write: "CreateBucket TagResource Put* Delete* AbortMultipartUpload",
	}, {
		sid: "FindBucket", service: "s3", on: everything, read: "ListAllMyBuckets",
	}}
	if len(spec.AWS.Tags) > 0 {
		all = append(all, grant{
			sid: "BackupTags", service: "s3", on: inBucket(spec.Backups.Bucket),
			read: "GetBucketTagging", write: "PutBucketTagging",
		})
	}

	return append(all, grant{
		sid: "BackupBucket", service: "s3", on: inBucket(spec.Backups.Bucket),
		read:  "GetLifecycleConfiguration",
		write: "CreateBucket PutLifecycleConfiguration GetBucketPolicy PutBucketPolicy PutBucketPublicAccessBlock",
	}, grant{
		sid: "Backups", service: "s3", on: inBucket(spec.Backups.Bucket, spec.Stack+"/*"),
		write: "GetObject",
	}, grant{
		sid: "BackupOwner", service: "s3", on: inBucket(spec.Backups.Bucket, spec.Stack+"/project"),
		read: "ListBucket GetObject", write: "PutObject",
	})
}

func stateGrants(project string, spec *stacks.Spec) (all []grant) {
	if address, inS3 := strings.CutPrefix(spec.State.Backend, "s3://"); inS3 {
		address, _, _ = strings.Cut(address, "?")
		bucket, folder, _ := strings.Cut(address, "/")
		top := path.Join(folder, ".pulumi")
		all = append(all, grant{
			sid: "State", service: "s3", on: inBucket(bucket, top+"/meta.yaml", top+"/*/"+project+"/*"),
			read: "ListBucket GetObject", write: "PutObject DeleteObject",
		})
	}
	key, found := keyOf(spec)
	if !found {
		return all
	}
	keys := "arn:aws:kms:" + cmp.Or(key.region, "*") + ":*:key/"
	g := grant{sid: "Secrets", service: "kms", read: "Decrypt", write: "Encrypt", on: []string{keys + key.id}}
	if _, alias, isAlias := strings.Cut(key.id, "alias/"); isAlias {
		g.on, g.when = []string{keys + "*"}, condition{"ForAnyValue:StringEquals": {"kms:ResourceAliases": {"alias/" + alias}}}
	} else if strings.HasPrefix(key.id, "arn:") {
		g.on = []string{key.id}
	}
	return append(all, g)
}
