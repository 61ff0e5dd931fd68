package dodriver

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/driver"
)

// Machines is the part of DigitalOcean's API that finds and deletes machines and their tags.
type Machines interface {
	Droplets(ctx context.Context, tag string) ([]digitalocean.Droplet, error)
	Remove(ctx context.Context, id int64) error
	Pools(ctx context.Context) ([]digitalocean.Pool, error)
	RemovePool(ctx context.Context, id string) error
	RemoveTag(ctx context.Context, name string) (stays bool, err error)
}

// Sweeper implements driver.Sweeper.
type Sweeper struct{ Machines }

// Strays only finds machines with the names that devctl gives them, in the stack's own network. Machines of another
// stack with the same name, and your own machines in this network, are not strays.
func (s Sweeper) Strays(ctx context.Context, stack string, saved []driver.Resource) (found []driver.Stray, err error) {
	known, networks := map[string]bool{}, map[string]bool{} // IDs in the state
	for _, r := range saved {
		known[r.ID], networks[r.ID] = true, strings.HasSuffix(r.Type, ":Vpc")
	}
	for _, role := range []api.Role{api.RoleMain, api.RoleData} {
		tag := api.ResourceName(stack, string(role))
		machines, err := s.Droplets(ctx, tag)
		if err != nil {
			return nil, err
		}
		for _, m := range machines {
			id := strconv.FormatInt(m.ID, 10)
			number, ours := strings.CutPrefix(m.Name, tag+"-")
			if _, err := strconv.Atoi(number); ours && err == nil && networks[m.Network] && !known[id] {
				found = append(found, driver.Stray{Title: fmt.Sprintf("%s-%s (droplet %s)", role, number, id), ID: id})
			}
		}
	}
	pools, err := s.Pools(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range pools {
		if p.Name == api.ResourceName(stack, string(api.RoleWorker)) && networks[p.Template.Network] && !known[p.ID] {
			found = append(found, driver.Stray{Title: "the workers (pool " + p.ID + ")", ID: p.ID, Pool: true})
		}
	}
	return found, nil
}

// RemoveStray deletes a droplet or a pool.
func (s Sweeper) RemoveStray(ctx context.Context, stray driver.Stray) error {
	if stray.Pool {
		return s.RemovePool(ctx, stray.ID)
	}
	id, err := strconv.ParseInt(stray.ID, 10, 64)
	if err != nil {
		return fmt.Errorf("delete %s: %w", stray.Title, err)
	}
	return s.Remove(ctx, id)
}
