package dodriver

import (
	"context"
	"fmt"
	"slices"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/driver"
)

const projectType = "digitalocean:index/project:Project"

// CheckTeam refuses a token that does not see the stack's project. If somebody has deleted the project, the owner of
// the other projects decides. Without a token, Pulumi's provider uses that in the state.
func (a Account) CheckTeam(ctx context.Context, saved []driver.Resource) error {
	own, found := lists.Find(saved, func(r driver.Resource) bool { return r.Type == projectType })
	if !found || a.API.Token == "" {
		return nil
	}
	projects, err := a.API.Projects(ctx)
	if err != nil {
		return fmt.Errorf("ask DigitalOcean for the team of the token: %w", err)
	}

	owner, _ := own.Properties["ownerUuid"].(string)
	sameTeam := func(p digitalocean.Resource) bool { return p.ID == own.ID || p.Owner == owner }
	if len(projects) == 0 || slices.ContainsFunc(projects, sameTeam) {
		return nil
	}
	return fmt.Errorf("its project %s belongs to another team than DIGITALOCEAN_TOKEN; create a token in that team", own.ID)
}
