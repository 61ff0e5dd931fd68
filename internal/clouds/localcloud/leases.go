package localcloud

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"

	"devctl/api"
	"devctl/images"
)

// A lease keeps other commands from removing images and stores that no stack uses yet. It is an empty volume with these
// labels, because CI jobs may share a Docker engine without sharing any file.
const (
	labelLease   = "devctl.lease"   // the names of images and volumes
	labelExpires = "devctl.expires" // in RFC 3339
)

const (
	// deploymentLease ends the lease of a deployment that was killed.
	deploymentLease = 6 * time.Hour
	// cacheLease is the time for a stack to start with the images that were prepared for it.
	cacheLease = time.Hour

	leasePrefix      = "devctl.lease."
	cacheLeasePrefix = leasePrefix + "cache-"
)

// LeaseImages keeps images of services in Docker and in the workers' stores until Close. They need not exist yet.
func (c *Cloud) LeaseImages(ctx context.Context, refs []string) error {
	name := leasePrefix + rand.Text()
	err := c.createLease(ctx, name, refs, deploymentLease)
	if client.IsErrConnectionFailed(err) { // a cloud stack that has all its images needs no Docker
		return nil
	}
	c.leases = append(c.leases, name) // an interrupted request may have created it
	return err
}

// endLeases ends the leases of LeaseImages.
func (c *Cloud) endLeases() (err error) {
	for _, name := range c.leases {
		err = errors.Join(err, c.removeLease(context.Background(), name))
	}
	c.leases = nil
	return err
}

// leaseCache starts or renews a lease of devctl's own images and stores. The caller holds the cache lock.
func (c *Cloud) leaseCache(ctx context.Context, all []images.Image, stores ...string) error {
	names := stores
	for _, img := range append(ownBases(all), all...) {
		names = append(names, img.Ref)
	}
	name := cacheLeasePrefix + api.HashOf(strings.Join(names, " "))[:12]
	if err := c.removeLease(ctx, name); err != nil { // labels cannot change
		return err
	}
	return c.createLease(ctx, name, names, cacheLease)
}

func (c *Cloud) createLease(ctx context.Context, name string, kept []string, life time.Duration) error {
	labels := map[string]string{
		labelLease:   strings.Join(kept, " "),
		labelExpires: time.Now().Add(life).Format(time.RFC3339),
	}
	_, err := query(ctx, c, "reserve images", c.docker.VolumeCreate, volume.CreateOptions{Name: name, Labels: labels})
	return err
}

func (c *Cloud) removeLease(ctx context.Context, name string) error {
	return c.call(ctx, "release reserved images", func(ctx context.Context) error {
		return c.docker.VolumeRemove(ctx, name, true)
	})
}

// leased returns the images and stores that have a lease. It removes the leases that have expired.
func (c *Cloud) leased(ctx context.Context) ([]string, error) { return c.sweepLeases(ctx, expired) }

func expired(lease *volume.Volume) bool {
	end, err := time.Parse(time.RFC3339, lease.Labels[labelExpires])
	return err != nil || end.Before(time.Now())
}

// sweepLeases removes the leases that have ended, and returns the images and stores of the others.
func (c *Cloud) sweepLeases(ctx context.Context, ended func(*volume.Volume) bool) (kept []string, _ error) {
	options := volume.ListOptions{Filters: labelled(labelLease)}
	found, err := query(ctx, c, "list reserved images", c.docker.VolumeList, options)
	if err != nil {
		return nil, err
	}
	for _, lease := range found.Volumes {
		if !ended(lease) {
			kept = append(kept, strings.Fields(lease.Labels[labelLease])...)
		} else if err := c.removeLease(ctx, lease.Name); err != nil {
			return nil, err
		}
	}
	return kept, nil
}
