package dodriver

import (
	"context"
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

// Quota implements driver.Inspector.
func (a Account) Quota(ctx context.Context, c driver.Change) (driver.Quota, error) {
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
	if err != nil || q.More <= 0 {
		return driver.Quota{}, err
	}
	q.Limit, err = a.API.DropletLimit(ctx)
	return q, err
}

// BackupFolder implements driver.Inspector.
func (a Account) BackupFolder(folder string) driver.OwnedFolder {
	return s3store.Backups{Connect: func(context.Context) (aws.Client, error) { return a.Spaces, nil }, Folder: folder}
}
