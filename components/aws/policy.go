package aws

import (
	"encoding/json"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/components"
	"devctl/images"
	"devctl/internal/backup"
	"devctl/internal/kinds/postgres/postgreshost"
)

// document is an IAM policy. Maps are encoded in the order of their keys, so the text of a policy never changes by
// itself.
type document struct {
	Version   string      `json:"Version"`
	Statement []statement `json:"Statement"`
}

type statement struct {
	Sid       string                         `json:"Sid"`
	Effect    string                         `json:"Effect"`
	Principal any                            `json:"Principal,omitempty"` // only in policies of resources
	Action    []string                       `json:"Action"`
	Resource  []string                       `json:"Resource,omitempty"`
	Condition map[string]map[string][]string `json:"Condition,omitempty"`
}

func policy(statements ...statement) string {
	text, err := json.Marshal(document{Version: "2012-10-17", Statement: statements})
	if err != nil {
		panic(fmt.Sprintf("encode a policy: %v", err)) // it only contains text
	}
	return string(text)
}

func bucketARN(bucket string) string { return "arn:aws:s3:::" + bucket }

func objectsARN(bucket, prefix string) string { return bucketARN(bucket) + "/" + prefix + "*" }

// assumePolicy allows machines to use a role.
func assumePolicy() string {
	return policy(statement{
		Sid: "Machines", Effect: "Allow", Principal: map[string]string{"Service": "ec2.amazonaws.com"}, Action: []string{"sts:AssumeRole"},
	})
}

// bucketPolicy denies access without TLS. It allows nothing.
func bucketPolicy(bucket string) string {
	return policy(statement{
		Sid: "TLSOnly", Effect: "Deny", Principal: "*", Action: []string{"s3:*"},
		Resource:  []string{bucketARN(bucket), objectsARN(bucket, "")},
		Condition: map[string]map[string][]string{"Bool": {"aws:SecureTransport": {"false"}}},
	}, statement{
		Sid: "NoOldTLS", Effect: "Deny", Principal: "*", Action: []string{"s3:*"},
		Resource:  []string{bucketARN(bucket), objectsARN(bucket, "")},
		Condition: map[string]map[string][]string{"NumericLessThan": {"s3:TlsVersion": {"1.2"}}},
	})
}

// endpointPolicy limits the VPC's endpoint for S3 to this bucket and the one for backups. The policies of the roles
// limit access further. Ignition first asks for the bucket's region, which requires permission to list the bucket.
func endpointPolicy(o Options) string {
	statements := []statement{{
		Sid: "OwnBucket", Effect: "Allow", Principal: "*",
		Action:   []string{"s3:GetObject", "s3:ListBucket", "s3:PutObject"},
		Resource: []string{bucketARN(o.Bucket), objectsARN(o.Bucket, "")},
	}}
	if o.Backups != "" {
		statements = append(statements, statement{
			Sid: "Backups", Effect: "Allow", Principal: "*", Action: []string{"s3:GetObject", "s3:PutObject"}, Resource: []string{objectsARN(o.Backups, "")},
		})
	}
	if listsBackups(o) {
		statements = append(statements, statement{Sid: "FindWAL", Effect: "Allow", Principal: "*", Action: []string{"s3:ListBucket"}, Resource: []string{bucketARN(o.Backups)}})
	}
	return policy(statements...)
}

// listsBackups reports whether main nodes must list a part of the backups. Only the names of PostgreSQL's files say what a restore needs.
func listsBackups(o Options) bool {
	return o.Backups != "" && slices.Contains(o.RoleImages[api.RoleData], postgreshost.Image)
}

