package api

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// Keys in etcd that nodes may get rights for. Package discovery describes their values.
const (
	NodesPrefix    = KeyRoot + "nodes/"
	SecretsPrefix  = KeyRoot + "secrets/"
	PlacementKey   = KeyRoot + "placement"
	EndpointPrefix = KeyRoot + "election/endpoint/"
	EndpointKey    = EndpointPrefix + "holder"
)

// Listener is a port of the endpoint that leads to those nodes of a role that answer at Target.
type Listener struct {
	Name    string // in the proxy and in firewalls
	User    string // what it is for, in messages
	Setting string // the key of Port in the spec
	Port    int
	HTTP    bool // balance requests, not connections
	Role    Role
	Target  int
}

// Ref returns the reference of the image with this name among the Others, or "".
func (i ServiceImages) Ref(name string) string {
	for ref := range strings.FieldsSeq(i.Others) {
		if strings.Contains(ref, "/"+name+":") {
			return ref
		}
	}
	return ""
}

// KindStatus is the state of a service that has no field of its own in a Status.
type KindStatus struct {
	Name string `json:"name"`
	Text string `json:"text"`
	// Waits is set in a row about data with one copy, if the controllers are creating a replica.
	Waits bool `json:"waits,omitempty"`
}

// PathArchive has the data of the kinds of services that have no path of their own.
const PathArchive = "/v1/archive" // GET ?name=NAME → a gzip file; POST (see RestoreArchive) → nothing

// Archive returns the data of a kind of service as a gzip file.
func (c *Client) Archive(ctx context.Context, name string) (io.ReadCloser, error) {
	return c.download(ctx, PathArchive+"?name="+url.QueryEscape(name))
}

// RestoreArchive restores such a file. open is as for Keys. If it is nil, the controllers have the backup.
func (c *Client) RestoreArchive(ctx context.Context, backup, name string, open func() (io.ReadCloser, error)) error {
	return wrap("restore "+name, c.restoreFile(ctx, PathArchive, url.Values{"backup": {backup}, "name": {name}}, open))
}

func (c *Client) restoreFile(ctx context.Context, path string, query url.Values, open func() (io.ReadCloser, error)) error {
	query.Set("stored", strconv.FormatBool(open == nil))
	if open == nil {
		open = func() (io.ReadCloser, error) { return http.NoBody, nil }
	}
	return c.upload(ctx, path+"?"+query.Encode(), open)
}
