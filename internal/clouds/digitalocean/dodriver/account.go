package dodriver

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/digitalocean/godo"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

const (
	typeAddress = "digitalocean:index/reservedIp:ReservedIp"
	typeBucket  = "digitalocean:index/spacesBucket:SpacesBucket"
	typeKey     = "digitalocean:index/spacesKey:SpacesKey"
	typeVolume  = "digitalocean:index/volume:Volume"
	typeRecord  = "digitalocean:index/dnsRecord:DnsRecord"
)

// Account implements driver.Account.
type Account struct {
	API    digitalocean.Client
	Spaces aws.Client
}

// Unmarked names the stack's bucket and reserved IPs, which have no tags.
func (a Account) Unmarked(ctx context.Context, spec *stacks.Spec, known []driver.Resource,
	all bool) (found []driver.Unmarked, err error) {
	region, bucket := spec.Bucket()
	if !driver.HasID(known, bucketID(spec)) {
		const remedy = "delete it in DigitalOcean's control panel, under Spaces Object Storage"
		if found, err = driver.UnmarkedBucket(ctx, bucket, remedy, known, a.Spaces.EmptyBucket); err != nil {
			return nil, fmt.Errorf("look for an unused bucket: %w", err)
		}
	}
	if !all && driver.Has(known, typeAddress, "endpoint") {
		return found, nil
	}

	addresses, err := a.API.ReservedIPs(ctx)
	for _, r := range addresses {
		if r.Droplet == nil && r.Region != nil && r.Region.Slug == region && !driver.HasID(known, r.IP) {
			found = append(found, driver.Unmarked{
				Name:   "the unassigned reserved IP " + r.IP,
				Remedy: "delete it in DigitalOcean's control panel, under Networking, Reserved IPs. DigitalOcean charges for it until then",
			})
		}
	}
	return found, err
}

// Unsaved finds resources by their descriptions. Droplets are found by their network.
func (a Account) Unsaved(ctx context.Context, spec *stacks.Spec, id string, saved []driver.Resource) ([]driver.Resource, error) {
	described, ranges, err := a.described(ctx, spec, id)
	if err != nil {
		return nil, err
	}
	keys, err := a.keys(ctx, spec.Stack, id)
	if err != nil {
		return nil, err
	}
	firewalls, err := a.firewalls(ctx, spec.Stack, ranges)
	if err != nil {
		return nil, err
	}

	bucket, err := a.bucket(ctx, spec, id, saved)
	if err != nil {
		return nil, fmt.Errorf("find the owner of bucket %s: %w", spec.DigitalOcean.Bucket, err)
	}
	records, err := a.records(ctx, spec, saved)
	if err != nil {
		return nil, err
	}
	return driver.Unsaved(slices.Concat(described, keys, firewalls, bucket, records), saved), nil
}

// described returns the resources whose descriptions end with the stack's ID, and the ranges of the VPCs among them.
func (a Account) described(ctx context.Context, spec *stacks.Spec,
	id string) (made []driver.Resource, ranges []string, _ error) {
	type kind struct {
		list      func(context.Context) ([]digitalocean.Resource, error)
		typ, name string
	}
	kinds := []kind{
		{a.API.VPCs, typeNetwork, "network"},
		{a.API.Projects, projectType, "project"},
		{a.API.Images, "digitalocean:index/customImage:CustomImage", "coreos"},
	}
	if spec.Nodes.Data.Disk > 0 || spec.HasEtcdDisk() { // other stacks' tokens need no scope for them
		kinds = append(kinds, kind{a.API.Volumes, typeVolume, ""})
	}

	for _, k := range kinds {
		all, err := k.list(ctx)
		if err != nil {
			return nil, nil, err
		}
		for _, r := range all {
			if strings.HasSuffix(r.Description, id) {
				name, _, _ := strings.Cut(r.Description, ":") // of a disk
				made = append(made, driver.Resource{Type: k.typ, Name: cmp.Or(k.name, name), ID: r.ID})
				ranges = append(ranges, r.Range)
			}
		}
	}
	return made, ranges, nil
}

