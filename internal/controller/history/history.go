// Package history keeps the last sets of services that have worked, and describes how they differ.
package history

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
)

// API shows the history.
type API struct{ server.Backend }

// Routes returns its part of the controllers' API.
func (h API) Routes() []kind.Route {
	return []kind.Route{{Method: http.MethodGet, Path: api.PathHistory, Role: api.Viewer, Handle: h.getHistory}}
}

// MaxReleases is how many releases each app keeps, with their images and secrets.
const MaxReleases = 10

// Release is a set of services that has worked.
type Release struct {
	Number   int           `json:"number"`
	Time     time.Time     `json:"time,omitzero"`
	Services []api.Service `json:"services"`
	Source   api.Source    `json:"source,omitzero"`
	Failed   string        `json:"failed,omitempty"` // as in an api.Release
}

// prefixOf returns the start of the keys with the releases of an app, or of the stack's owner.
func prefixOf(app string) string {
	if app == "" {
		return discovery.HistoryPrefix
	}
	return discovery.AppHistoryPrefix + app + "/"
}

func releaseKey(app string, number int) string { return fmt.Sprintf("%s%010d", prefixOf(app), number) }

// versionsOf returns what tells releases apart. Restarts, stops and new workers do not.
func versionsOf(services []api.Service) api.ServiceVersions {
	out := api.ServiceVersions{}
	for _, s := range planner.OnEachWorker(services, nil) {
		s.Control = api.Control{}
		out[s.Name] = state.HashOf(s)
	}
	return out
}

// Stored returns the releases of an app as etcd has them, the oldest first. The stack need not list the app.
func Stored(ctx context.Context, db *store.Store, app string) ([]Release, error) {
	return read(ctx, db, prefixOf(app))
}

