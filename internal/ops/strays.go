package ops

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
	"devctl/stacks"
)

// Droplets is the part of DigitalOcean's API that finds and deletes machines and their tags.
type Droplets interface {
	Droplets(ctx context.Context, tag string) ([]digitalocean.Droplet, error)
	Remove(ctx context.Context, id int64) error
	Pools(ctx context.Context) ([]digitalocean.Pool, error)
	RemovePool(ctx context.Context, id string) error
	RemoveTag(ctx context.Context, name string) (stays bool, err error)
}

// Stray is a main or data node, or the pool of workers, that exists but is not in the stack's state. An update leaves it
// behind if it is killed while DigitalOcean creates the machines. The next update would create them again.
type Stray struct {
	node    string // "" for a pool
	droplet int64
	pool    string
}

func (s Stray) String() string {
	if s.pool != "" {
		return "the workers (pool " + s.pool + ")"
	}
	return fmt.Sprintf("%s (droplet %d)", s.node, s.droplet)
}

func (s Stray) remove(ctx context.Context, cloud Droplets) error {
	if s.pool != "" {
		return cloud.RemovePool(ctx, s.pool)
	}
	return cloud.Remove(ctx, s.droplet)
}

// strays only finds machines with the names that devctl gives them, in the stack's own network. Machines of another
// stack with the same name, and your own machines in this network, are not strays.
func (l Leftovers) strays(ctx context.Context) (found []Stray, cloud Droplets, err error) {
	if l.Spec == nil || l.Spec.Provider != stacks.ProviderDigitalOcean || !l.State.Exists() {
		return nil, nil, nil
	}
	state, err := l.read(ctx)
	if err != nil {
		return nil, nil, err
	}
	cloud = l.Droplets(cmp.Or(state.token, l.Token))
	known, networks := map[string]bool{}, map[string]bool{} // IDs in the state
	for _, r := range state.resources {
		known[r.ID], networks[r.ID] = true, strings.HasSuffix(r.Type, ":Vpc")
	}
	for _, role := range []api.Role{api.RoleMain, api.RoleData} {
		tag := api.ResourceName(l.Stack, string(role))
		machines, err := cloud.Droplets(ctx, tag)
		if err != nil {
			return nil, nil, err
		}
		for _, m := range machines {
			number, ours := strings.CutPrefix(m.Name, tag+"-")
			if _, err := strconv.Atoi(number); ours && err == nil && networks[m.Network] && !known[strconv.FormatInt(m.ID, 10)] {
				found = append(found, Stray{node: string(role) + "-" + number, droplet: m.ID})
			}
		}
	}
	pools, err := cloud.Pools(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, p := range pools {
		if p.Name == api.ResourceName(l.Stack, string(api.RoleWorker)) && networks[p.Template.Network] && !known[p.ID] {
			found = append(found, Stray{pool: p.ID})
		}
	}
	return found, cloud, nil
}

// Operation is a run of the engine that changes something.
type Operation func(ctx context.Context, each func(engine.Event)) (engine.Summary, error)

// Sweeping returns an operation that runs op and deletes the strays, and whether there are any. If check is set, it returns
// an error if one of them may have data.
//
// The strays are deleted after the engine's first event, when it holds the stack's lock. By then, they may have joined the stack,
// or an update from another machine may have saved them. So they are checked again.
func (l Leftovers) Sweeping(ctx context.Context, op Operation, check func([]Stray) error) (_ Operation, found bool, err error) {
	unused := func(strays []Stray) error {
		if check == nil || len(strays) == 0 {
			return nil
		}
		err := check(strays)
		if err == nil {
			return nil
		}
		var names []string
		for _, s := range strays {
			names = append(names, s.String())
		}
		return WithNext(fmt.Errorf("an interrupted update has left behind %s, nothing was changed: %w", strings.Join(names, ", "), err),
			"wait until the other nodes have all data, delete them in DigitalOcean's control panel, then %s", "up")
	}
	first, _, err := l.strays(ctx)
	if err != nil || len(first) == 0 {
		return op, false, err
	}
	return func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		var failed error
		sweep := sync.OnceFunc(func() {
			still, cloud, err := l.strays(ctx)
			still = slices.DeleteFunc(still, func(s Stray) bool { return !slices.Contains(first, s) })
			if failed = errors.Join(err, unused(still)); failed != nil {
				return
			}
			for _, s := range still {
				l.Say("Deleting %s, which an interrupted update has left behind.", s)
				failed = errors.Join(failed, s.remove(ctx, cloud))
			}
		})
		summary, err := op(ctx, func(e engine.Event) {
			sweep()
			each(e)
		})
		return summary, errors.Join(err, failed)
	}, true, unused(first)
}

// CheckUnused returns an error if one of the strays may have data.
func (s Stack) CheckUnused(ctx context.Context, strays []Stray) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	st, err := s.API.Status(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(strays, func(s Stray) bool { return s.pool != "" }) {
		return errors.New("the workers may run your services")
	}
	for _, n := range slices.Concat(st.Nodes, st.Missing) {
		if slices.ContainsFunc(strays, func(s Stray) bool { return strconv.FormatInt(s.droplet, 10) == n.ID }) {
			return fmt.Errorf("%s has joined the stack, and may have data", n.Name)
		}
	}
	if st.Endpoint.Port > 0 && st.Redis.State != "ok" {
		return errors.New("the other nodes do not have all data")
	}
	return nil
}
