package clitest

import (
	"context"
	"slices"
	"strings"

	"devctl/internal/clouds/digitalocean"
)

// FakeDroplets are the main and data droplets of an account.
type FakeDroplets struct {
	All        []digitalocean.Droplet
	KnownPools []digitalocean.Pool
}

func (f *FakeDroplets) Pools(context.Context) ([]digitalocean.Pool, error) { return f.KnownPools, nil }

func (f *FakeDroplets) RemovePool(_ context.Context, id string) error {
	f.KnownPools = slices.DeleteFunc(f.KnownPools, func(p digitalocean.Pool) bool { return p.ID == id })
	return nil
}

func (f *FakeDroplets) Droplets(_ context.Context, tag string) ([]digitalocean.Droplet, error) {
	var tagged []digitalocean.Droplet
	for _, m := range f.All {
		if strings.HasPrefix(m.Name, tag) || m.Name == "jump-host" && strings.HasSuffix(tag, "-data") {
			tagged = append(tagged, m)
		}
	}
	return tagged, nil
}

func (f *FakeDroplets) Remove(_ context.Context, id int64) error {
	f.All = slices.DeleteFunc(f.All, func(m digitalocean.Droplet) bool { return m.ID == id })
	return nil
}

func (f *FakeDroplets) RemoveTag(ctx context.Context, name string) (bool, error) {
	tagged, err := f.Droplets(ctx, name)
	return len(tagged) > 0, err
}

func (f *FakeDroplets) Ids() []int64 {
	var ids []int64
	for _, m := range f.All {
		ids = append(ids, m.ID)
	}
	return ids
}
