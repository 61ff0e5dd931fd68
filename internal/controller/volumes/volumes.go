// Package volumes lets users create and move the locations of volumes. Only the leader touches their data.
package volumes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/planner"
)

// API changes where volumes are.
type API struct{ server.Backend }

// Routes returns its part of the controllers' API.
func (h API) Routes() []kind.Route {
	return []kind.Route{
		{Method: http.MethodPut, Path: api.PathVolume, Role: api.Admin, Changes: kinds.ChangedVolume, Handle: server.WithState(h, h.putVolume)},
		{Method: http.MethodPut, Path: api.PathVolumeMove, Role: api.Admin, Changes: kinds.MovedVolumes, Handle: server.WithState(h, h.putMove)},
		{Method: http.MethodPost, Path: api.PathVolumeMove, Role: api.Admin, Changes: kinds.MovedVolumes, Handle: server.WithState(h, h.postMove)},
	}
}

// putVolume stores that a node has a volume.
func (h API) putVolume(w http.ResponseWriter, r *http.Request, req api.VolumeRequest, s state.State) error {
	if node, _ := api.SplitLocation(s.Volumes[req.Name]); node != "" && node == req.Node { // the answer to an earlier attempt was lost
		return server.Reply(w, struct{}{})
	}
	if err := checkVolume(s, req); err != nil {
		return err
	}
	if err := h.storeVolume(r.Context(), s, req); err != nil {
		return h.Unavailable(r.Context(), err)
	}
	h.Record(r, "volume %s changed", req.Name)
	return server.Reply(w, struct{}{})
}

// checkVolume refuses to create a volume that exists.
func checkVolume(s state.State, req api.VolumeRequest) error {
	where := s.Volumes[req.Name]
	switch {
	case !kinds.IsVolumeName(req.Name):
		return kind.Refuse(http.StatusBadRequest, "", "invalid name of a volume %q", req.Name)
	case s.Deployment == nil:
		return kind.Refuse(http.StatusConflict, "", "nothing is deployed yet")
	case req.Node == "":
		return kind.Refuse(http.StatusBadRequest, "DELETE deletes a volume, as does `devctl volume delete` since version 0.9.", "the node is missing")
	case where != "":
		return kind.Refuse(http.StatusConflict, "", "volume %s already exists on %s", req.Name, where)
	case !kind.HasNode(s.Deployment.VolumeNodes(), req.Node):
		return kind.Refuse(http.StatusBadRequest, "", "%s has no disk for volumes", req.Node)
	}
	return nil
}

// isLost reports whether a volume of services was on a disk that its node no longer has.
func isLost(s state.State, name string) bool {
	return s.Deployment != nil && scheduler.IsLost(s.Target(), name) && !kinds.IsDatabaseVolume(name)
}

// storeVolume writes what checkVolume has allowed. It fails if there is another deployment or another volume by now.
func (h API) storeVolume(ctx context.Context, s state.State, req api.VolumeRequest) error {
	key := discovery.VolumeKey(req.Name)
	same := []clientv3.Cmp{store.SameDeployment(s), clientv3.Compare(clientv3.CreateRevision(key), "=", 0)}
	change := clientv3.OpPut(key, api.Location(req.Node, s.Deployment.Disks[req.Node].ID))
	done, err := h.Commit(ctx, same, change)
	if err == nil && !done {
		err = errors.New("there is another deployment by now")
	}
	return err
}

// postMove lets the leader move volumes.
func (h API) postMove(w http.ResponseWriter, r *http.Request, req api.MoveRequest, s state.State) error {
	if len(req.Names) == 0 || req.From == req.To {
		return kind.Refuse(http.StatusBadRequest, "", "a move needs volumes and two nodes")
	}
	if err := checkMove(s, req); err != nil {
		return &api.Error{Status: http.StatusConflict, Message: err.Error()}
	}

	now := s.ForKeepers(s.Now(h.Self.Name, time.Now()))
	if err := kinds.CheckNoTurn(now, req.From, req.To); err != nil {
		return err
	}
	drop, err := kinds.StartMove(r.Context(), h.Keys(), req, kind.Caller(r), now.Time)
	if errors.As(err, new(*api.Error)) {
		return err
	} else if err != nil {
		return h.Unavailable(r.Context(), err)
	}

	h.Record(r, "move of volume %s to %s requested", strings.Join(req.Names, ", "), req.To)
	return server.Reply(w, drop)
}

