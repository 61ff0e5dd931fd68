package history

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
)

// request is the last change of an app's services. It waits in etcd until they work, and become a release.
type request struct {
	Services api.ServiceVersions `json:"services"`
	Source   api.Source          `json:"source"`
}

func requestKey(app string) string { return discovery.RequestPrefix + app }

// Request returns the key and the value that give a source to the release of these services. They belong into the
// transaction of the deployment, because the leader may add the release right after it.
func Request(app string, services []api.Service, source api.Source) (key, value string) {
	return requestKey(app), state.Encode(request{Services: versionsOf(services), Source: source})
}

// sourceOf returns who has requested these services. That is unknown if a controller of 0.7.0 has stored them.
func sourceOf(ctx context.Context, db *store.Store, app string, services []api.Service) (api.Source, error) {
	resp, err := db.Get(ctx, requestKey(app))
	if err != nil {
		return api.Source{}, fmt.Errorf("read who has deployed: %w", err)
	}

	var last request
	if err := store.Decode(resp.Kvs, &last); err != nil || !maps.Equal(last.Services, versionsOf(services)) {
		return api.Source{}, err
	}
	return last.Source, nil
}

// Differing returns the names of the services that a deployment adds, changes or removes.
func Differing(before, after []api.Service) []string {
	return differingKeys(versionsOf(before), versionsOf(after))
}

// Few lists names for an event, which stays one short line on a stack with many services.
func Few(names []string) string {
	const most = 5
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