func read(ctx context.Context, db *store.Store, prefix string) ([]Release, error) {
	resp, err := db.Get(ctx, prefix, clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("read the history: %w", err)
	}
	all := make([]Release, len(resp.Kvs))
	for i := range all {
		if err := store.Decode(resp.Kvs[i:], &all[i]); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Releases returns the history of the state's app, the oldest first. Without one, it begins with the services that worked last.
func Releases(ctx context.Context, db *store.Store, s state.State) ([]Release, error) {
	all, err := Stored(ctx, db, s.App())
	if err != nil {
		return nil, err
	}
	for i := range all { // a project may have become an app
		all[i].Services = s.Own(all[i].Services)
	}
	if worked := s.OwnWorked(); len(all) == 0 && worked != nil && len(worked.Services) > 0 {
		all = append(all, Release{Number: 1, Services: worked.Services})
	}
	return all, nil
}

// OfAllApps returns the releases of the project and of all apps, also of removed ones.
func OfAllApps(ctx context.Context, db *store.Store, s state.State) ([]Release, error) {
	all, err := Releases(ctx, db, s.Of(""))
	if err != nil {
		return nil, err
	}
	ofApps, err := read(ctx, db, discovery.AppHistoryPrefix)
	if s.Worked != nil { // an app that was a project has no stored release yet
		all = append(all, Release{Services: s.Owners().Others(owner.Project, s.Worked.Services)})
	}
	return append(all, ofApps...), err
}

// Forget deletes the history of an app.
func Forget(ctx context.Context, db *store.Store, app string) error {
	_, err := db.Commit(ctx, nil, clientv3.OpDelete(prefixOf(app), clientv3.WithPrefix()), clientv3.OpDelete(requestKey(app)))
	return err
}

// Add adds services that work to the history, unless it ends with them. It returns the last release, and the event
// if that is new.
func Add(ctx context.Context, term *store.Term, s state.State, services []api.Service) (Release, []api.Event, error) {
	all, err := Releases(ctx, term.Store, s)
	if err != nil {
		return Release{}, nil, err
	}
	var last Release
	var changes []clientv3.Op
	if len(all) > 0 {
		last = all[len(all)-1]
		changes = append(changes, clientv3.OpPut(releaseKey(s.App(), last.Number), state.Encode(last))) // the first one may not be stored yet
	}
	news := versionsOf(services).Since(versionsOf(last.Services))
	if len(news) == 0 {
		return last, nil, nil
	}

	next := Release{Number: last.Number + 1, Time: time.Now().UTC().Truncate(time.Second), Services: services}
	if next.Source, err = sourceOf(ctx, term.Store, s.App(), services); err != nil {
		return Release{}, nil, err
	}
	for _, old := range all[:max(0, len(all)+1-MaxReleases)] {
		changes = append(changes, clientv3.OpDelete(releaseKey(s.App(), old.Number)))
	}
	changes = append(changes, clientv3.OpPut(releaseKey(s.App(), next.Number), state.Encode(next)))
	if err := term.Write(ctx, changes...); err != nil {
		return Release{}, nil, fmt.Errorf("store release %d: %w", next.Number, err)
	}

	name := fmt.Sprint("release ", next.Number)
	if s.App() != "" {
		name += " of app " + s.App()
	}
	message := name + " is live"
	if to := next.Source.RollbackTo; to > 0 {
		message += fmt.Sprint(" as a rollback to release ", to)
	}
	return next, []api.Event{{Level: kind.Info, Message: message + ": it " + Few(news)}}, nil
}

// MarkFailed notes in a release of an app that one of its services has failed.
func MarkFailed(ctx context.Context, term *store.Term, app string, release Release, service string) error {
	release.Failed = service
	if err := term.Write(ctx, clientv3.OpPut(releaseKey(app, release.Number), state.Encode(release))); err != nil {
		return fmt.Errorf("note the failure of release %d: %w", release.Number, err)
	}
	return nil
}

// ImagesOf returns the images that releases need.
func ImagesOf(all []Release) (refs []string) {
	for _, r := range all {
		for _, s := range r.Services {
			if refs = append(refs, s.Image); s.Copies.Image != "" {
				refs = append(refs, s.Copies.Image)
			}
		}
	}
	slices.Sort(refs)
	return slices.Compact(refs)
}

// getHistory lists the releases. Viewers may ask, so it shows no value that could be a secret.
func (h API) getHistory(w http.ResponseWriter, r *http.Request) error {
	s, err := h.Read(r.Context())
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}
	if s, err = server.ForApp(r, s); err != nil {
		return err
	}
	all, err := Releases(r.Context(), h.Store, s)
	if err != nil {
		return h.Unavailable(r.Context(), err)
	}

	out := api.History{Deployed: s.Base(), Releases: []api.Release{}, Apps: s.Apps().Names, App: s.App()}
	var own []api.Service
	if s.Deployment != nil {
		own = s.Own(s.Deployment.Services)
		out.Services = versionsOf(own)
		for _, service := range own {
			if service.Control.Stopped && !s.Resumes(service.Name) {
				out.Stopped = append(out.Stopped, service.Name)
			}
		}
	}

	var before Release
	for _, one := range all {
		next := api.Release{Number: one.Number, Time: one.Time, Services: versionsOf(one.Services), Source: one.Source}
		next.Failed = one.Failed
		next.RollbackChanges = changesBetween(own, one.Services)
		next.Tasks = slices.Sorted(maps.Keys(state.TasksOf(one.Services)))
		if before.Number == one.Number-1 {
			next.Changes = changesBetween(before.Services, one.Services)
		}
		out.Releases, before = append(out.Releases, next), one
	}
	return server.Reply(w, out)
}

// changesBetween returns what a release does to the services before it.
func changesBetween(before, after []api.Service) (out []api.ServiceChange) {
	old, now := api.Deployment{Services: before}, api.Deployment{Services: after}
	for _, name := range differingKeys(versionsOf(before), versionsOf(after)) {
		switch a, b := old.Service(name), now.Service(name); {
		case a == nil:
			out = append(out, api.ServiceChange{Service: name, Action: "adds", Details: []string{"image: " + b.Outline().Image}})
		case b == nil:
			out = append(out, api.ServiceChange{Service: name, Action: "removes"})
		default:
			variables := lists.Union(differingKeys(a.Environment, b.Environment), differingKeys(a.Process.Texts, b.Process.Texts))
			out = append(out, api.ServiceChange{Service: name, Action: "changes", Details: differences(*a, *b), Variables: variables})
		}
	}
	return out
}

// differences names the settings in which two versions of a service differ. Viewers read them, and even a command or a label may
// contain a password. So only the settings that are listed here show their values.
func differences(a, b api.Service) (out []string) {
	for _, field := range differingKeys(fieldsOf(a), fieldsOf(b)) {
		switch field {
		case "origin", "secretTexts", "control", "archive", "claims", "expanded": // no Compose file has them
		case "image":
			if from, to := a.Outline().Image, b.Outline().Image; from != to {
				out = append(out, fmt.Sprintf("image: %s → %s", from, to))
			} else {
				out = append(out, "image: another version of "+to)
			}
		case "instances":
			out = append(out, fmt.Sprintf("instances: %d → %d", a.Instances, b.Instances))
		case "environment":
			out = append(out, "environment: "+strings.Join(differingKeys(a.Environment, b.Environment), ", "))
		default:
			out = append(out, field)
		}
	}
	return out
}

// fieldsOf returns the JSON of each field of a service, by its name.
func fieldsOf(s api.Service) map[string]string {
	var fields map[string]json.RawMessage
	_ = json.Unmarshal([]byte(state.Encode(s)), &fields) // it is an object
	out := map[string]string{}
	for name, value := range fields {
		out[name] = string(value)
	}
	return out
}

// differingKeys returns the keys that have another value in each map, or that only one has, sorted.
func differingKeys(a, b map[string]string) []string {
	return lists.Filter(lists.Keys(a, b), func(key string) bool {
		before, had := a[key]
		after, has := b[key]
		return had != has || before != after
	})
}
