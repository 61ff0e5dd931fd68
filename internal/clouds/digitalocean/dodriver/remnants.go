package dodriver

import (
	"context"
	"fmt"

	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// remnants implements driver.Driver.Remnants.
func remnants(spec *stacks.Spec) []driver.Remnant {
	region := spec.DigitalOcean.Region
	return []driver.Remnant{{
		What: "bucket " + spec.Backups.Bucket + " for backups",
		Cost: fmt.Sprintf("$%g a month for all buckets of the team", listPrices(region).Monthly[itemSpaces]),
		Removal: fmt.Sprintf("`aws s3 rm --recursive %s/ --endpoint-url %s`, then delete the empty bucket in %s",
			spec.BackupFolder(), digitalocean.SpacesURL(region), about.Console),
	}, {
		What: "the spec's SSH keys", Cost: "free", Removal: "`doctl compute ssh-key list`, then `doctl compute ssh-key delete ID`",
	}}
}

// Undeletable implements driver.Keeper. The first VPC of a region is its default, until users choose another one.
func (a Account) Undeletable(ctx context.Context, saved []driver.Resource) (found []driver.Undeletable, _ error) {
	all, err := a.API.VPCs(ctx)
	for _, vpc := range all {
		if !vpc.Default || !driver.HasID(saved, vpc.ID) {
			continue
		}
		found = append(found, driver.Undeletable{
			Resource: driver.Resource{Type: typeNetwork, ID: vpc.ID},
			Remnant: driver.Remnant{
				What:    "VPC " + vpc.Range + ", the default of its region",
				Cost:    "free, but no new stack can use its range",
				Removal: "`doctl vpcs update OTHER --default=true` for another VPC there, then `doctl vpcs delete " + vpc.ID + "`",
			},
		})
	}
	return found, err
}
