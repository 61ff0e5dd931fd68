package controller

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/version"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/plan"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/services/environments"
)

// putEnvironment creates or changes an environment. It leaves the deployment and its history as they are.
func (c *controller) putEnvironment(w http.ResponseWriter, r *http.Request) error {
	var req api.EnvironmentRequest
	if err := httpbody.ReadJSON(r, &req); err != nil {
		return err
	}
	role, err := c.roleOf(r)
	if err != nil {
		return err
	}
	req.Services = environments.Reduce(req.Services)
	for range storeAttempts {
		stored, err := c.tryEnvironment(r.Context(), req, role)
		if err != nil {
			return err
		}
		if stored {
			c.record(r, "environment %s deployed", req.Name)
			httpbody.WriteJSON(w, http.StatusOK, struct{}{})
			return nil
		}
	}
	return c.unavailable(r.Context(), errors.New("too many concurrent changes"))
}

// tryEnvironment checks a request against the latest state. It stores the result, unless that state has changed by then.
func (c *controller) tryEnvironment(ctx context.Context, req api.EnvironmentRequest, role api.AccessRole) (stored bool, _ error) {
	s, err := c.read(ctx)
	if err != nil {
		return false, c.unavailable(ctx, err)
	}
	if s.deployment == nil {
		return false, errNotDeployed
	}
	if role != api.Admin {
		req.Services = slices.Clone(req.Services)
		if req.Secrets, err = c.admit(ctx, s, api.ServicesRequest{Services: req.Services, Secrets: req.Secrets}); err != nil {
			return false, err
		}
	}
	all, e, err := s.environments().With(req, s.now(c.self.Name, time.Now()))
	if err == nil {
		err = s.checkEnvironment(req, all)
	}
	if err != nil {
		return false, err
	}
	if stored, err = c.storeEnvironments(ctx, s, all, req.Secrets); stored {
		err = c.retryTasks(ctx, e)
	}
	if err != nil {
		return false, c.unavailable(ctx, err)
	}
	return stored, nil
}

// checkEnvironment refuses a request after which the stack cannot run all environments.
func (s state) checkEnvironment(req api.EnvironmentRequest, all environments.List) error {
	for _, n := range s.nodes {
		if n.Version == api.FirstVersion || n.Role == api.RoleMain && version.Before(n.Version, "0.3.0") {
			return kind.Refuse(http.StatusConflict, "Finish the upgrade first. `devctl outdated` lists the old nodes.",
				"%s runs devctl %s, which cannot run environments", n.Name, n.Version)
		}
	}
	for name := range req.Secrets {
		if !containers.SecretName.MatchString(name) {
			return kind.Refuse(http.StatusBadRequest, "", "%.80q is not a secret of a service", name)
		}
	}
	before := s.target()
	if err := environments.CheckServers(before, req.Services); err != nil {
		return err
	}
	after := before
	after.Services, after.Environments = before.OwnServices(), all
	after = after.WithEnvironments()
	if err := containers.CheckCounts(&before, after); err != nil {
		return kind.Refuse(http.StatusConflict, "`devctl env list` shows the other environments.", "%v", err)
	}
	if obstacles := plan.Obstacles(after, s.assignments); len(obstacles) > 0 {
		return kind.Refuse(http.StatusConflict, "", "%s", strings.Join(obstacles, "; "))
	}
	return nil
}

// storeEnvironments writes the environments and their new secrets, unless they or the deployment have changed since s.
func (c *controller) storeEnvironments(ctx context.Context, s state, all environments.List, secrets map[string]string) (bool, error) {
	if err := c.forgetSecrets(ctx, encode(s.deployment), s); err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	puts := []clientv3.Op{clientv3.OpPut(environments.Key.String(), encode(all))}
	for name, value := range secrets {
		// A new value has a new name. So a secret that exists stays as it is: the stack's own services may use it.
		key := discovery.SecretKey(name)
		absent := clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
		puts = append(puts, clientv3.OpTxn([]clientv3.Cmp{absent}, []clientv3.Op{clientv3.OpPut(key, value)}, nil))
	}
	sameDeployment := clientv3.Compare(clientv3.ModRevision(discovery.DeploymentKey), "=", s.stored)
	resp, err := c.etcd.Txn(ctx).If(sameDeployment, s.sameEnvironments()).Then(puts...).Commit()
	return err == nil && resp.Succeeded, err
}

// retryTasks lets the failed tasks of an environment run again.
func (c *controller) retryTasks(ctx context.Context, e api.Environment) error {
	return update(ctx, c.etcd, discovery.RunsKey, func(r *runs) error {
		maps.DeleteFunc(r.Last, func(task string, last api.RunResult) bool { return e.Has(task) && last.Error != "" })
		return nil
	})
}
