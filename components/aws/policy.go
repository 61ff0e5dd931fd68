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
	Sid       string    `json:"Sid"`
	Effect    string    `json:"Effect"`
	Principal any       `json:"Principal,omitempty"` // only in policies of resources
	Action    []string  `json:"Action"`
	Resource  []string  `json:"Resource,omitempty"`
	Condition condition `json:"Condition,omitempty"`
}

// condition has the allowed values by operator and key.
type condition map[string]map[string][]string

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
		Condition: condition{"Bool": {"aws:SecureTransport": {"false"}}},
	}, statement{
		Sid: "NoOldTLS", Effect: "Deny", Principal: "*", Action: []string{"s3:*"},
		Resource:  []string{bucketARN(bucket), objectsARN(bucket, "")},
		Condition: condition{"NumericLessThan": {"s3:TlsVersion": {"1.2"}}},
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
			Sid: "Backups", Effect: "Allow", Principal: "*",
			Action: []string{"s3:GetObject", "s3:PutObject"}, Resource: []string{objectsARN(o.Backups, "")},
		})
	}
	if listsBackups(o) {
		statements = append(statements, statement{
			Sid: "FindWAL", Effect: "Allow", Principal: "*",
			Action: []string{"s3:ListBucket"}, Resource: []string{bucketARN(o.Backups)},
		})
	}
	return policy(statements...)
}

// listsBackups reports whether main nodes must list a part of the backups. Only the names of PostgreSQL's files say what a restore needs.
func listsBackups(o Options) bool {
	return o.Backups != "" && slices.Contains(o.RoleImages[api.RoleData], postgreshost.Image)
}

// rolePolicy returns the permissions of a role's machines. allocation is the ID of the endpoint's Elastic IP.
func rolePolicy(o Options, stack string, role api.Role, allocation string, more ...statement) string {
	statements := []statement{bootRights(o, role)}
	switch role {
	case api.RoleMain:
		statements = slices.Concat(statements, registryRights(o), scalingRights(o, stack), backupRights(o, stack))
	case api.RoleWorker:
		statements = append(statements, endpointRights(o, stack, allocation)...)
	}
	return policy(append(statements, more...)...)
}

// bootRights lets the machines of a role download the daemon, their config and their images.
func bootRights(o Options, role api.Role) statement {
	objects := []string{
		objectsARN(o.Bucket, components.FolderArtifacts+"/"),
		objectsARN(o.Bucket, folderConfig+"/"+string(role)+"/"),
	}

	if o.RoleImages == nil {
		o.RoleImages = images.OfRole
	}
	for _, service := range o.RoleImages[role] { // all versions of it
		objects = append(objects, objectsARN(o.Bucket, components.FolderImages+"/"+service+"-"))
	}
	if role == api.RoleWorker { // they run the stack's own services
		objects = append(objects, objectsARN(o.Bucket, api.BucketServices+"/"))
	}
	return statement{Sid: "Boot", Effect: "Allow", Action: []string{"s3:GetObject"}, Resource: objects}
}

// registryRights lets main nodes found the cluster, save snapshots, and pass on the images that operators deploy.
func registryRights(o Options) []statement {
	founding := []string{objectsARN(o.Bucket, components.Registry(o.CIDR)+"/"+api.RegistryFounding+"/")}
	return []statement{{
		Sid: "Founded", Effect: "Allow", Action: []string{"s3:GetObject"}, Resource: founding,
	}, {
		// No object may be overwritten. Otherwise a main node could found a second cluster.
		Sid: "FoundOnce", Effect: "Allow", Action: []string{"s3:PutObject"}, Resource: founding, Condition: onlyNew(),
	}, {
		Sid: "Snapshot", Effect: "Allow", Action: []string{"s3:PutObject"},
		Resource: []string{objectsARN(o.Bucket, api.BucketSnapshots+"/")},
	}, {
		Sid: "RelayImages", Effect: "Allow", Action: []string{"s3:GetObject", "s3:PutObject"},
		Resource: []string{objectsARN(o.Bucket, api.BucketServices+"/")},
	}, {
		Sid: "FindImages", Effect: "Allow", Action: []string{"s3:ListBucket"}, Resource: []string{bucketARN(o.Bucket)},
		Condition: condition{"StringLike": {"s3:prefix": {api.BucketServices + "/*"}}},
	}}
}

