package digitalocean

import (
	"context"
	"errors"
	"fmt"

	"github.com/digitalocean/godo"
)

// Limits returns how many droplets and reserved IPs the account may have.
func (c Client) Limits(ctx context.Context) (droplets, addresses int, _ error) {
	var found *godo.Account
	err := c.call(func(api *godo.Client) (err error) {
		found, _, err = api.Account.Get(ctx)
		return err
	})
	if err == nil && found == nil {
		err = errors.New("the answer is empty")
	}
	if err != nil {
		return 0, 0, fmt.Errorf("read the account (account:read): %w", err)
	}
	return found.DropletLimit, max(found.ReservedIPLimit, found.FloatingIPLimit), nil // two names of one limit
}

// AllDroplets returns the droplets of the account.
func (c Client) AllDroplets(ctx context.Context) ([]godo.Droplet, error) {
	return c.list("droplets", func(api *godo.Client, page *godo.ListOptions) ([]godo.Droplet, *godo.Response, error) {
		return api.Droplets.List(ctx, page)
	})
}

// Sizes returns the sizes of droplets, with their prices.
func (c Client) Sizes(ctx context.Context) ([]godo.Size, error) {
	return c.list("sizes (sizes:read)", func(api *godo.Client, page *godo.ListOptions) ([]godo.Size, *godo.Response, error) {
		return api.Sizes.List(ctx, page)
	})
}

// SSHKeys returns the public keys of the account.
func (c Client) SSHKeys(ctx context.Context) ([]godo.Key, error) {
	return c.list("SSH keys (ssh_key:read)", func(api *godo.Client, page *godo.ListOptions) ([]godo.Key, *godo.Response, error) {
		return api.Keys.List(ctx, page)
	})
}

// AddSSHKey adds a public key to the account.
func (c Client) AddSSHKey(ctx context.Context, name, key string) error {
	err := c.call(func(api *godo.Client) error {
		_, _, err := api.Keys.Create(ctx, &godo.KeyCreateRequest{Name: name, PublicKey: key})
		return err
	})
	if err != nil {
		return fmt.Errorf("upload the SSH key %q (ssh_key:create): %w", name, err)
	}
	return nil
}
