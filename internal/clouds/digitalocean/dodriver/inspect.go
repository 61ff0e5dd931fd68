package dodriver

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/driver"
)

var _ driver.Inspector = Account{}

// Namesake implements driver.Inspector. A stack creates its project before its machines, and deletes it after them.
func (a Account) Namesake(ctx context.Context, c driver.Change) (string, error) {
	projects, err := a.API.Projects(ctx)
	for _, p := range projects {
		rest, sameName := strings.CutPrefix(p.Description, facts.StackDescription(c.Spec.Stack))
		if sameName && rest != ", "+c.ID && !driver.HasID(c.Saved, p.ID) {
			return "the DigitalOcean project " + p.ID, nil
		}
	}
	return "", err
}

// Quotas implements driver.Inspector.
func (a Account) Quotas(ctx context.Context, c driver.Change) ([]driver.Quota, error) {
	droplets, dropletErr := a.dropletUse(ctx, c)
	addresses, addressErr := a.addressUse(ctx, c)
	err := cmp.Or(dropletErr, addressErr)
	if err != nil || max(droplets.More, addresses.More) <= 0 {
		return nil, err
	}
	if droplets.Limit, addresses.Limit, err = a.API.Limits(ctx); err != nil {
		return nil, err
	}
	if addresses.Limit == 0 { // the answer lacks it
		return []driver.Quota{droplets}, nil
	}
	return []driver.Quota{droplets, addresses}, nil
}

func (a Account) addressUse(ctx context.Context, c driver.Change) (driver.Quota, error) {
	more := len(driver.OfType(c.Planned, typeAddress)) - len(driver.OfType(c.Saved, typeAddress))
	if more <= 0 {
		return driver.Quota{}, nil
	}
	addresses, err := a.API.ReservedIPs(ctx)
	return driver.Quota{
		Name: "reserved IPs", Used: len(addresses), More: more,
		Remedy: "delete an unassigned one, or ask for a higher limit in " + about.Console,
	}, err
}

func (a Account) dropletUse(ctx context.Context, c driver.Change) (driver.Quota, error) {
	droplets, err := a.API.AllDroplets(ctx)
	q := driver.Quota{
		Name: "droplets", Used: len(droplets), More: c.Spec.Size(),
		Remedy: "use fewer nodes, or ask for a higher droplet limit in " + about.Console,
	}
	for _, d := range droplets {
		if driver.HasID(driver.OfType(c.Saved, typeNetwork), d.VPCUUID) && strings.HasPrefix(d.Name, api.ResourceName(c.Spec.Stack)) {
			q.More--
		}
	}
	return q, err
}

// Offerings implements driver.Inspector. The only zone of a region has its name.
func (a Account) Offerings(ctx context.Context, region string, _ []string) (map[string][]string, error) {
	sizes, err := a.API.Sizes(ctx)
	zones := map[string][]string{}
	for _, size := range sizes {
		if size.Available && slices.Contains(size.Regions, region) {
			zones[size.Slug] = []string{region}
		}
	}
	return zones, err
}

// BackupFolder implements driver.Inspector.
func (a Account) BackupFolder(folder string) driver.OwnedFolder {
	return s3store.Backups{Connect: func(context.Context) (aws.Client, error) { return a.Spaces, nil }, Folder: folder}
}
