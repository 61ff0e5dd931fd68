package history

import (
	"context"
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
)

// Deployed returns what the stack keeps of the checkout from which a caller has deployed services.
func Deployed(checkout api.Checkout, caller string, services []api.Service) *state.Checkout {
	return &state.Checkout{
		Commit:        checkout.Commit,
		Secrets:       checkout.Secrets,
		VariableFiles: checkout.VariableFiles,
		Caller:        caller,
		Version:       versionOfAll(services),
	}
}

func versionOfAll(services []api.Service) string {
	return api.HashOf(state.Encode(versionsOf(services)))
}

// Running returns the checkout that the services of the state's owner come from, as a caller sees it. After a rollback,
// its commit is that of the release. Its secrets stay, as those of the services do.
func Running(ctx context.Context, db *store.Store, s state.State, caller string) (api.Checkout, error) {
	if s.Deployment == nil {
		return api.Checkout{}, nil
	}
	services := s.Own(s.Deployment.Services)

	var last state.Checkout
	if stored := s.AppRecords[s.App()].Checkout; stored != nil {
		last = *stored
	}
	if last.Version != versionOfAll(services) {
		source, err := releasedFrom(ctx, db, s, services)
		if err != nil {
			return api.Checkout{}, err
		}
		last.Commit = source.Commit
		last.Caller = source.Caller
	}

	checkout := api.Checkout{Commit: last.Commit, Secrets: last.Secrets, VariableFiles: last.VariableFiles}
	if last.Caller != caller {
		checkout.Colleague = last.Caller
	}
	return checkout, nil
}

// releasedFrom returns the source of the last release with these services. It is empty if there is none.
func releasedFrom(ctx context.Context, db *store.Store, s state.State, services []api.Service) (api.Source, error) {
	all, err := Releases(ctx, db, s)
	if err != nil {
		return api.Source{}, err
	}

	running := versionsOf(services)
	for _, release := range slices.Backward(all) {
		if maps.Equal(versionsOf(release.Services), running) {
			return release.Source, nil
		}
	}
	return api.Source{}, nil
}
