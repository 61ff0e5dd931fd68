package dodriver

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

const (
	typeDroplet = "digitalocean:index/droplet:Droplet"
	typePool    = "digitalocean:index/dropletAutoscale:DropletAutoscale"
	typeNetwork = "digitalocean:index/vpc:Vpc"
)

var (
	_ driver.WorkerAccount = Account{}
	_ driver.FleetAccount  = Account{}
)

// templatesIn returns the templates in a state, and the URL of their object. There are none unless the controllers manage the droplets.
func templatesIn(saved []driver.Resource) (templates facts.DropletTemplates, object string, err error) {
	i := slices.IndexFunc(saved, func(r driver.Resource) bool { return r.Name == facts.FleetObject })
	if i < 0 {
		return nil, "", nil
	}
	p := saved[i].Properties
	if err := json.Unmarshal(fmt.Append(nil, p["content"]), &templates); err != nil {
		return nil, "", fmt.Errorf("read %s in the state: %w", facts.FleetObject, err)
	}
	return templates, fmt.Sprintf("s3://%s/%s", p["bucket"], p["key"]), nil
}

// workersIn returns the stack's workers in a network. They cannot grow.
func (a Account) workersIn(stack, network string) digitalocean.Workers {
	name := api.ResourceName(stack, string(api.RoleWorker))
	return digitalocean.Workers{API: a.API, Template: facts.DropletTemplate{Name: name, Tag: name, Network: network}}
}

// Workers returns the droplets of the workers.
func (a Account) Workers(spec *stacks.Spec, saved []driver.Resource) (driver.Workers, error) {
	if pools := driver.OfType(saved, typePool); len(pools) > 0 {
		template, _ := pools[0].Properties["dropletTemplate"].(map[string]any)
		return pooled{a.workersIn(spec.Stack, fmt.Sprint(template["vpcUuid"])), pools[0].ID}, nil
	}
	templates, _, err := templatesIn(saved)
	if err == nil && templates == nil {
		err = errors.New("the state does not describe them, because the last update did not finish")
	}
	return managed{digitalocean.Workers{API: a.API, Template: templates[string(api.RoleWorker)]}}, err
}

// managed are workers without a pool.
type managed struct{ digitalocean.Workers }

func (managed) Pooled() bool { return false }

func (m managed) List(ctx context.Context) (all []driver.Worker, err error) {
	droplets, err := m.Workers.List(ctx)
	for _, d := range droplets {
		all = append(all, driver.Worker{ID: strconv.FormatInt(d.ID, 10), Old: !strings.HasPrefix(d.Name, m.Prefix())})
	}
	return all, err
}

// pooled are the workers of a pool, and those that were there before it.
type pooled struct {
	digitalocean.Workers
	pool string
}

func (pooled) Pooled() bool { return true }

func (pooled) Grow(context.Context, int) error { return nil }

func (p pooled) List(ctx context.Context) (all []driver.Worker, err error) {
	droplets, err := p.Workers.List(ctx)
	if err != nil {
		return nil, err
	}
	pools, err := p.API.Pools(ctx)
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(pools, func(pool digitalocean.Pool) bool { return pool.ID == p.pool })
	if i < 0 {
		return nil, fmt.Errorf("droplet pool %s no longer exists", p.pool)
	}
	members, err := p.API.Members(ctx, p.pool)
	if err != nil {
		return nil, err
	}
	for _, d := range droplets { // a pool may not list its newest droplet yet
		all = append(all, driver.Worker{ID: strconv.FormatInt(d.ID, 10), Old: !slices.Contains(members, d.ID) && !d.Created.After(pools[i].Created)})
	}
	return all, nil
}

// ReleaseWorkers implements driver.FleetAccount.
func (a Account) ReleaseWorkers(ctx context.Context, saved []driver.Resource) (err error) {
	for _, pool := range driver.OfType(saved, typePool) {
		err = errors.Join(err, a.API.ReleasePool(ctx, pool.ID))
	}
	return err
}

// RemoveWorkers implements driver.FleetAccount. The provider fails instead of waiting for a pool:
// https://github.com/digitalocean/terraform-provider-digitalocean/issues/1605
func (a Account) RemoveWorkers(ctx context.Context, spec *stacks.Spec, saved []driver.Resource) (stale []driver.Resource, err error) {
	_, object, err := templatesIn(saved)
	if object != "" {
		err = a.Spaces.Delete(ctx, object)
	}
	if err != nil {
		return nil, err
	}
	for _, network := range driver.OfType(saved, typeNetwork) {
		if err := a.removeAll(ctx, a.workersIn(spec.Stack, network.ID)); err != nil {
			return nil, err
		}
	}
	return slices.Concat(driver.OfType(saved, typePool), driver.OfType(saved, typeDroplet)), nil
}

// removeAll deletes the pools first, also those in no state. They would create the droplets again.
func (a Account) removeAll(ctx context.Context, workers digitalocean.Workers) error {
	pools, err := a.API.Pools(ctx)
	if err != nil {
		return err
	}
	for _, p := range pools {
		if p.Name != workers.Template.Name || p.Template.Network != workers.Template.Network {
			continue
		}
		if err := a.API.RemovePool(ctx, p.ID); err != nil {
			return err
		}
		if err := a.API.AwaitPoolGone(ctx, p.ID); err != nil {
			return err
		}
	}
	return workers.EndAll(ctx)
}

// Successors implements driver.FleetAccount. If a node has two droplets, those that are not in the state are strays.
func (a Account) Successors(ctx context.Context, saved []driver.Resource) (found []driver.Resource, err error) {
	templates, _, err := templatesIn(saved)
	if err != nil {
		return nil, err
	}
	nodes, err := a.API.Nodes(ctx, templates)
	for node, droplets := range nodes {
		if len(droplets) != 1 {
			continue
		}
		if id := strconv.FormatInt(droplets[0].ID, 10); !driver.HasID(driver.OfType(saved, typeDroplet), id) {
			found = append(found, driver.Resource{Type: typeDroplet, Name: node, ID: id})
		}
	}
	slices.SortFunc(found, func(a, b driver.Resource) int { return strings.Compare(a.Name, b.Name) })
	return found, err
}
