package controller

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/plan"
)

// putMove stores that volumes were copied to another node.
func (c *controller) putMove(w http.ResponseWriter, r *http.Request) error {
	var req api.MoveRequest
	s, err := c.request(r, &req)
	if err != nil {
		return err
	}
	if !s.allOn(req.Names, req.To) { // or the answer to an earlier attempt was lost
		if err := s.checkMove(req); err != nil {
			return &api.Error{Status: http.StatusConflict, Message: err.Error()}
		}
		if !req.Check {
			if err := c.storeMove(r.Context(), s, req); err != nil {
				return c.unavailable(r.Context(), err)
			}
			c.record(r, "volume %s moved to %s", strings.Join(req.Names, ", "), req.To)
		}
	}
	httpbody.WriteJSON(w, http.StatusOK, struct{}{})
	return nil
}

func (s state) allOn(volumes []string, node string) bool {
	return !slices.ContainsFunc(volumes, func(name string) bool {
		now, _ := api.SplitLocation(s.volumes[name])
		return now == "" || now != node
	})
}

func (s state) checkMove(req api.MoveRequest) error {
	switch {
	case s.deployment == nil || s.deployed != req.Deployed || !s.allOn(req.Names, req.From):
		return errors.New("the deployment or the volumes have changed meanwhile")
	case slices.ContainsFunc(s.target().Postgres, func(p api.PostgresServer) bool { return slices.ContainsFunc(req.Names, p.Owns) }):
		return errors.New("a copy of a PostgreSQL server does not move: `devctl postgres update NAME --replicas N` adds and removes copies")
	case slices.ContainsFunc(req.Names, s.replicates):
		return fmt.Errorf("volume %s is replicated, so each %s has a copy and nothing has to move", req.Names[0], s.deployment.VolumeHost())
	case !slices.ContainsFunc(s.deployment.VolumeNodes(), func(n api.Identity) bool { return n.Name == req.To }):
		return fmt.Errorf("%s is not a %s with a disk for volumes", req.To, s.deployment.VolumeHost())
	}
	after := s.target()
	after.Volumes = maps.Clone(s.volumes)
	for _, name := range req.Names {
		after.Volumes[name] = api.Location(req.To, after.Disks[req.To].ID)
		for _, a := range s.assignments {
			if a.Instance != nil && slices.Contains(a.Instance.Volumes, name) && after.Service(a.Service) == nil {
				return fmt.Errorf("volume %s belongs to %s, which is not in your Compose files", name, a.Service)
			}
		}
	}
	if obstacles := plan.Obstacles(after, s.assignments); len(obstacles) > 0 {
		return errors.New(strings.Join(obstacles, "; "))
	}
	return nil
}

func (c *controller) storeMove(ctx context.Context, s state, req api.MoveRequest) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	same := []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(discovery.DeploymentKey), "=", s.stored)}
	var puts []clientv3.Op
	for _, name := range req.Names {
		key := discovery.VolumeKey(name)
		same = append(same, clientv3.Compare(clientv3.Value(key), "=", s.volumes[name]))
		puts = append(puts, clientv3.OpPut(key, api.Location(req.To, s.deployment.Disks[req.To].ID)))
	}
	resp, err := c.etcd.Txn(ctx).If(same...).Then(puts...).Commit()
	if err == nil && !resp.Succeeded {
		err = errors.New("the stack has changed meanwhile")
	}
	return err
}
