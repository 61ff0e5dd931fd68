// Package digitalocean makes the few calls that Pulumi does not make. A droplet reads what the Pulumi program has left
// for it in a Space, and requests the stack's reserved IP. devctl finds and deletes droplets that are in no state.
package digitalocean

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"time"
)

// DefaultAPI is the URL of DigitalOcean's API.
const DefaultAPI = "https://api.digitalocean.com"

const (
	requestTimeout = 10 * time.Second
	maxAnswer      = 1 << 20 // bytes
)

// Read returns the text of an object that machines may read without credentials. found is false if the object does not
// exist.
func Read(ctx context.Context, object string) (text string, found bool, err error) {
	status, body, err := do(ctx, http.MethodGet, object, nil, nil)
	switch {
	case err != nil:
		return "", false, fmt.Errorf("read %s: %w", object, err)
	case status == http.StatusOK:
		return string(body), true, nil
	case status == http.StatusNotFound || status == http.StatusForbidden: // forbidden if machines may not list the Space
		return "", false, nil
	}
	return "", false, fmt.Errorf("read %s: %d %s", object, status, http.StatusText(status))
}

// Open requests an object that machines may read without credentials. Its content may be large, so it arrives while the
// caller reads the body, until ctx ends. The caller closes the body. Errors do not contain the URL, because a signed one
// is a secret.
func Open(ctx context.Context, object string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, object, nil)
	var resp *http.Response
	if err == nil {
		resp, err = http.DefaultClient.Do(req)
	}
	if about, ok := errors.AsType[*url.Error](err); ok {
		err = about.Err
	}
	if err == nil && resp.StatusCode != http.StatusOK {
		_ = resp.Body.Close()
		return nil, fmt.Errorf("%d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	return resp, err
}

// Client calls the API.
type Client struct {
	API   string // without a slash at the end
	Token string // on a droplet, it needs only reserved_ip:update
}

// Droplet is a machine.
type Droplet struct {
	ID      int64  `json:"id"`
	Name    string `json:"name"`
	Network string `json:"vpc_uuid"`
}

// Pool creates droplets and keeps their number.
type Pool struct {
	ID       string `json:"id"`
	Name     string `json:"name"`
	Template struct {
		Network string `json:"vpc_uuid"`
	} `json:"droplet_template"`
}

// maxListed is the maximum number of resources in one answer.
const maxListed = 200

// Droplets returns all droplets with a tag.
func (c Client) Droplets(ctx context.Context, tag string) ([]Droplet, error) {
	return list[Droplet](ctx, c, "droplets", "droplets", url.Values{"tag_name": {tag}})
}

// Remove deletes a droplet with its disk. It succeeds if the droplet no longer exists.
func (c Client) Remove(ctx context.Context, id int64) error {
	if _, err := c.call(ctx, http.MethodDelete, fmt.Sprintf("/v2/droplets/%d", id), nil, http.StatusNoContent, http.StatusNotFound); err != nil {
		return fmt.Errorf("delete droplet %d: %w", id, err)
	}
	return nil
}

// Resource is a resource of any kind, with the fields that show whose it is. Each kind has some of them.
type Resource struct {
	ID          ID        `json:"id"`
	Description string    `json:"description"`
	Name        string    `json:"name"`
	Created     time.Time `json:"created_at"`
	Range       string    `json:"ip_range"`   // of a VPC
	AccessKey   string    `json:"access_key"` // the ID of a key for Spaces
	Outbound    []struct {
		Destinations struct{ Addresses []string }
	} `json:"outbound_rules"` // of a firewall
}

// Reaches reports whether a firewall has an outgoing rule for exactly this range.
func (r Resource) Reaches(cidr string) bool {
	for _, rule := range r.Outbound {
		if slices.Contains(rule.Destinations.Addresses, cidr) {
			return true
		}
	}
	return false
}

// ID identifies a resource.
type ID string

// UnmarshalJSON reads a text or a number.
func (id *ID) UnmarshalJSON(data []byte) error {
	*id = ID(bytes.Trim(data, `"`))
	return nil
}

// List returns the account's own resources of a kind, such as vpcs.
func (c Client) List(ctx context.Context, kind string) ([]Resource, error) {
	query := url.Values{}
	if kind == "images" {
		query.Set("private", "true")
	}
	return list[Resource](ctx, c, kind, path.Base(kind), query)
}

// list returns the resources of a kind, from all pages. field is their name in the answer.
func list[T any](ctx context.Context, c Client, kind, field string, query url.Values) ([]T, error) {
	var all []T
	query.Set("per_page", strconv.Itoa(maxListed))
	for next := 2; ; next++ {
		var answer map[string]json.RawMessage
		var page []T
		body, err := c.call(ctx, http.MethodGet, "/v2/"+kind+"?"+query.Encode(), nil, http.StatusOK)
		if err == nil {
			err = json.Unmarshal(body, &answer)
		}
		if err == nil && answer[field] != nil {
			err = json.Unmarshal(answer[field], &page)
		}
		if err != nil {
			return nil, fmt.Errorf("list the %s: %w", field, err)
		}
		if all = append(all, page...); len(page) < maxListed {
			return all, nil
		}
		query.Set("page", strconv.Itoa(next))
	}
}

// Pools returns the pools of the account.
func (c Client) Pools(ctx context.Context) ([]Pool, error) {
	return list[Pool](ctx, c, "droplets/autoscale", "autoscale_pools", url.Values{})
}

// ReservedIP is a reserved address.
type ReservedIP struct {
	IP      string
	Region  struct{ Slug string }
	Droplet *Droplet // nil if it is not assigned
}

// ReservedIPs returns the reserved addresses of the account.
func (c Client) ReservedIPs(ctx context.Context) ([]ReservedIP, error) {
	return list[ReservedIP](ctx, c, "reserved_ips", "reserved_ips", url.Values{})
}

// Record gives an address to a DNS name.
type Record struct {
	ID      ID
	Address string `json:"data"`
}

// Records returns the A records of a full name. There are none if the account does not have the zone.
func (c Client) Records(ctx context.Context, zone, name string) ([]Record, error) {
	zones, err := c.List(ctx, "domains")
	if !slices.ContainsFunc(zones, func(r Resource) bool { return r.Name == zone }) {
		return nil, err
	}
	return list[Record](ctx, c, "domains/"+zone+"/records", "domain_records", url.Values{"type": {"A"}, "name": {name}})
}

// RemovePool deletes a pool with its droplets. They disappear a little later.
func (c Client) RemovePool(ctx context.Context, id string) error {
	if _, err := c.call(ctx, http.MethodDelete, "/v2/droplets/autoscale/"+id+"/dangerous", nil, http.StatusAccepted, http.StatusNoContent, http.StatusNotFound); err != nil {
		return fmt.Errorf("delete droplet pool %s: %w", id, err)
	}
	return nil
}

// RemoveTag deletes a tag, unless a resource has it. It reports whether the tag stays.
func (c Client) RemoveTag(ctx context.Context, name string) (stays bool, err error) {
	var found struct {
		Tag struct{ Resources struct{ Count int } }
	}
	body, err := c.call(ctx, http.MethodGet, "/v2/tags/"+name, nil, http.StatusOK, http.StatusNotFound)
	if err == nil {
		err = json.Unmarshal(body, &found)
	}
	if stays = found.Tag.Resources.Count > 0; err == nil && !stays {
		_, err = c.call(ctx, http.MethodDelete, "/v2/tags/"+name, nil, http.StatusNoContent, http.StatusNotFound)
	}
	if err != nil {
		return true, fmt.Errorf("delete tag %s: %w", name, err)
	}
	return stays, nil
}

// Assign requests that a reserved IP moves to a droplet. DigitalOcean moves it a little later.
func (c Client) Assign(ctx context.Context, address, droplet string) error {
	fail := func(err error) error {
		return fmt.Errorf("assign the reserved IP %s to droplet %s: %w", address, droplet, err)
	}
	id, err := strconv.ParseInt(droplet, 10, 64)
	if err != nil {
		return fail(err)
	}
	order, err := json.Marshal(map[string]any{"type": "assign", "droplet_id": id})
	if err != nil {
		return fail(err)
	}
	if _, err := c.call(ctx, http.MethodPost, "/v2/reserved_ips/"+address+"/actions", order, http.StatusCreated); err != nil {
		return fail(err)
	}
	return nil
}

// call sends one request to the API. It returns an error if the answer has none of the wanted statuses.
func (c Client) call(ctx context.Context, method, path string, body []byte, want ...int) ([]byte, error) {
	header := http.Header{"Authorization": {"Bearer " + c.Token}}
	if method == http.MethodDelete {
		header.Set("X-Dangerous", "true") // a pool is only deleted with its droplets if this confirms it
	}
	status, answer, err := do(ctx, method, c.API+path, header, body)
	if err != nil || slices.Contains(want, status) {
		return answer, err
	}
	var refusal struct {
		Message string `json:"message"`
	}
	_ = json.Unmarshal(answer, &refusal) // without a message, the status has to do
	return nil, fmt.Errorf("%d %s: %s", status, http.StatusText(status), refusal.Message)
}

// do sends one request.
func do(ctx context.Context, method, url string, header http.Header, body []byte) (status int, answer []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	maps.Copy(req.Header, header)
	if len(body) > 0 {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	answer, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	return resp.StatusCode, answer, err
}
