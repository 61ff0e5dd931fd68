package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/internal/api/servicekey"
	"devctl/internal/base/lists"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
)

// keepMarks stores the marks of the generated secrets that existing data may depend on, before the secrets are deleted.
// The map has their values by key. s is the state before a deployment.
func (h API) keepMarks(ctx context.Context, s state.State, releases []history.Release, secrets map[string]string) error {
	key := discovery.SecretKey(servicekey.SecretDataMarks)
	stored, unchanged, err := h.readKeys(ctx, []string{key})
	if err != nil {
		return err
	}

	marks := servicekey.ParseDataMarks(stored[key])
	before := state.Encode(marks)
	if s.Deployment != nil { // it may have written data, although it has not become a release
		addMarks(marks, s.Deployment.Services, secrets)
	}
	for _, release := range releases { // the secrets of the last one win
		addMarks(marks, release.Services, secrets)
	}
	existing := lists.Map(kinds.AllData(s.Facts()), kinds.Data.String)
	maps.DeleteFunc(marks, func(data string, _ map[string]string) bool { return !slices.Contains(existing, data) })
	after := state.Encode(marks)
	if after == before {
		return nil
	}

	done, err := h.Commit(ctx, unchanged, clientv3.OpPut(key, after))
	if err == nil && !done {
		err = fmt.Errorf("another deployment has changed %s", servicekey.SecretDataMarks)
	}
	return err
}

// addMarks gives the data of services the marks of their secrets. A service may also keep its data in those that it
// depends on.
func addMarks(marks servicekey.DataMarks, services []api.Service, secrets map[string]string) {
	release := api.Deployment{Services: services}
	for _, service := range services {
		used := kinds.DataOf(service)
		for _, on := range service.DependsOn {
			if other := release.Service(on.Service); other != nil {
				used = append(used, kinds.DataOf(*other)...)
			}
		}

		for place, text := range secretref.Texts(service) {
			for key := range secretKeysIn(text) {
				mark, generated := servicekey.Mark(secrets[key])
				if !generated {
					continue
				}
				for _, data := range used {
					if marks[data] == nil {
						marks[data] = map[string]string{}
					}
					marks[data][service.Name+" "+place] = mark
				}
			}
		}
	}
}
