package environments

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/lists"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// keeper removes environments, on request and when they expire.
type keeper struct {
	kind.Controller
	due wake.Signal // holds a value when a database may be left to delete
}

func newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{Controller: c, due: wake.New()}
	return kind.Keeper{
		Key: Key, Wakes: true, Pass: k.pass, Work: k.work,
		Routes: []kind.Route{{Method: http.MethodDelete, Path: api.PathEnvironments, Role: api.Previewer, Changes: kind.NoData, Handle: k.delete}},
	}
}

// delete marks an environment. The leader then removes it.
func (k keeper) delete(w http.ResponseWriter, r *http.Request) error {
	name, at := r.URL.Query().Get("name"), -1
	err := Key.Change(r.Context(), k.Store, func(all *List) {
		if at = all.index(name); at >= 0 {
			(*all)[at].Removing = true
		}
	})
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	if at >= 0 {
		k.Record(r, "removal of environment %s requested", name)
	}
	return httpbody.OK(w, struct{}{})
}

// pass marks the environments that have expired, and forgets those of which nothing is left. Only the next pass sees the
// result, so all keepers of one pass have the same environments.
func (k keeper) pass(ctx context.Context, l kind.Leader, now kind.State) (news []api.Event, _ error) {
	var errs []error
	for _, e := range Key.In(now.Values) {
		switch {
		case !e.Removing && now.Time.Before(e.Expires):
		case !e.Removing:
			errs = append(errs, expire(ctx, l, e))
			news = append(news, api.Event{Level: kind.Info, Message: "environment " + e.Name + " has expired"})
		case Remains(e, now) == "":
			errs = append(errs, forget(ctx, l, e))
			news = append(news, api.Event{Level: kind.Info, Message: "environment " + e.Name + " is removed"})
		default:
			errs = append(errs, l.ForgetGoneVolumes(ctx, now, now.Target().Deployment, e.Owns))
			k.due.Send()
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("remove environments: %w", err)
	}
	return news, nil
}

// expire marks an environment, unless a deployment has just given it more time.
func expire(ctx context.Context, l kind.Leader, e api.Environment) error {
	return Key.Change(ctx, l.Store, func(all *List) {
		if at := all.index(e.Name); at >= 0 && (*all)[at].Expires.Equal(e.Expires) {
			(*all)[at].Removing = true
		}
	})
}

func forget(ctx context.Context, l kind.Leader, e api.Environment) error {
	return Key.Change(ctx, l.Store, func(all *List) {
		*all = slices.DeleteFunc(*all, func(other api.Environment) bool { return other.ID == e.ID })
	})
}

// Remains says what the removal of an environment waits for, or returns "".
func Remains(e api.Environment, now kind.State) string {
	if a, found := instanceOf(e, now.Assignments); found {
		return a.Node + " to stop " + a.Service
	}
	if name := serverOf(e, now.Stored().Servers); name != "" {
		return "the nodes to delete server " + name
	}
	if volumes := volumesOf(e, now.Volumes); len(volumes) > 0 {
		node, _ := api.SplitLocation(now.Volumes[volumes[0]])
		return node + " to delete volume " + volumes[0]
	}
	if databases := databasesOf(e, now); len(databases) > 0 {
		return databases[0].awaited()
	}
	return ""
}

// instanceOf finds a unit that may still use the data of an environment.
func instanceOf(e api.Environment, current []api.Assignment) (api.Assignment, bool) {
	return lists.Find(current, func(a api.Assignment) bool {
		return a.Instance != nil && (e.Has(a.Service) || slices.ContainsFunc(a.Instance.Volumes, e.Owns))
	})
}

// serverOf returns a Redis server of an environment, or "". The servers' keeper deletes it with its volumes, before the
// other volumes go.
func serverOf(e api.Environment, servers []api.RedisServer) string {
	for _, s := range servers {
		if s.Environment == e.Name {
			return s.Name
		}
	}
	return ""
}

// volumesOf returns the volumes of an environment, also those that only its earlier versions had.
func volumesOf(e api.Environment, locations map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(locations)), func(name string) bool { return !e.Owns(name) })
}

// discards returns the units that delete the volumes of removed environments, after their services have ended.
func discards(d api.Target, current []api.Assignment) (out []kind.Unit) {
	for _, e := range d.Environments {
		if _, runs := instanceOf(e, current); runs || !e.Removing || serverOf(e, d.Servers) != "" {
			continue
		}
		for _, volume := range volumesOf(e, d.Volumes) {
			node, _ := api.SplitLocation(d.Volumes[volume]) // if its disk is lost, the unit finds nothing on the new one
			unit := units.Discard(volume, "local-fs.target", d.Disks[node].ID)
			out = append(out, kind.Once(node, volume, unit, "environment "+e.Name+" is being removed"))
		}
	}
	return out
}
