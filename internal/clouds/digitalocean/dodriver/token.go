package dodriver

import (
	"cmp"
	"context"
	"slices"

	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/driver"
)

var _ driver.ScopedAccount = Account{}

// LackingScopes implements driver.ScopedAccount. Without vpc:read, droplets are listed without their VPC, so the
// controllers would find none. Without ssh_key:read, they could create none.
func (a Account) LackingScopes(ctx context.Context, token string) (lacking []string, failed error) {
	fleet := a.API
	fleet.Token = token
	_, dropletErr := fleet.AllDroplets(ctx)
	_, networkErr := fleet.VPCs(ctx)
	_, keyErr := fleet.SSHKeys(ctx)

	for scope, err := range map[string]error{"droplet:read": dropletErr, "vpc:read": networkErr, "ssh_key:read": keyErr} {
		if digitalocean.Denied(err) {
			lacking = append(lacking, scope)
		} else {
			failed = cmp.Or(failed, err)
		}
	}
	slices.Sort(lacking)
	return lacking, failed
}
