package docker

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/volume"
	"github.com/moby/moby/client"

	"devctl/images"
)

// endLeasesOf ends the leases of all images and stores with this text in their names.
func endLeasesOf(t *testing.T, e *Engine, text string) {
	t.Helper()
	matches := func(lease volume.Volume) bool { return strings.Contains(lease.Labels[LabelLease], text) }
	if _, err := e.SweepLeases(context.Background(), matches); err != nil {
		t.Error(err)
	}
}

func TestLeaseOfKilledCommandExpires(t *testing.T) {
	const name = leasePrefix + "lckilled"
	e := connect(t)
	if err := e.createLease(t.Context(), name, []string{"lckilled"}, -time.Second); err != nil {
		t.Fatal(err)
	}
	if leased, err := e.Leased(t.Context()); err != nil || slices.Contains(leased, "lckilled") {
		t.Errorf("leased are %v: %v", leased, err)
	}
	if _, err := e.API.VolumeInspect(t.Context(), name, client.VolumeInspectOptions{}); !errdefs.IsNotFound(err) {
		t.Errorf("its volume exists: %v", err)
	}
}

func TestImagesNeedNoLeaseWithoutDocker(t *testing.T) {
	t.Setenv("DOCKER_HOST", "unix://"+filepath.Join(t.TempDir(), "none"))
	e, err := Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	err = e.LeaseImages(t.Context(), []string{"web"})
	if err = errors.Join(err, ReleaseImages(t.Context(), "lcnone", nil)); err != nil {
		t.Error(err)
	}
}

// TestReleasesSeeLeasedImages asks like a release that knows no leases, before it removes images.
func TestReleasesSeeLeasedImages(t *testing.T) {
	const ref = "localhost/lcreleased:1"
	e := connect(t)
	t.Cleanup(func() { endLeasesOf(t, e, ref) })
	if err := e.LeaseCache(t.Context(), []images.Image{{Ref: ref}}); err != nil {
		t.Fatal(err)
	}
	options := client.VolumeListOptions{Filters: Labelled("devctl.cache=true", "devctl.images="+ref)}
	if found, err := e.API.VolumeList(t.Context(), options); err != nil || len(found.Items) != 1 {
		t.Errorf("%d volumes name the image, want 1: %v", len(found.Items), err)
	}
}