// putMove stores that volumes were copied to another node, or that lost ones were restored on their node's new disk.
func (h API) putMove(w http.ResponseWriter, r *http.Request, req api.MoveRequest, s state.State) error {
	lost := slices.ContainsFunc(req.Names, func(name string) bool { return isLost(s, name) })
	if lost || !allOn(s, req.Names, req.To) { // or the answer to an earlier attempt was lost
		if err := checkMove(s, req); err != nil {
			return &api.Error{Status: http.StatusConflict, Message: err.Error()}
		}
		if !req.Check {
			if s.Facts().ClosesVolume(req.Names...) {
				return kind.Refuse(http.StatusConflict, "`devctl status` lists it.", "another operation has closed the volumes")
			}
			if err := h.storeMove(r.Context(), s, req); err != nil {
				return h.Unavailable(r.Context(), err)
			}
			h.Record(r, "volume %s moved to %s", strings.Join(req.Names, ", "), req.To)
		}
	}
	return server.Reply(w, struct{}{})
}

func allOn(s state.State, volumes []string, node string) bool {
	return !slices.ContainsFunc(volumes, func(name string) bool {
		now, _ := api.SplitLocation(s.Volumes[name])
		return now == "" || now != node
	})
}

func checkMove(s state.State, req api.MoveRequest) error {
	if s.Deployment == nil || s.Base() != req.Deployed || !allOn(s, req.Names, req.From) {
		return errors.New("the deployment or the volumes have changed meanwhile")
	}
	after := s.Target()
	if err := kinds.CheckMove(after, req.Names); err != nil {
		return err
	}
	if !kind.HasNode(s.Deployment.VolumeNodes(), req.To) {
		return fmt.Errorf("%s is not a %s with a disk for volumes", req.To, s.Deployment.VolumeHost())
	}
	if req.From == req.To { // no service moves, so what else is lost does not matter
		return nil
	}

	if name, lost := lists.Find(req.Names, func(name string) bool { return isLost(s, name) }); lost {
		return fmt.Errorf("volume %s is lost, so it cannot move; `devctl status` says how to restore it", name)
	}

	after.Volumes = maps.Clone(s.Volumes)
	for _, name := range req.Names {
		after.Volumes[name] = api.Location(req.To, after.Disks[req.To].ID)
		for _, a := range s.Assignments {
			if a.Instance != nil && slices.Contains(a.Instance.Volumes, name) && after.Service(a.Service) == nil {
				return fmt.Errorf("volume %s belongs to %s, which is not in your Compose files", name, a.Service)
			}
		}
	}

	found := planner.Obstacles(after, s.Assignments)
	if obstacles := planner.Added(found, s.Target(), s.Assignments); len(obstacles) > 0 {
		return errors.New(strings.Join(obstacles, "\n  "))
	}
	return nil
}

func (h API) storeMove(ctx context.Context, s state.State, req api.MoveRequest) error {
	same := []clientv3.Cmp{store.SameDeployment(s)}
	var puts []clientv3.Op
	for _, name := range req.Names {
		key := discovery.VolumeKey(name)
		same = append(same, clientv3.Compare(clientv3.Value(key), "=", s.Volumes[name]))
		puts = append(puts, clientv3.OpPut(key, api.Location(req.To, s.Deployment.Disks[req.To].ID)))
	}
	done, err := h.Commit(ctx, same, puts...)
	if err == nil && !done {
		err = errors.New("the stack has changed meanwhile")
	}
	return err
}
