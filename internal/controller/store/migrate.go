package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/controller/state"
	"devctl/internal/etcd/discovery"
)

const etcdData = "the stack's data in etcd"

// Migrate gives the records of earlier releases today's form. A controller calls it when it starts to lead, so it covers
// upgraded stacks and restored snapshots. Each step can be repeated, and writes what the last release reads too.
// If the keys have a newer format, it fails, so that another controller leads.
func (t *Term) Migrate(ctx context.Context) error {
	if err := t.markFormat(ctx); err != nil {
		return fmt.Errorf("store the format of the keys: %w", err)
	}
	if err := t.splitToldUnits(ctx); err != nil {
		return fmt.Errorf("store the reported units by node: %w", err)
	}
	if err := t.renewTaskVersions(ctx); err != nil {
		return fmt.Errorf("convert the versions of old runs: %w", err)
	}
	return nil
}

func (t *Term) markFormat(ctx context.Context) error {
	return Update(ctx, t, api.FormatKey, func(stored *int) error {
		found := *stored
		*stored = version.KeysFormat
		return version.CheckFormat(etcdData, found, version.KeysFormat)
	})
}

// splitToldUnits moves the units in ToldKey to a key for each node.
func (t *Term) splitToldUnits(ctx context.Context) error {
	told, _, _, err := discovery.Get[state.Told](ctx, t.Etcd, discovery.ToldKey)
	if err != nil || len(told.Units) == 0 {
		return err
	}

	for key, part := range PartsOf(told.Units) {
		if err := t.Write(ctx, clientv3.OpPut(key, state.Encode(part))); err != nil {
			return err
		}
	}
	return Change(ctx, t, discovery.ToldKey, func(stored *state.Told) { stored.Units = nil })
}

// renewTaskVersions converts the versions that also cover a task's dependencies. Otherwise a task that runs once would run again.
func (t *Term) renewTaskVersions(ctx context.Context) error {
	deployed, _, found, err := discovery.Get[api.Deployment](ctx, t.Etcd, discovery.DeploymentKey)
	if err != nil || !found {
		return err
	}
	worked, _, _, err := discovery.Get[state.Worked](ctx, t.Etcd, discovery.ServicesKey) // a rollback returns to these
	if err != nil {
		return err
	}

	renewed := map[string]string{}
	for _, s := range slices.Concat(deployed.Services, worked.Services) {
		renewed[state.HashOf(s)] = state.VersionOf(s)
	}
	renew := func(stored string) string { return cmp.Or(renewed[stored], stored) }

	return Change(ctx, t, discovery.RunsKey, func(runs *state.Runs) {
		for name, stored := range runs.Succeeded {
			runs.Succeeded[name] = renew(stored)
		}
		for name, last := range runs.Last {
			last.Version = renew(last.Version)
			runs.Last[name] = last
		}
		for i := range runs.Due {
			runs.Due[i].Version = renew(runs.Due[i].Version)
		}
	})
}
