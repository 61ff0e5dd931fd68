package deploy

import (
	"context"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
)

// errRaced lets a client repeat its request, which then gets the other app's new services.
var errRaced = &api.Error{Status: http.StatusServiceUnavailable, Message: "another app has deployed at the same moment"}

// checkKeepsApps refuses a whole deployment that is not the project's, or that drops an app without naming it.
func checkKeepsApps(r *http.Request, s state.State, next api.Deployment) error {
	if r.Header.Get(api.AppHeader) != "" {
		return kind.Refuse(http.StatusConflict, "Run the command without --app.", "an app only deploys its own services")
	}
	dropped := lists.Without(owner.Dropped(s.Deployment, next.Apps), r.URL.Query()["removeApp"])
	if len(dropped) == 0 {
		return nil
	}
	hint := "List them in devctl:apps. To remove them, run `devctl up` with the stack's version of devctl."
	return kind.Refuse(http.StatusConflict, hint, "this would remove the apps %s, so nothing was changed",
		strings.Join(dropped, ", "))
}

// withApps returns the owner's services in a deployment, with the running ones of the apps that it lists.
func withApps(d api.Deployment, running []api.Service) []api.Service {
	return d.Apps.Merge("", d.Services, planner.OnEachWorker(running, d.Nodes))
}

// filesOf names the files from which the state's owner deploys.
func filesOf(s state.State) string {
	if s.App() == "" {
		return "the stack's file"
	}
	return "the app's Compose file"
}

// maxRepository limits what a client can store about its repository.
const maxRepository = 64

// noteCheckout stores where a request was sent from: its checkout, and an app's repository or the project's commit. An
// older devctl does not say that, and nor does one without git.
func (h API) noteCheckout(r *http.Request, s state.State, next api.Deployment) error {
	last := s.AppRecords[s.App()]
	now := last
	if sent := owner.Repository(r.URL.Query().Get("repository")); s.App() != "" && sent != "" && len(sent) <= maxRepository {
		now.Repository = sent.After(last.Repository)
	}
	if sent := owner.ParseCommit(r.URL.Query().Get("commit")); s.App() == "" && sent != "" {
		now.Commit = sent
	}
	if sent := api.CheckoutIn(r.URL.Query()); sent != nil {
		now.Checkout = history.Deployed(*sent, kind.Caller(r), s.Own(next.Services))
	}
	if reflect.DeepEqual(now, last) {
		return nil
	}
	return h.changeApp(r.Context(), s.App(), func(record *state.AppRecord) {
		record.Repository = now.Repository
		record.Commit = now.Commit
		record.Checkout = now.Checkout
	})
}

// changeApp changes the record of an app. An empty one is deleted.
func (h API) changeApp(ctx context.Context, app string, change func(*state.AppRecord)) error {
	return store.Change(ctx, h, discovery.AppsKey, func(all *state.AppRecords) {
		if *all == nil {
			*all = state.AppRecords{}
		}
		record := (*all)[app]
		change(&record)
		(*all)[app] = record
		if record == (state.AppRecord{}) {
			delete(*all, app)
		}
	})
}

// keepRemoved is how long the history of a removed app stays, even if it has no data.
const keepRemoved = 30 * 24 * time.Hour

// keepHistories notes which apps a deployment has removed. Their releases stay as long as their data, so that an app
// can roll back once it is listed again. s is the state before the deployment.
func (h API) keepHistories(ctx context.Context, s state.State, listed api.Apps, now time.Time) (err error) {
	removeAt := func(app string, when time.Time) {
		err = errors.Join(err, h.changeApp(ctx, app, func(record *state.AppRecord) { record.Removed = when }))
	}
	for _, app := range lists.Without(s.Apps().Names, listed.Names) {
		removeAt(app, now)
	}
	for app, record := range s.AppRecords {
		switch {
		case record.Removed.IsZero():
		case slices.Contains(listed.Names, app):
			removeAt(app, time.Time{})
		case now.Sub(record.Removed) > keepRemoved:
			err = errors.Join(err, h.forgetIfEmpty(ctx, s, app))
		}
	}
	return err
}

// forgetIfEmpty deletes the history of a removed app, unless the stack has data of one of its releases.
func (h API) forgetIfEmpty(ctx context.Context, s state.State, app string) error {
	releases, err := history.Stored(ctx, h.Store, app)
	if err != nil {
		return err
	}
	target := s.Target()
	for _, release := range releases {
		if slices.ContainsFunc(release.Services, func(one api.Service) bool { return kinds.HasData(target, one) }) {
			return nil
		}
	}
	if err := history.Forget(ctx, h.Store, app); err != nil {
		return err
	}
	return h.changeApp(ctx, app, func(record *state.AppRecord) { *record = state.AppRecord{} })
}
