package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
)

// PathEnvironments is the path of the controller's API for environments.
const PathEnvironments = "/v1/environments" // GET → list of EnvironmentStatus, PUT EnvironmentRequest, DELETE ?name=NAME

// Limits of environments.
const (
	MaxEnvironments    = 50
	MaxEnvironmentLife = 30 * 24 * time.Hour
)

// Environment is one more run of a project on a stack, for a limited time. No deployment contains it.
type Environment struct {
	Name     string    `json:"name"`
	ID       string    `json:"id"` // random, so no other data has a name that starts with its Scope
	Expires  time.Time `json:"expires"`
	Services []Service `json:"services"`           // with their names in the stack
	Removing bool      `json:"removing,omitempty"` // it is gone when its data is
}

// Scope returns the start of the names of its volumes, networks and databases.
func (e Environment) Scope() string { return e.Name + "-" + e.ID + "-" }

// Owns reports whether a volume, a network or a database belongs to the environment.
func (e Environment) Owns(name string) bool { return strings.HasPrefix(name, e.Scope()) }

// Has reports whether a service belongs to the environment.
func (e Environment) Has(service string) bool {
	return slices.ContainsFunc(e.Services, func(s Service) bool { return s.Name == service })
}

// WithEnvironments returns the target with the services of its environments among its own. Do not store the result.
func (d Target) WithEnvironments() Target {
	if len(d.Environments) == 0 {
		return d
	}
	d.Services = slices.Clone(d.Services)
	for _, e := range d.Environments {
		for _, s := range e.Services {
			if !e.Removing && d.Service(s.Name) == nil {
				s.OfEnvironment = e.Name
				d.Services = append(d.Services, s)
			}
		}
	}
	slices.SortFunc(d.Services, func(a, b Service) int { return strings.Compare(a.Name, b.Name) })
	return d
}

// OwnServices returns the services that belong to no environment.
func (d Deployment) OwnServices() []Service {
	return slices.DeleteFunc(slices.Clone(d.Services), func(s Service) bool { return s.OfEnvironment != "" })
}

// WithEnvironments returns the answer with the services of its environments in its deployment.
func (a Assigned) WithEnvironments() Assigned {
	if a.Deployment != nil {
		a.Deployment = new(a.Deployment.With(a.StackFacts).WithEnvironments().Deployment)
	}
	return a
}

var environmentName = regexp.MustCompile(`^[a-z]([a-z0-9-]{0,18}[a-z0-9])?$`)

// CheckEnvironment refuses a name that cannot be a part of the names of hosts, services and databases.
func CheckEnvironment(name string) error {
	if environmentName.MatchString(name) {
		return nil
	}
	return fmt.Errorf("%.80q is not a name for an environment: use up to 20 lowercase letters, digits and hyphens, "+
		"start with a letter, and do not end with a hyphen, for example pr12", name)
}

// EnvironmentRequest is the body of PUT /v1/environments. The controllers rename all that the services use.
type EnvironmentRequest struct {
	Name     string            `json:"name"`
	Seconds  int               `json:"seconds"`  // from now until it is removed
	Services []Service         `json:"services"` // as in a ServicesRequest
	Secrets  map[string]string `json:"secrets"`  // likewise
}

// EnvironmentState says how far an environment is.
type EnvironmentState string

// The states of an environment.
const (
	EnvironmentStarting EnvironmentState = "starting"
	EnvironmentReady    EnvironmentState = "ready"
	EnvironmentFailing  EnvironmentState = "failing"
	EnvironmentRemoving EnvironmentState = "removing"
)

// EnvironmentStatus is what viewers may know about an environment.
type EnvironmentStatus struct {
	Name     string              `json:"name"`
	State    EnvironmentState    `json:"state"`
	Expires  time.Time           `json:"expires"`
	URLs     []string            `json:"urls"`
	Services []string            `json:"services"`
	Waiting  string              `json:"waiting,omitempty"` // for what, in words
	Pending  []string            `json:"pending,omitempty"` // services that are not yet ready, finished or stopped
	Failure  *EnvironmentFailure `json:"failure,omitempty"`
	// Judged means that the leader has started its trial. It is then only ready once its new versions have worked, and a
	// failure without patience is final.
	Judged bool `json:"judged,omitempty"`
}

// EnvironmentFailure is a service of an environment that has ended with an error.
type EnvironmentFailure struct {
	Service  string `json:"service"`
	Log      string `json:"log"`      // its last lines
	Patience int    `json:"patience"` // that of the service; 0 for a task, which does not start again
	// Crashes is as in a UnitStatus, or 0 while the service may be waiting for another one.
	Crashes int `json:"crashes,omitempty"`
}

// Environments lists the stack's environments.
func (c *Client) Environments(ctx context.Context) ([]EnvironmentStatus, error) {
	return c.ask[[]EnvironmentStatus](ctx, "list environments", http.MethodGet, PathEnvironments, nil)
}

// DeployEnvironment creates or changes an environment. It returns before the services run.
func (c *Client) DeployEnvironment(ctx context.Context, req EnvironmentRequest) error {
	err := c.call(ctx, http.MethodPut, PathEnvironments, req, &struct{}{})
	return wrap("deploy environment "+req.Name, err)
}

// RemoveEnvironment removes an environment and its data, if it exists. It returns before they are gone.
func (c *Client) RemoveEnvironment(ctx context.Context, name string) error {
	path := PathEnvironments + "?name=" + url.QueryEscape(name)
	return wrap("remove environment "+name, c.call(ctx, http.MethodDelete, path, struct{}{}, &struct{}{}))
}

// EnvironmentTag ends the names of the images that only environments use. The stack's own services never get such an
// image, so a pull request cannot supply the image of a later build.
const EnvironmentTag = "-env"
