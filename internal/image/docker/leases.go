package docker

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"github.com/moby/moby/api/types/volume"
	"github.com/moby/moby/client"

	"devctl/api"
	"devctl/images"
)

// A lease keeps other commands from removing images and stores that no stack uses yet. It is an empty volume with these
// labels, because CI jobs may share a Docker engine without sharing any file.
const (
	LabelLease   = "devctl.lease"   // the names of images and volumes
	labelExpires = "devctl.expires" // in RFC 3339
)

// Labels of the volumes that all stacks share. Releases that know no leases keep the images that such a volume names.
const (
	LabelCache  = "devctl.cache"
	LabelImages = "devctl.images"
)

const (
	// deploymentLease ends the lease of a deployment that was killed.
	deploymentLease = 6 * time.Hour
	// storeLease is the time for a stack to start with the store that was prepared for it.
	storeLease = time.Hour
	// imageLease keeps devctl's images while a user switches between versions, because a build takes minutes.
	imageLease = 7 * 24 * time.Hour

	leasePrefix      = "devctl.lease."
	cacheLeasePrefix = leasePrefix + "cache-"
)

// LeaseImages keeps images of services in Docker and in the workers' stores until Close. They need not exist yet.
func (e *Engine) LeaseImages(ctx context.Context, refs []string) error {
	name := leasePrefix + rand.Text()
	err := e.createLease(ctx, name, refs, deploymentLease)
	if client.IsErrConnectionFailed(err) { // a cloud stack that has all its images needs no Docker
		return nil
	}
	e.leases = append(e.leases, name) // an interrupted request may have created it
	return err
}

// endLeases ends the leases of LeaseImages.
func (e *Engine) endLeases() (err error) {
	for _, name := range e.leases {
		err = errors.Join(err, e.removeLease(context.Background(), name))
	}
	e.leases = nil
	return err
}

// LeaseCache starts or renews a lease of devctl's own images and stores. The caller holds the cache lock.
func (e *Engine) LeaseCache(ctx context.Context, all []images.Image, stores ...string) error {
	var names []string
	for _, img := range append(OwnBases(all), all...) {
		names = append(names, img.Ref)
	}
	if err := e.renewLease(ctx, names, imageLease); err != nil || len(stores) == 0 {
		return err
	}
	return e.renewLease(ctx, stores, storeLease)
}

func (e *Engine) renewLease(ctx context.Context, names []string, life time.Duration) error {
	name := cacheLeasePrefix + api.HashOf(strings.Join(names, " "))[:12]
	if err := e.removeLease(ctx, name); err != nil { // labels cannot change
		return err
	}
	return e.createLease(ctx, name, names, life)
}

func (e *Engine) createLease(ctx context.Context, name string, kept []string, life time.Duration) error {
	labels := map[string]string{
		LabelLease:   strings.Join(kept, " "),
		labelExpires: time.Now().Add(life).Format(time.RFC3339),
	}
	if strings.HasPrefix(name, cacheLeasePrefix) {
		labels[LabelCache], labels[LabelImages] = "true", labels[LabelLease]
	}
	_, err := e.Query(ctx, "reserve images", e.API.VolumeCreate, client.VolumeCreateOptions{Name: name, Labels: labels})
	return err
}

func (e *Engine) removeLease(ctx context.Context, name string) error {
	return e.Call(ctx, "release reserved images", func(ctx context.Context) error {
		return e.RemoveVolume(ctx, name)
	})
}

// Leased returns the images and stores that have a lease. It removes the leases that have expired.
func (e *Engine) Leased(ctx context.Context) ([]string, error) { return e.SweepLeases(ctx, expired) }

// EndCacheLeases ends the leases of LeaseCache, and returns the images that deployments have leased.
func (e *Engine) EndCacheLeases(ctx context.Context) ([]string, error) {
	return e.SweepLeases(ctx, func(lease volume.Volume) bool {
		return expired(lease) || strings.HasPrefix(lease.Name, cacheLeasePrefix)
	})
}

func expired(lease volume.Volume) bool {
	end, err := time.Parse(time.RFC3339, lease.Labels[labelExpires])
	return err != nil || end.Before(time.Now())
}

// SweepLeases removes the leases that have ended, and returns the images and stores of the others.
func (e *Engine) SweepLeases(ctx context.Context, ended func(volume.Volume) bool) (kept []string, _ error) {
	found, err := e.Volumes(ctx, "list reserved images", Labelled(LabelLease))
	if err != nil {
		return nil, err
	}
	for _, lease := range found {
		if !ended(lease) {
			kept = append(kept, strings.Fields(lease.Labels[LabelLease])...)
		} else if err := e.removeLease(ctx, lease.Name); err != nil {
			return nil, err
		}
	}
	return kept, nil
}
