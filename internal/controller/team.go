package controller

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/api/httpbody"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/services/containers"
)

// errNotDeployed refuses what needs a deployment by an admin.
var errNotDeployed = &api.Error{Status: http.StatusConflict, Message: "an admin has not deployed the stack with this version of devctl yet",
	Hint: "Ask an admin of the stack to run `devctl deploy`."}

// archiveSecret matches the secrets with the URL of an image or of mounted files. They are in the environment of a unit that runs as root, also after
// their service is gone.
var archiveSecret = regexp.MustCompile(`-(image|files)-[0-9a-f]{12}$`)

// putServices replaces the services from Compose files, and nothing else. Operators may do this, so it does not trust what they
// send.
func (c *controller) putServices(w http.ResponseWriter, r *http.Request) error {
	var req api.ServicesRequest
	s, err := c.request(r, &req)
	if err == nil {
		err = s.checkBase(req.Base)
	}
	if err != nil {
		return err
	}
	secrets, err := c.admit(r.Context(), s, req)
	if err != nil {
		return err
	}
	d := *s.deployment // store checks that it is still the latest one
	d.Services = req.Services
	return c.deploy(w, r, s, api.DeployRequest{Deployment: d, Secrets: secrets, Base: req.Base})
}

// admit refuses what only an admin may deploy. It gives the services the URLs of their images, and returns all secrets.
func (c *controller) admit(ctx context.Context, s state, req api.ServicesRequest) (map[string]string, error) {
	s = s.withEnvironments()
	problems := kinds.Refusals(*s.deployment, req.Services)
	for name := range req.Secrets {
		if !containers.SecretName.MatchString(name) {
			problems = append(problems, fmt.Sprintf("%q is not a secret of a service", name))
		} else if archiveSecret.MatchString(name) {
			problems = append(problems, fmt.Sprintf("%q is named like the URL of an image: use a name that does not end in \"image\" or \"files\"", name))
		}
	}
	if len(problems) > 0 {
		return nil, &api.Error{Status: http.StatusForbidden, Message: "an operator cannot deploy this: " + strings.Join(problems, "; ")}
	}
	secrets := map[string]string{}
	maps.Copy(secrets, req.Secrets)
	if facts.Of(string(s.deployment.Endpoint.Platform)).Anonymous && c.images.Open != nil {
		if err := c.images.Sign(ctx, req.Services, secrets); err != nil {
			return nil, err
		}
	}
	return secrets, nil
}

// getServices returns what getAssignments does, but nothing about Redis' passwords: users may have chosen weak ones, and a hash
// helps to guess them.
func (c *controller) getServices(w http.ResponseWriter, r *http.Request) error {
	out, err := c.assigned(r.Context())
	if err != nil {
		return err
	}
	out.Passwords = nil
	out.Assignments = slices.DeleteFunc(out.Assignments, kinds.ChecksPasswords)
	return sendAssigned(w, r, out)
}

// postHash returns the hash of a text with the key that only admins have.
func (c *controller) postHash(w http.ResponseWriter, r *http.Request) error {
	var req api.HashRequest
	if err := httpbody.ReadJSON(r, &req); err != nil {
		return err
	}
	key, err := c.serviceKey(r.Context())
	if err != nil {
		return err
	}
	httpbody.WriteJSON(w, http.StatusOK, api.HashResponse{Hash: api.ServiceHash(key, req.Text)})
	return nil
}

func (c *controller) serviceKey(ctx context.Context) ([]byte, error) {
	limited, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	resp, err := c.etcd.Get(limited, discovery.SecretKey(api.SecretServiceKey))
	if err != nil {
		return nil, c.unavailable(ctx, err)
	}
	if len(resp.Kvs) == 0 {
		return nil, errNotDeployed
	}
	return resp.Kvs[0].Value, nil
}
