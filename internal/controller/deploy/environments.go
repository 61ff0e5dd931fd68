package deploy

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
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// putEnvironment creates or changes an environment. It leaves the deployment and its history as they are.
func (h API) putEnvironment(w http.ResponseWriter, r *http.Request, req api.EnvironmentRequest) error {
	req.Services = kinds.ForEnvironment(req.Services)
	for range store.Attempts {
		stored, err := h.tryEnvironment(r.Context(), req, server.RoleOf(r))
		if err != nil {
			return err
		}
		if stored {
			h.Record(r, "environment %s deployed", req.Name)
			return server.Reply(w, struct{}{})
		}
	}
	return h.Unavailable(r.Context(), errors.New("too many concurrent changes"))
}

// tryEnvironment checks a request against the latest state. It stores the result, unless that state has changed by then.
func (h API) tryEnvironment(ctx context.Context, req api.EnvironmentRequest, role api.AccessRole) (stored bool, _ error) {
	s, err := h.Read(ctx)
	if err != nil {
		return false, h.Unavailable(ctx, err)
	}
	if s.Deployment == nil {
		return false, errNotDeployed
	}
	if err := kinds.CheckDeployer(*s.Deployment, role); err != nil {
		return false, err
	}

	if role != api.Admin {
		req.Services = slices.Clone(req.Services)
		if req.Secrets, err = h.admit(ctx, s, api.ServicesRequest{Services: req.Services, Secrets: req.Secrets}); err != nil {
			return false, err
		}
	}

	all, environment, err := kinds.WithEnvironment(s.Target(), req, s.Now(h.Self.Name, time.Now()))
	if err != nil {
		return false, err
	}
	if err := checkEnvironment(s, req, all); err != nil {
		return false, err
	}
	own := s.For(s.Owners().Environment(req.Name))
	if err := h.checkDatabases(ctx, own, environment.Services, req.Secrets, "devctl deploy --as "+req.Name); err != nil {
		return false, err
	}

	stored, err = h.storeEnvironments(ctx, s, all, req.Secrets)
	if stored {
		err = h.retryTasks(ctx, environment)
	}
	if err != nil {
		return false, h.Unavailable(ctx, err)
	}
	return stored, nil
}

// checkEnvironment refuses a request after which the stack cannot run all environments.
func checkEnvironment(s state.State, req api.EnvironmentRequest, all []api.Environment) error {
	for name := range req.Secrets {
		if !kinds.IsServiceSecret(name) {
			return kind.Refuse(http.StatusBadRequest, "", "%.80q is not a secret of a service", name)
		}
	}

	before := s.Target()
	if err := kinds.CheckEnvironment(before, req.Services); err != nil {
		return err
	}

	after := before
	after.Services = before.OwnServices()
	after.Environments = all
	after = after.WithEnvironments()

	if err := kinds.CheckCounts(&before.Deployment, after.Deployment); err != nil {
		return kind.Refuse(http.StatusConflict, "`devctl env list` shows the other environments.", "%v", err)
	}
	if obstacles := s.For(s.Owners().Environment(req.Name)).Obstacles(after); len(obstacles) > 0 {
		return kind.Refuse(http.StatusConflict, "", "%s", strings.Join(obstacles, "\n  "))
	}

	after.Services = slices.DeleteFunc(after.Services, func(s api.Service) bool { return s.OfEnvironment != req.Name })
	return kinds.CheckLostVolumes(nil, after)
}

// storeEnvironments writes the environments and their new secrets, unless they or the deployment have changed since s.
func (h API) storeEnvironments(ctx context.Context, s state.State, all []api.Environment, secrets map[string]string) (bool, error) {
	if err := h.forgetSecrets(ctx, state.Encode(s.Deployment), s); err != nil {
		return false, err
	}

	puts := []clientv3.Op{clientv3.OpPut(kind.EnvironmentsKey, state.Encode(all))}
	for name, value := range secrets {
		// A new value has a new name. So a secret that exists stays as it is: the stack's own services may use it.
		key := discovery.SecretKey(name)
		absent := clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
		puts = append(puts, clientv3.OpTxn([]clientv3.Cmp{absent}, []clientv3.Op{clientv3.OpPut(key, value)}, nil))
	}
	return h.Commit(ctx, []clientv3.Cmp{store.SameDeployment(s), sameEnvironments(s)}, puts...)
}

// retryTasks lets the failed tasks of an environment run again.
func (h API) retryTasks(ctx context.Context, e api.Environment) error {
	return store.Change(ctx, h, discovery.RunsKey, func(r *state.Runs) {
		maps.DeleteFunc(r.Last, func(task string, last api.RunResult) bool { return e.Has(task) && last.Error != "" })
	})
}

// sameEnvironments is the condition that the environments are still those of the state.
func sameEnvironments(s state.State) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(kind.EnvironmentsKey), "<", s.Revision+1)
}
