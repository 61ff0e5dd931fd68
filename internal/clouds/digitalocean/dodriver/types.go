package dodriver

import "devctl/internal/clouds/driver"

var types = map[string]driver.Type{
	"Vpc":      {One: "VPC", Many: "VPCs", Group: driver.GroupNetwork, Part: driver.PartNetwork},
	"Firewall": {One: "firewall", Many: "firewalls", Group: driver.GroupNetwork, Opens: true},
	"Volume":   {One: "disk", Many: "disks", Part: driver.PartDisk},
	"Droplet":  {One: "droplet", Many: "droplets", Part: driver.PartMachine},
	"DropletAutoscale": {One: "droplet pool", Many: "droplet pools", Part: driver.PartPool, By: about.Title + "'s pool", Template: "dropletTemplate",
		Sizes: []string{"config.minInstances", "config.maxInstances", "config.targetNumberInstances"}},
	"ReservedIp":         {One: "reserved address", Many: "reserved addresses", Group: driver.GroupEndpoint},
	"DnsRecord":          {One: "DNS record", Many: "DNS records", Group: driver.GroupEndpoint},
	"SpacesBucket":       {One: "bucket", Many: "buckets", Group: driver.GroupArtifacts, Part: driver.PartBucket},
	"SpacesBucketObject": {One: "object", Many: "objects", Part: driver.PartConfig},
	"SpacesKey":          {One: "key of the bucket", Many: "keys of the bucket", Group: driver.GroupSecrets, NoImport: true},
	"CustomImage":        {One: "machine image", Many: "machine images", Group: driver.GroupArtifacts, NoImport: true},
	"Project":            {One: "project", Many: "projects", Group: driver.GroupOther},
	"ProjectResources":   {One: "project membership", Many: "project memberships", Group: driver.GroupOther},
	"Tag":                {One: "tag", Many: "tags", Group: driver.GroupOther},
}
