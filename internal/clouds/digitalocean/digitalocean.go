// Package digitalocean makes the few calls that Pulumi does not make. A droplet reads what the Pulumi program has left
// for it in a Space, and requests the stack's reserved IP. devctl and the controllers look after droplets that are in no state.
package digitalocean

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/digitalocean/godo"
	"golang.org/x/oauth2"
)

// DefaultAPI is the URL of DigitalOcean's API.
const DefaultAPI = "https://api.digitalocean.com"

// SpacesURL returns the URL of Spaces in a region.
func SpacesURL(region string) string { return "https://" + region + ".digitaloceanspaces.com" }

const (
	requestTimeout = 10 * time.Second
	retries        = 3
	firstPause     = 250 * time.Millisecond // short, because clients may be waiting for the reserved IP
	longestPause   = 5 * time.Second
	maxListed      = 200 // resources in one answer
)

// Client calls the API.
type Client struct {
	API   string // without a slash at the end
	Token string // on a worker, it needs only reserved_ip:update
}

// statusError is the status of a response that is not a success.
type statusError int

func (s statusError) Error() string { return fmt.Sprintf("%d %s", int(s), http.StatusText(int(s))) }

// Denied reports whether the API has refused a token, or a request that its scopes do not allow.
func Denied(err error) bool {
	return errors.Is(err, statusError(http.StatusUnauthorized)) || errors.Is(err, statusError(http.StatusForbidden))
}

// call runs requests with godo, and shortens their error.
func (c Client) call(requests func(*godo.Client) error) error { return c.callWith(retries, requests) }

func (c Client) callWith(retries int, requests func(*godo.Client) error) error {
	signed := &http.Client{Timeout: requestTimeout, Transport: &oauth2.Transport{Source: oauth2.StaticTokenSource(&oauth2.Token{AccessToken: c.Token})}}
	api, err := godo.New(signed, godo.SetBaseURL(c.API+"/"), godo.WithRetryAndBackoffs(godo.RetryConfig{
		RetryMax: retries, RetryWaitMin: new(firstPause.Seconds()), RetryWaitMax: new(longestPause.Seconds()),
	}))
	if err == nil {
		err = requests(api)
	}
	if refusal, ok := errors.AsType[*godo.ErrorResponse](err); ok {
		return fmt.Errorf("%w: %s", statusError(refusal.Response.StatusCode), refusal.Message)
	}
	return err
}

// remove deletes a resource. It succeeds if the resource no longer exists.
func (c Client) remove(what string, request func(*godo.Client) (*godo.Response, error)) error {
	err := c.call(func(api *godo.Client) error {
		_, err := request(api)
		return err
	})
	if err != nil && !errors.Is(err, statusError(http.StatusNotFound)) {
		return fmt.Errorf("delete %s: %w", what, err)
	}
	return nil
}

// Remove deletes a droplet with its disk. It succeeds if the droplet no longer exists.
func (c Client) Remove(ctx context.Context, id int64) error {
	return c.remove(fmt.Sprint("droplet ", id), func(api *godo.Client) (*godo.Response, error) { return api.Droplets.Delete(ctx, int(id)) })
}

// RemovePool deletes a pool with its droplets. They disappear a little later.
func (c Client) RemovePool(ctx context.Context, id string) error {
	return c.remove("droplet pool "+id, func(api *godo.Client) (*godo.Response, error) { return api.DropletAutoscale.DeleteDangerous(ctx, id) })
}

// RemoveTag deletes a tag, unless a resource has it. It reports whether the tag stays.
func (c Client) RemoveTag(ctx context.Context, name string) (stays bool, err error) {
	err = c.remove("tag "+name, func(api *godo.Client) (*godo.Response, error) {
		tag, resp, err := api.Tags.Get(ctx, name)
		if stays = tag != nil && tag.Resources != nil && tag.Resources.Count > 0; stays || err != nil {
			return resp, err
		}
		return api.Tags.Delete(ctx, name)
	})
	return stays || err != nil, err
}

// Assign requests that a reserved IP moves to a droplet. DigitalOcean moves it a little later.
func (c Client) Assign(ctx context.Context, address, droplet string) error {
	err := c.call(func(api *godo.Client) error {
		id, err := strconv.ParseInt(droplet, 10, 0)
		if err == nil {
			_, _, err = api.ReservedIPActions.Assign(ctx, address, int(id))
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("assign the reserved IP %s to droplet %s: %w", address, droplet, err)
	}
	return nil
}