// rolePolicy returns the permissions of a role's machines. allocation is the ID of the endpoint's Elastic IP.
func rolePolicy(o Options, stack string, role api.Role, allocation string, more ...statement) string {
	statements := []statement{{
		Sid: "Boot", Effect: "Allow", Action: []string{"s3:GetObject"},
		Resource: []string{
			objectsARN(o.Bucket, components.FolderArtifacts+"/"),
			objectsARN(o.Bucket, folderConfig+"/"+string(role)+"/"),
		},
	}}
	if o.RoleImages == nil {
		o.RoleImages = images.OfRole
	}
	for _, service := range o.RoleImages[role] { // all versions of it
		statements[0].Resource = append(statements[0].Resource, objectsARN(o.Bucket, components.FolderImages+"/"+service+"-"))
	}
	if role == api.RoleWorker { // they run the stack's own services
		statements[0].Resource = append(statements[0].Resource, objectsARN(o.Bucket, api.BucketServices+"/"))
	}
	switch role {
	case api.RoleMain:
		founding := objectsARN(o.Bucket, components.Registry(o.CIDR)+"/"+api.RegistryFounding+"/")
		snapshots := objectsARN(o.Bucket, api.BucketSnapshots+"/")
		statements = append(statements,
			statement{Sid: "Founded", Effect: "Allow", Action: []string{"s3:GetObject"}, Resource: []string{founding}},
			// No object may be overwritten. Otherwise a main node could found a second cluster.
			statement{
				Sid: "FoundOnce", Effect: "Allow", Action: []string{"s3:PutObject"}, Resource: []string{founding},
				Condition: map[string]map[string][]string{"Null": {"s3:if-none-match": {"false"}}},
			},
			statement{Sid: "Snapshot", Effect: "Allow", Action: []string{"s3:PutObject"}, Resource: []string{snapshots}},
			// The controllers pass on the images that operators deploy.
			statement{
				Sid: "RelayImages", Effect: "Allow", Action: []string{"s3:GetObject", "s3:PutObject"},
				Resource: []string{objectsARN(o.Bucket, api.BucketServices+"/")},
			},
			statement{
				Sid: "FindImages", Effect: "Allow", Action: []string{"s3:ListBucket"}, Resource: []string{bucketARN(o.Bucket)},
				Condition: map[string]map[string][]string{"StringLike": {"s3:prefix": {api.BucketServices + "/*"}}},
			},
			// The controllers change the number of workers.
			statement{
				Sid: "ScaleWorkers", Effect: "Allow", Action: []string{"autoscaling:SetDesiredCapacity", "autoscaling:TerminateInstanceInAutoScalingGroup"},
				Resource: []string{"arn:aws:autoscaling:" + o.Region + ":*:autoScalingGroup:*:autoScalingGroupName/" + api.ResourceName(stack, string(api.RoleWorker))},
			},
			// They also report machines that never joined. The tag is necessary, because the names of another stack's groups
			// may start in the same way.
			statement{
				Sid: "ReplaceHung", Effect: "Allow", Action: []string{"autoscaling:SetInstanceHealth"},
				Resource:  []string{"arn:aws:autoscaling:" + o.Region + ":*:autoScalingGroup:*:autoScalingGroupName/" + api.ResourceName(stack, "*")},
				Condition: map[string]map[string][]string{"StringEquals": {"aws:ResourceTag/devctl:stack": {stack}}},
			},
			// AWS has no permission for describing a single group.
			statement{Sid: "SeeGroups", Effect: "Allow", Action: []string{"autoscaling:DescribeAutoScalingGroups"}, Resource: []string{"*"}},
		)
		if o.Backups != "" {
			backups := objectsARN(o.Backups, stack+"/")
			statements = append(statements,
				statement{Sid: "Restore", Effect: "Allow", Action: []string{"s3:GetObject"}, Resource: []string{backups}},
				// No backup may be overwritten.
				statement{
					Sid: "Backup", Effect: "Allow", Action: []string{"s3:PutObject"}, Resource: []string{backups},
					Condition: map[string]map[string][]string{"Null": {"s3:if-none-match": {"false"}}},
				},
			)
		}
		if listsBackups(o) {
			statements = append(statements, statement{
				Sid: "FindWAL", Effect: "Allow", Action: []string{"s3:ListBucket"}, Resource: []string{bucketARN(o.Backups)},
				Condition: map[string]map[string][]string{"StringLike": {"s3:prefix": {stack + "/" + backup.LogDir + "/*"}}},
			})
		}
	case api.RoleWorker:
		statements = append(statements,
			statement{Sid: "TakeEndpoint", Effect: "Allow", Action: []string{"ec2:AssociateAddress"}, Resource: []string{ec2ARN(o, "elastic-ip/"+allocation)}},
			statement{
				Sid: "GiveItToWorkers", Effect: "Allow", Action: []string{"ec2:AssociateAddress"},
				Resource: []string{ec2ARN(o, "instance/*"), ec2ARN(o, "network-interface/*")}, Condition: ofRole(stack, role),
			},
		)
	}
	return policy(append(statements, more...)...)
}

// diskRights returns the additional permissions of data nodes with disks. They cannot detach a disk, so none can take it from a
// machine that runs.
func diskRights(o Options, stack string) []statement {
	return []statement{{
		Sid: "RunServices", Effect: "Allow", Action: []string{"s3:GetObject"},
		Resource: []string{objectsARN(o.Bucket, components.FolderImages+"/"+images.Proxy+"-"), objectsARN(o.Bucket, api.BucketServices+"/")},
	}, attachRights(o, stack, api.RoleData)}
}

// attachRights lets the machines of a role attach its disks.
func attachRights(o Options, stack string, role api.Role) statement {
	return statement{
		Sid: "AttachDisk", Effect: "Allow", Action: []string{"ec2:AttachVolume"},
		Resource: []string{ec2ARN(o, "instance/*"), ec2ARN(o, "volume/*")}, Condition: ofRole(stack, role),
	}
}

// tagSpare marks the groups of spare nodes.
const tagSpare = "devctl:spare"

// spareRights lets main nodes start and stop spare data nodes, but no other data nodes.
func spareRights(o Options, stack string) statement {
	return statement{
		Sid: "ScaleSpares", Effect: "Allow", Action: []string{"autoscaling:SetDesiredCapacity", "autoscaling:TerminateInstanceInAutoScalingGroup"},
		Resource:  []string{"arn:aws:autoscaling:" + o.Region + ":*:autoScalingGroup:*:autoScalingGroupName/" + api.ResourceName(stack, string(api.RoleData), "*")},
		Condition: map[string]map[string][]string{"StringEquals": {"aws:ResourceTag/devctl:stack": {stack}, "aws:ResourceTag/" + tagSpare: {"true"}}},
	}
}

func ec2ARN(o Options, resource string) string { return "arn:aws:ec2:" + o.Region + ":*:" + resource }

// ofRole returns the condition that a resource belongs to a role of the stack.
func ofRole(stack string, role api.Role) map[string]map[string][]string {
	return map[string]map[string][]string{"StringEquals": {"aws:ResourceTag/devctl:role": {string(role)}, "aws:ResourceTag/devctl:stack": {stack}}}
}