// scalingRights lets main nodes change the number of workers, and report machines that never joined.
func scalingRights(o Options, stack string) []statement {
	return []statement{{
		Sid: "ScaleWorkers", Effect: "Allow", Action: scalingActions,
		Resource: []string{groupARN(o, api.ResourceName(stack, string(api.RoleWorker)))},
	}, {
		// The tag is necessary, because the names of another stack's groups may start in the same way.
		Sid: "ReplaceHung", Effect: "Allow", Action: []string{"autoscaling:SetInstanceHealth"},
		Resource:  []string{groupARN(o, api.ResourceName(stack, "*"))},
		Condition: condition{"StringEquals": {"aws:ResourceTag/devctl:stack": {stack}}},
	}, {
		// AWS has no permission for describing a single group.
		Sid: "SeeGroups", Effect: "Allow", Action: []string{"autoscaling:DescribeAutoScalingGroups"},
		Resource: []string{"*"},
	}}
}

var scalingActions = []string{"autoscaling:SetDesiredCapacity", "autoscaling:TerminateInstanceInAutoScalingGroup"}

// backupRights lets main nodes read and add the stack's backups, but not overwrite them.
func backupRights(o Options, stack string) []statement {
	if o.Backups == "" {
		return nil
	}

	backups := []string{objectsARN(o.Backups, stack+"/")}
	statements := []statement{
		{Sid: "Restore", Effect: "Allow", Action: []string{"s3:GetObject"}, Resource: backups},
		{Sid: "Backup", Effect: "Allow", Action: []string{"s3:PutObject"}, Resource: backups, Condition: onlyNew()},
	}
	if listsBackups(o) {
		statements = append(statements, statement{
			Sid: "FindWAL", Effect: "Allow", Action: []string{"s3:ListBucket"}, Resource: []string{bucketARN(o.Backups)},
			Condition: condition{"StringLike": {"s3:prefix": {stack + "/" + backup.LogDir + "/*"}}},
		})
	}
	return statements
}

// endpointRights lets workers move the Elastic IP with this allocation to a worker.
func endpointRights(o Options, stack, allocation string) []statement {
	return []statement{{
		Sid: "TakeEndpoint", Effect: "Allow", Action: []string{"ec2:AssociateAddress"},
		Resource: []string{ec2ARN(o, "elastic-ip/"+allocation)},
	}, {
		Sid: "GiveItToWorkers", Effect: "Allow", Action: []string{"ec2:AssociateAddress"},
		Resource:  []string{ec2ARN(o, "instance/*"), ec2ARN(o, "network-interface/*")},
		Condition: ofRole(stack, api.RoleWorker),
	}}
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
		Sid: "ScaleSpares", Effect: "Allow", Action: scalingActions,
		Resource: []string{groupARN(o, api.ResourceName(stack, string(api.RoleData), "*"))},
		Condition: condition{
			"StringEquals": {"aws:ResourceTag/devctl:stack": {stack}, "aws:ResourceTag/" + tagSpare: {"true"}},
		},
	}
}

func ec2ARN(o Options, resource string) string { return "arn:aws:ec2:" + o.Region + ":*:" + resource }

func groupARN(o Options, name string) string {
	return "arn:aws:autoscaling:" + o.Region + ":*:autoScalingGroup:*:autoScalingGroupName/" + name
}

// onlyNew returns the condition that an upload overwrites no object.
func onlyNew() condition {
	return condition{"Null": {"s3:if-none-match": {"false"}}}
}

// ofRole returns the condition that a resource belongs to a role of the stack.
func ofRole(stack string, role api.Role) condition {
	return condition{"StringEquals": {"aws:ResourceTag/devctl:role": {string(role)}, "aws:ResourceTag/devctl:stack": {stack}}}
}
