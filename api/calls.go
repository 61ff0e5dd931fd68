package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
)

// Deploy sets the desired deployment and its secrets. It returns when they are stored, not when everything runs. To
// wait for that, follow Events after the Seq of the response, or poll Status until it is settled.
func (c *Client) Deploy(ctx context.Context, req DeployRequest) (DeployResponse, error) {
	var out DeployResponse
	query := url.Values{"base": {req.Base}, "project": {req.Project}, "removeApp": req.RemovedApps, "commit": {req.Commit}}
	req.Head.addTo(query)
	req.Checkout.addTo(query)
	if req.ClosedPorts != nil {
		query.Set("closed", strings.Join(req.ClosedPorts, " "))
	}
	for ref, built := range req.Built {
		query.Add("built", fmt.Sprint(ref, "@", built.Unix()))
	}
	err := c.call(ctx, http.MethodPut, PathDeployment+"?"+query.Encode(), req, &out)
	return out, wrap("deploy", err)
}

// UnknownField returns a field of a deployment that one of the controllers does not know, or "". It asks all of them, because they
// have different versions during an upgrade. Those that do not answer are left out.
//
// It sends the deployment without its stack's name. Controllers of all versions read such a request, and then refuse it. They would
// ignore a new parameter that asks for a dry run, and deploy.
func (c *Client) UnknownField(ctx context.Context, d Deployment) string {
	d.Stack = ""
	body, _ := json.Marshal(DeployRequest{Deployment: d}) // it is plain data

	fields := make([]string, len(c.endpoints))
	var all sync.WaitGroup
	for i, endpoint := range c.endpoints {
		all.Go(func() {
			resp, err := c.send(ctx, endpoint, http.MethodPut, PathDeployment, body)
			if err == nil {
				resp.Body.Close()
			}
			fields[i] = RefusedField(err)
		})
	}
	all.Wait()
	return cmp.Or(fields...)
}

// RefusedField returns the unknown field for which a controller has refused a request. For other errors it returns "".
func RefusedField(err error) string {
	if refusal := ErrorWith(err, ErrorUnknownField); refusal != nil {
		return refusal.Field
	}
	return ""
}

// Workers sets the number of workers in the cloud's group. It returns when the cloud accepts the number, before the
// workers start.
func (c *Client) Workers(ctx context.Context, req WorkersRequest) (WorkersResponse, error) {
	return c.ask[WorkersResponse](ctx, "scale workers", http.MethodPut, PathWorkers, req)
}

// Volume sets which worker has a volume.
func (c *Client) Volume(ctx context.Context, req VolumeRequest) error {
	return wrap("change volume "+req.Name, c.call(ctx, http.MethodPut, PathVolume, req, &struct{}{}))
}

// Run starts a run of a service that ends by itself.
func (c *Client) Run(ctx context.Context, req RunRequest) (Run, error) {
	return c.ask[Run](ctx, "run "+req.Service, http.MethodPost, PathRun, req)
}

// Mark sets the state of a service that its watchers get.
func (c *Client) Mark(ctx context.Context, req MarkRequest) error {
	return wrap("mark "+req.Service, c.call(ctx, http.MethodPut, PathMark, req, &struct{}{}))
}

// Assignments returns what the nodes must run now.
func (c *Client) Assignments(ctx context.Context) (Assigned, error) {
	out, err := c.ask[Assigned](ctx, "get assignments", http.MethodGet, PathAssignments+"?"+SharedQuery, nil)
	out.Unpack()
	return out, err
}

// Status returns the status of the stack.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return c.ask[Status](ctx, "get status", http.MethodGet, PathStatus, nil)
}

// Health returns the health of the controller that last answered, or else of the first one that does.
func (c *Client) Health(ctx context.Context) (Health, error) {
	return c.ask[Health](ctx, "get health", http.MethodGet, PathHealth, nil)
}

// Join requests a certificate for a new node.
func (c *Client) Join(ctx context.Context, req JoinRequest) (JoinResponse, error) {
	return c.ask[JoinResponse](ctx, "join as "+strconv.Quote(req.Name), http.MethodPost, PathJoin, req)
}

// Snapshot writes a snapshot of etcd to w and returns its revision. The snapshot ends with a hash that proves it is
// complete.
func (c *Client) Snapshot(ctx context.Context, w io.Writer) (revision int64, err error) {
	err = c.try(ctx, func(endpoint string) error {
		resp, err := c.send(ctx, endpoint, http.MethodGet, PathSnapshot, nil)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if revision, err = strconv.ParseInt(resp.Header.Get(SnapshotRevisionHeader), 10, 64); err != nil {
			return fmt.Errorf("read the revision of a snapshot of %s: %w", endpoint, err)
		}
		// It cannot retry with another controller, because w already has a part of the snapshot.
		if _, err := io.Copy(w, resp.Body); err != nil {
			return fmt.Errorf("read a snapshot of %s: %w", endpoint, err)
		}
		return nil
	})
	return revision, wrap("get a snapshot", err)
}