// keys finds the stack's keys for Spaces. Only the lost answer had the secret of an unsaved one. So each gets a name
// that the program lacks, and the next run deletes it.
func (a Account) keys(ctx context.Context, stack, id string) (made []driver.Resource, _ error) {
	all, err := a.API.Keys(ctx)
	for _, k := range all {
		for _, use := range []string{"reader", "controllers", "backups", "images"} {
			if k.Name == api.ResourceName(stack, use, id) {
				made = append(made, driver.Resource{Type: typeKey, Name: use + "-" + k.AccessKey, ID: k.AccessKey})
			}
		}
	}
	return made, err
}

// firewalls finds the stack's firewalls, which have no description. But they name the range of their VPC, which no
// other VPC of the account can have.
func (a Account) firewalls(ctx context.Context, stack string, ranges []string) (made []driver.Resource, _ error) {
	all, err := a.API.Firewalls(ctx)
	for _, f := range all {
		for _, role := range api.Roles() {
			if f.Name == api.ResourceName(stack, string(role)) && reaches(f, ranges) {
				made = append(made, driver.Resource{Type: "digitalocean:index/firewall:Firewall", Name: string(role), ID: f.ID})
			}
		}
	}
	return made, err
}

// reaches reports whether a firewall has an outgoing rule for one of these ranges.
func reaches(f godo.Firewall, ranges []string) bool {
	return slices.ContainsFunc(f.OutboundRules, func(rule godo.OutboundRule) bool {
		return rule.Destinations != nil && slices.ContainsFunc(rule.Destinations.Addresses, func(to string) bool { return slices.Contains(ranges, to) })
	})
}

// bucketID returns the ID by which the provider imports the stack's bucket.
func bucketID(spec *stacks.Spec) string {
	return spec.DigitalOcean.Region + "," + spec.DigitalOcean.Bucket
}

// bucket finds the stack's first bucket, which has no tags. It must be empty, and have the stack's name in its own. A stack creates
// its project first. So of all stacks with this name, only this one may have had a project when the bucket was created.
func (a Account) bucket(ctx context.Context, spec *stacks.Spec, id string, saved []driver.Resource) (found []driver.Resource, err error) {
	name := spec.DigitalOcean.Bucket
	if driver.Has(saved, typeBucket, "bucket") || !strings.HasPrefix(name, api.ResourceName(spec.Stack)+"-") {
		return nil, nil
	}
	if empty, err := a.Spaces.EmptyBucket(ctx, name); !empty {
		return nil, err
	}

	created, err := a.Spaces.BucketCreated(ctx, name)
	if err != nil {
		return nil, err
	}
	projects, err := a.API.Projects(ctx)
	for _, p := range projects {
		switch {
		case p.Created.After(created):
		case strings.HasSuffix(p.Description, id):
			found = []driver.Resource{{Type: typeBucket, Name: "bucket", ID: bucketID(spec)}}
		case strings.HasPrefix(p.Description, facts.StackDescription(spec.Stack)):
			return nil, nil
		}
	}
	return found, err
}

// records finds the unsaved records that give the endpoint's address to the stack's domain. A repeated request creates a second one.
func (a Account) records(ctx context.Context, spec *stacks.Spec, saved []driver.Resource) (found []driver.Resource, err error) {
	zone := spec.DigitalOcean.HostedZone
	if zone == "" {
		return nil, nil
	}

	all, err := a.API.Records(ctx, zone, spec.Domain)
	for _, r := range all {
		if driver.HasID(saved, r.Data) && !driver.HasID(saved, strconv.Itoa(r.ID)) { // the ID of a reserved IP is its address
			found = append(found, driver.Resource{Type: typeRecord, Name: "endpoint", ID: zone + "," + strconv.Itoa(r.ID)})
		}
	}
	return found, err
}
