package localcloud

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/volume"
	"github.com/moby/moby/client"

	"devctl/images"
	"devctl/internal/clouds/localcloud/localcloudtest"
	"devctl/internal/image/docker"
	"devctl/test/size"
)

func TestArtifactsAreMadeOnce(t *testing.T) {
	size.Long(t, "it fills image stores")
	c := connect(t)
	set, err := localcloudtest.Set()
	if err != nil {
		t.Fatal(err)
	}
	// Use a separate store, so that no nodes of other tests use it.
	set.Store = strings.Replace(set.Store, "lctest-", "lctest2-", 1)
	old := "lctest2-artifacts-000000000000"
	for _, name := range []string{set.Store, old} {
		if err := c.RemoveVolume(t.Context(), name); err != nil {
			t.Fatal(err)
		}
		// Create it without content, like an interrupted run.
		if _, err := c.API.VolumeCreate(t.Context(), client.VolumeCreateOptions{Name: name, Labels: map[string]string{labelCache: "true"}}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := c.RemoveVolume(context.Background(), name); err != nil {
				t.Error(err)
			}
		})
	}
	t.Cleanup(func() { endLeasesOf(t, c, set.Store) })
	ensure := func() (filled int) {
		t.Helper()
		var lines []string
		if err := c.EnsureArtifacts(t.Context(), set, func(line string) { lines = append(lines, line) }); err != nil {
			t.Fatal(err)
		}
		for _, l := range lines {
			if strings.HasPrefix(l, "image store: filled in ") {
				filled++
			}
		}
		return filled
	}
	if filled := ensure(); filled != 1 {
		t.Errorf("a half-filled store was filled %d times, want 1", filled)
	}
	if filled := ensure(); filled != 0 {
		t.Errorf("a complete store was filled %d times, want 0", filled)
	}
	found, err := c.API.VolumeList(t.Context(), client.VolumeListOptions{Filters: docker.Labelled(labelCache + "=true")})
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(found.Items, func(v volume.Volume) bool { return v.Name == old }) {
		t.Error("the store of earlier sources is still there")
	}
	if exists, err := c.HasArtifacts(t.Context(), set.Node.Ref, set.Store); err != nil || !exists {
		t.Errorf("HasArtifacts: %v, %v, want true", exists, err)
	}
	if exists, err := c.HasArtifacts(t.Context(), set.Node.Ref, old); err != nil || exists {
		t.Errorf("HasArtifacts of a volume that is gone: %v, %v, want false", exists, err)
	}
}

// TestStacksWithOtherImages lets a stack stay with its images while another one gets newer ones twice. Each of them must then be
// able to change to the other's store, where its new nodes first run its old images.
func TestStacksWithOtherImages(t *testing.T) {
	size.Long(t, "it fills image stores")
	c := connect(t)
	shared, err := localcloudtest.Set()
	if err != nil {
		t.Fatal(err)
	}
	const repository, stores = "localhost/lctest3/service", "lctest3-artifacts-"
	clean := func() {
		ctx := context.Background()
		endLeasesOf(t, c, "lctest3")
		for _, version := range []string{"1", "2", "3", "4"} {
			store := stores + version
			err := errors.Join(c.RemoveContainer(ctx, "devctl-fill-"+store), c.removeVolume(ctx, "remove "+store, store))
			if err != nil {
				t.Error(err)
			}
		}
		if err := c.RemoveImages(ctx, repository); err != nil {
			t.Error(err)
		}
	}
	clean() // a store that an earlier run has left would keep its image from being built
	t.Cleanup(clean)
	ensure := func(version string, want ...string) *images.Set {
		t.Helper()
		set := *shared
		set.Store = stores + version
		set.Services = []images.Image{{Name: "service", Ref: repository + ":" + version, Files: []images.File{
			{Name: "Containerfile", Mode: 0o644, Data: []byte("FROM scratch\nCOPY Containerfile /" + version + "\n")},
		}}}
		if err := c.EnsureArtifacts(t.Context(), &set, func(line string) { t.Log(line) }); err != nil {
			t.Fatal(err)
		}
		stored, err := c.storedImages(t.Context(), &set)
		slices.Sort(stored)
		if got := strings.Fields(strings.ReplaceAll(strings.Join(stored, " "), repository+":", "")); err != nil || !slices.Equal(got, want) {
			t.Errorf("store %s has the versions %v, want %v: %v", version, got, want, err)
		}
		return &set
	}
	err = c.withHelper(t.Context(), ensure("1", "1"), nil, func(string) error { // it uses the store, like a node
		ensure("2", "1", "2")
		endLeasesOf(t, c, "lctest3")
		ensure("3", "1", "2", "3")
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	ensure("1", "1", "3") // no stack has version 2

	ensure("4", "1", "3", "4")
	if exists, err := c.HasArtifacts(t.Context(), shared.Node.Ref, stores+"3"); err != nil || !exists {
		t.Errorf("a store was removed before its stack could start: %v", err)
	}
}
