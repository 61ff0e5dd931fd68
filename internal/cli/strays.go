package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"devctl/internal/api"
	"devctl/internal/digitalocean"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/stacks"
)

// droplets is the part of DigitalOcean's API that finds and deletes machines and their tags.
type droplets interface {
	Droplets(ctx context.Context, tag string) ([]digitalocean.Droplet, error)
	Remove(ctx context.Context, id int64) error
	Pools(ctx context.Context) ([]digitalocean.Pool, error)
	RemovePool(ctx context.Context, id string) error
	RemoveTag(ctx context.Context, name string) (stays bool, err error)
}

// stray is a main or data node, or the pool of workers, that exists but is not in the stack's state. An update leaves it
// behind if it is killed while DigitalOcean creates the machines. The next update would create them again.
type stray struct {
	node    string // "" for a pool
	droplet int64
	pool    string
}

func (s stray) String() string {
	if s.pool != "" {
		return "the workers (pool " + s.pool + ")"
	}
	return fmt.Sprintf("%s (droplet %d)", s.node, s.droplet)
}

func (s stray) remove(ctx context.Context, cloud droplets) error {
	if s.pool != "" {
		return cloud.RemovePool(ctx, s.pool)
	}
	return cloud.Remove(ctx, s.droplet)
}

// findStrays only finds machines with the names that devctl gives them, in the stack's own network. Machines of another
// stack with the same name, and your own machines in this network, are not strays.
func findStrays(ctx context.Context, d *deps, env environment, spec *stacks.Spec) (found []stray, cloud droplets, err error) {
	if spec == nil || spec.Provider != stacks.ProviderDigitalOcean || !env.Exists() {
		return nil, nil, nil
	}
	basis, err := env.Basis(ctx, keyOutput)
	if err != nil {
		return nil, nil, err
	}
	cloud = d.droplets(tokenIn(d, basis))
	known, networks := map[string]bool{}, map[string]bool{} // IDs in the state
	for _, r := range basis.Resources {
		if id, _ := r.Properties["id"].Value.(string); id != "" {
			known[id] = true
			networks[id] = strings.HasSuffix(r.Type, ":Vpc")
		}
	}
	for _, role := range []api.Role{api.RoleMain, api.RoleData} {
		tag := api.ResourceName(spec.Stack, string(role))
		machines, err := cloud.Droplets(ctx, tag)
		if err != nil {
			return nil, nil, err
		}
		for _, m := range machines {
			number, ours := strings.CutPrefix(m.Name, tag+"-")
			if _, err := strconv.Atoi(number); ours && err == nil && networks[m.Network] && !known[strconv.FormatInt(m.ID, 10)] {
				found = append(found, stray{node: string(role) + "-" + number, droplet: m.ID})
			}
		}
	}
	pools, err := cloud.Pools(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range pools {
		if p.Name == api.ResourceName(spec.Stack, string(api.RoleWorker)) && networks[p.Template.Network] && !known[p.ID] {
			found = append(found, stray{pool: p.ID})
		}
	}
	return found, cloud, nil
}

// removeTags deletes the tags of a destroyed stack on DigitalOcean. It returns those that stay, because other resources have them.
// Without a spec, the stack's token shows that it was there.
func removeTags(ctx context.Context, d *deps, env environment, stack string, spec *stacks.Spec) (stay []string, err error) {
	if spec != nil && spec.Provider != stacks.ProviderDigitalOcean {
		return nil, nil
	}
	basis, err := env.Basis(ctx, keyOutput)
	if spec == nil && basis.Secrets["digitalocean:token"] == "" {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	for _, role := range api.Roles() {
		tag := api.ResourceName(stack, string(role))
		stays, err := d.droplets(tokenIn(d, basis)).RemoveTag(ctx, tag)
		if err != nil {
			return nil, ops.WithNext(err, d.command("destroy")+" tries again")
		}
		if stays {
			stay = append(stay, tag)
		}
	}
	return stay, nil
}

// uncheckedTags returns the tags that removeTags leaves alone, because the stack has neither a spec nor an imported token. It needs
// the state before the stack is destroyed.
func uncheckedTags(ctx context.Context, env environment, stack string, spec *stacks.Spec) (tags []string) {
	if spec != nil {
		return nil
	}
	basis, _ := env.Basis(ctx, keyOutput) // the engine reports a state that it cannot read
	there := slices.ContainsFunc(basis.Resources, func(r engine.BasisResource) bool { return strings.HasPrefix(r.Type, "digitalocean:") })
	if !there || basis.Secrets["digitalocean:token"] != "" {
		return nil
	}
	for _, role := range api.Roles() {
		tags = append(tags, api.ResourceName(stack, string(role)))
	}
	return tags
}

// tokenIn returns the token for DigitalOcean.
func tokenIn(d *deps, basis engine.Basis) string {
	return cmp.Or(basis.Secrets["digitalocean:token"], d.getenv("DIGITALOCEAN_TOKEN"))
}

// checkEmpty returns an error if one of the strays may have data. Without outputs, the stack was never up, so no client
// knows its passwords.
func checkEmpty(ctx context.Context, d *deps, stack string, found []stray) error {
	out, err := readOutputs(ctx, d, stack)
	if err != nil || out == nil {
		return err
	}
	fail := func(err error) error {
		return ops.WithNext(fmt.Errorf("an interrupted update has left behind %s, nothing was changed: %w", named(found), err),
			"wait until the other nodes have all data, delete them in DigitalOcean's control panel, then "+d.command("up"))
	}
	c, err := d.dial(out)
	if err != nil {
		return fail(err)
	}
	defer c.Close()
	asked, cancel := context.WithTimeout(ctx, assignedTimeout)
	defer cancel()
	var machines []string
	workers := false
	for _, s := range found {
		machines = append(machines, strconv.FormatInt(s.droplet, 10))
		workers = workers || s.pool != ""
	}
	if err := d.stack(c).CheckUnused(asked, machines, workers); err != nil {
		return fail(err)
	}
	return nil
}

func named(all []stray) string {
	var names []string
	for _, s := range all {
		names = append(names, s.String())
	}
	return strings.Join(names, ", ")
}

// sweeping is a stack whose next run deletes its strays.
type sweeping struct {
	environment
	d      *deps
	spec   *stacks.Spec
	strays []stray
	// check, if set, returns an error if one of them may have data. They may have joined the stack since it was last called.
	check func([]stray) error
}

// Up updates the stack.
func (s sweeping) Up(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	return s.run(ctx, s.environment.Up, each)
}

// Destroy removes the stack.
func (s sweeping) Destroy(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	return s.run(ctx, s.environment.Destroy, each)
}

// run deletes the strays after the engine's first event. The engine then holds the stack's lock. If another machine has
// updated the stack before that, its state may now contain them.
func (s sweeping) run(ctx context.Context, op operation, each func(engine.Event)) (engine.Summary, error) {
	var failed error
	sweep := sync.OnceFunc(func() {
		still, cloud, err := findStrays(ctx, s.d, s.environment, s.spec)
		still = slices.DeleteFunc(still, func(one stray) bool { return !slices.Contains(s.strays, one) })
		if err == nil && len(still) > 0 && s.check != nil {
			err = s.check(still)
		}
		failed = err
		for _, one := range still {
			if err == nil {
				s.d.say("Deleting %s, which an interrupted update has left behind.", one)
				failed = errors.Join(failed, one.remove(ctx, cloud))
			}
		}
	})
	summary, err := op(ctx, func(e engine.Event) {
		sweep()
		each(e)
	})
	return summary, errors.Join(err, failed)
}
