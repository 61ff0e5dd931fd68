package deploy

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
)

// errRaced lets a client repeat its request, which then gets the other app's new services.
var errRaced = &api.Error{Status: http.StatusServiceUnavailable, Message: "another app has deployed at the same moment"}

// checkKnowsApps refuses a whole deployment that is not the owner's. An older devctl would also drop the list of apps.
func checkKnowsApps(r *http.Request, s state.State) error {
	if r.Header.Get(api.AppHeader) != "" {
		return kind.Refuse(http.StatusConflict, "Run the command without --app.", "an app only deploys its own services")
	}
	if sender := api.VersionOf(r.Header); len(s.Apps().Names) > 0 && version.Before(sender, "0.5.0") {
		return kind.Refuse(http.StatusConflict, "Upgrade devctl.", "devctl %s would remove the apps %s, so nothing was changed",
			sender, strings.Join(s.Apps().Names, ", "))
	}
	return nil
}

// withApps returns the owner's services in a deployment, with the running ones of the apps that it lists.
func withApps(d api.Deployment, running []api.Service) []api.Service {
	return d.Apps.Merge("", d.Services, plan.OnEachWorker(running, d.Nodes))
}

// ofApp returns the end of a message that names the state's app, if it has one.
func ofApp(s state.State) string {
	if s.App() == "" {
		return ""
	}
	return " of app " + s.App()
}

// forgetApps deletes the histories of the apps that are no longer listed. Their images and secrets are not kept.
func (h API) forgetApps(ctx context.Context, before state.State, now api.Apps) (err error) {
	for _, app := range before.Apps().Names {
		if !slices.Contains(now.Names, app) {
			err = errors.Join(err, history.Forget(ctx, h.Store, app))
		}
	}
	return err
}
