package digitalocean

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/digitalocean/godo"
)

// list returns the resources from all pages. It also continues after a full page without a link.
func (c Client) list[T any](what string, get func(*godo.Client, *godo.ListOptions) ([]T, *godo.Response, error)) ([]T, error) {
	var all []T
	err := c.call(func(api *godo.Client) error {
		for page := (godo.ListOptions{PerPage: maxListed}); ; page.Page = max(page.Page, 1) + 1 {
			found, resp, err := get(api, &page)
			all = append(all, found...)
			if err != nil || len(found) < maxListed && (resp.Links == nil || resp.Links.IsLastPage()) {
				return err
			}
		}
	})
	if err != nil {
		return nil, fmt.Errorf("list the %s: %w", what, err)
	}
	return all, nil
}

// Droplet is a machine.
type Droplet struct {
	ID      int64
	Name    string
	Network string
	Address string // private; empty while it is new
	Created time.Time
}

// Pool creates droplets and keeps their number.
type Pool struct {
	ID       string
	Name     string
	Created  time.Time
	Template struct {
		Network string
	}
}

// Droplets returns all droplets with a tag.
func (c Client) Droplets(ctx context.Context, tag string) (all []Droplet, err error) {
	found, err := c.list("droplets", func(api *godo.Client, page *godo.ListOptions) ([]godo.Droplet, *godo.Response, error) {
		return api.Droplets.ListByTag(ctx, tag, page)
	})
	for _, r := range found {
		address, _ := r.PrivateIPv4()
		created, _ := time.Parse(time.RFC3339, r.Created)
		all = append(all, Droplet{int64(r.ID), r.Name, r.VPCUUID, address, created})
	}
	return all, err
}

// Pools returns the pools of the account.
func (c Client) Pools(ctx context.Context) (all []Pool, err error) {
	found, err := c.list("droplet pools", func(api *godo.Client, page *godo.ListOptions) ([]*godo.DropletAutoscalePool, *godo.Response, error) {
		return api.DropletAutoscale.List(ctx, page)
	})
	for _, r := range found {
		pool := Pool{ID: r.ID, Name: r.Name, Created: r.CreatedAt}
		if r.DropletTemplate != nil {
			pool.Template.Network = r.DropletTemplate.VpcUUID
		}
		all = append(all, pool)
	}
	return all, err
}

// Resource is a resource whose description shows its owner.
type Resource struct {
	ID, Description string
	Range           string    // of a VPC
	Default         bool      // of a VPC: it is that of its region
	Created         time.Time // of a project
	Owner           string    // of a project: the UUID of its team
}

// VPCs returns the VPCs of the account.
func (c Client) VPCs(ctx context.Context) (all []Resource, err error) {
	found, err := c.list("VPCs", func(api *godo.Client, page *godo.ListOptions) ([]*godo.VPC, *godo.Response, error) {
		return api.VPCs.List(ctx, page)
	})
	for _, r := range found {
		all = append(all, Resource{ID: r.ID, Description: r.Description, Range: r.IPRange, Default: r.Default})
	}
	return all, err
}

// Projects returns the projects of the account.
func (c Client) Projects(ctx context.Context) (all []Resource, err error) {
	found, err := c.list("projects", func(api *godo.Client, page *godo.ListOptions) ([]godo.Project, *godo.Response, error) {
		return api.Projects.List(ctx, page)
	})
	for _, r := range found {
		created, err := time.Parse(time.RFC3339, r.CreatedAt)
		if err != nil {
			return nil, fmt.Errorf("read project %s: %w", r.ID, err)
		}
		all = append(all, Resource{ID: r.ID, Description: r.Description, Created: created, Owner: r.OwnerUUID})
	}
	return all, err
}

// Images returns the account's own images.
func (c Client) Images(ctx context.Context) (all []Resource, err error) {
	found, err := c.list("images", func(api *godo.Client, page *godo.ListOptions) ([]godo.Image, *godo.Response, error) {
		return api.Images.ListUser(ctx, page)
	})
	for _, r := range found {
		all = append(all, Resource{ID: strconv.Itoa(r.ID), Description: r.Description})
	}
	return all, err
}

// Volumes returns the disks of the account.
func (c Client) Volumes(ctx context.Context) (all []Resource, err error) {
	found, err := c.list("volumes", func(api *godo.Client, page *godo.ListOptions) ([]godo.Volume, *godo.Response, error) {
		return api.Storage.ListVolumes(ctx, &godo.ListVolumeParams{ListOptions: page})
	})
	for _, r := range found {
		all = append(all, Resource{ID: r.ID, Description: r.Description})
	}
	return all, err
}

// Keys returns the account's keys for Spaces.
func (c Client) Keys(ctx context.Context) ([]*godo.SpacesKey, error) {
	return c.list("keys", func(api *godo.Client, page *godo.ListOptions) ([]*godo.SpacesKey, *godo.Response, error) {
		return api.SpacesKeys.List(ctx, page)
	})
}

// Firewalls returns the firewalls of the account.
func (c Client) Firewalls(ctx context.Context) ([]godo.Firewall, error) {
	return c.list("firewalls", func(api *godo.Client, page *godo.ListOptions) ([]godo.Firewall, *godo.Response, error) {
		return api.Firewalls.List(ctx, page)
	})
}

// ReservedIPs returns the reserved addresses of the account.
func (c Client) ReservedIPs(ctx context.Context) ([]godo.ReservedIP, error) {
	return c.list("reserved IPs", func(api *godo.Client, page *godo.ListOptions) ([]godo.ReservedIP, *godo.Response, error) {
		return api.ReservedIPs.List(ctx, page)
	})
}

// AllRecords returns the records of a zone. Their names are relative to it.
func (c Client) AllRecords(ctx context.Context, zone string) (all []godo.DomainRecord, exists bool, err error) {
	all, err = c.list("DNS records of "+zone, func(api *godo.Client, page *godo.ListOptions) ([]godo.DomainRecord, *godo.Response, error) {
		return api.Domains.Records(ctx, zone, page)
	})
	if errors.Is(err, statusError(http.StatusNotFound)) {
		return nil, false, nil
	}
	return all, err == nil, err
}

// Records returns the A records of a full name. There are none if the account does not have the zone.
func (c Client) Records(ctx context.Context, zone, name string) ([]godo.DomainRecord, error) {
	found, err := c.list("DNS records", func(api *godo.Client, page *godo.ListOptions) ([]godo.DomainRecord, *godo.Response, error) {
		return api.Domains.RecordsByTypeAndName(ctx, zone, "A", name, page)
	})
	if errors.Is(err, statusError(http.StatusNotFound)) {
		return nil, nil
	}
	return found, err
}
