package facts

import "time"

// DigitalOcean is the name of DigitalOcean's cloud.
const DigitalOcean = "digitalocean"

// DigitalOceanToken names the secret with an API token that can only move reserved IPs.
const DigitalOceanToken = "digitalocean-token"

var digitalOcean = Cloud{
	Name: DigitalOcean, Title: "DigitalOcean", Machines: "droplets", Console: "DigitalOcean's control panel", Replacer: "devctl",

	Anonymous:     true,
	BlocksVRRP:    true, // firewalls support only TCP, UDP and ICMP
	EndpointToken: DigitalOceanToken,
	UserData:      64 << 10,
	ResizePause:   10 * time.Minute,
	BucketURL: func(region, bucket string) string {
		return "https://" + bucket + "." + region + ".digitaloceanspaces.com"
	},
}

// StackDescription returns how the descriptions of a stack's project, VPC and image start. The stack's ID follows.
func StackDescription(stack string) string { return "Stack " + stack + " of devctl" }
