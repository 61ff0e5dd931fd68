package dodriver

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"devctl/internal/api"
	"devctl/internal/aws"
	"devctl/internal/clouds/driver"
	"devctl/internal/digitalocean"
	"devctl/stacks"
)

// Account implements driver.Account.
type Account struct {
	API    digitalocean.Client
	Spaces aws.Client
}

// Unmarked names the stack's bucket and reserved IPs, which have no tags.
func (a Account) Unmarked(ctx context.Context, spec *stacks.Spec, known []driver.Resource, all bool) ([]string, error) {
	region, bucket := spec.Bucket()
	names, err := driver.UnmarkedBucket(ctx, bucket, known, a.Spaces.EmptyBucket)
	if err != nil || !all && driver.Has(known, "digitalocean:index/reservedIp:ReservedIp", "endpoint") {
		return names, err
	}
	addresses, err := a.API.ReservedIPs(ctx)
	for _, r := range addresses {
		if r.Droplet == nil && r.Region.Slug == region && !driver.HasID(known, r.IP) {
			names = append(names, "the unassigned reserved IP "+r.IP)
		}
	}
	return names, err
}

// Unsaved finds resources by their descriptions. Droplets are found by their network.
func (a Account) Unsaved(ctx context.Context, spec *stacks.Spec, id string, saved []driver.Resource) ([]driver.Resource, error) {
	type kind struct{ list, typ, name string }
	kinds := []kind{
		{"vpcs", "digitalocean:index/vpc:Vpc", "network"},
		{"projects", "digitalocean:index/project:Project", "project"},
		{"images", "digitalocean:index/customImage:CustomImage", "coreos"},
	}
	if spec.Nodes.Data.Disk > 0 { // other stacks' tokens need no scope for them
		kinds = append(kinds, kind{"volumes", "digitalocean:index/volume:Volume", ""})
	}
	var made []driver.Resource
	var ranges []string
	for _, k := range kinds {
		all, err := a.API.List(ctx, k.list)
		if err != nil {
			return nil, err
		}
		for _, r := range all {
			if strings.HasSuffix(r.Description, id) {
				name, _, _ := strings.Cut(r.Description, ":") // of a disk
				made = append(made, driver.Resource{Type: k.typ, Name: cmp.Or(k.name, name), ID: string(r.ID)})
				ranges = append(ranges, r.Range)
			}
		}
	}
	keys, err := a.API.List(ctx, "spaces/keys")
	if err != nil {
		return nil, err
	}
	for _, k := range keys {
		if k.Name == api.ResourceName(spec.Stack, "reader", id) {
			// Only the lost answer had the key's secret. The program does not contain this name, so the next run deletes the key.
			made = append(made, driver.Resource{Type: "digitalocean:index/spacesKey:SpacesKey", Name: "reader-" + k.AccessKey, ID: k.AccessKey})
		}
	}
	// Firewalls have no description. But they name the range of their VPC, which no other VPC of the account can have.
	firewalls, err := a.API.List(ctx, "firewalls")
	for _, f := range firewalls {
		for _, role := range api.Roles() {
			if f.Name == api.ResourceName(spec.Stack, string(role)) && slices.ContainsFunc(ranges, f.Reaches) {
				made = append(made, driver.Resource{Type: "digitalocean:index/firewall:Firewall", Name: string(role), ID: string(f.ID)})
			}
		}
	}
	return driver.Unsaved(made, saved), err
}
