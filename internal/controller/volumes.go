package controller

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/services/containers"
)

// putVolume stores that a node has a volume, or that no node has it any longer.
func (c *controller) putVolume(w http.ResponseWriter, r *http.Request) error {
	var req api.VolumeRequest
	s, err := c.request(r, &req)
	if err != nil {
		return err
	}
	if node, _ := api.SplitLocation(s.volumes[req.Name]); node != "" && node == req.Node { // the answer to an earlier attempt was lost
		httpbody.WriteJSON(w, http.StatusOK, struct{}{})
		return nil
	}
	if err := s.checkVolume(req); err != nil {
		return err
	}
	if err := c.moveVolume(r.Context(), s, req); err != nil {
		return c.unavailable(r.Context(), err)
	}
	c.record(r, "volume %s changed", req.Name)
	httpbody.WriteJSON(w, http.StatusOK, struct{}{})
	return nil
}

// checkVolume refuses to forget a volume in use, and to create one that exists.
func (s state) checkVolume(req api.VolumeRequest) error {
	no := func(status int, format string, args ...any) error {
		return &api.Error{Status: status, Message: fmt.Sprintf(format, args...)}
	}
	where := s.volumes[req.Name]
	switch {
	case !containers.VolumeName.MatchString(req.Name):
		return no(http.StatusBadRequest, "invalid name of a volume %q", req.Name)
	case s.deployment == nil:
		return no(http.StatusConflict, "nothing is deployed yet")
	case req.Node == "" && where == "":
		return no(http.StatusNotFound, "there is no volume %s", req.Name)
	case req.Node == "" && s.replicates(req.Name):
		return no(http.StatusConflict, "volume %s is replicated: deploy without it, and wait until its other copies are gone", req.Name)
	case req.Node == "":
		for _, a := range s.assignments {
			if a.Instance != nil && slices.Contains(a.Instance.Volumes, req.Name) {
				return no(http.StatusConflict, "volume %s is in use by %s", req.Name, a.Service)
			}
		}
		for _, service := range api.VolumeUsers(s.withEnvironments().deployment.Services) {
			if slices.ContainsFunc(service.Volumes, func(v api.Volume) bool { return v.Name == req.Name }) {
				return no(http.StatusConflict, "volume %s is in use by %s", req.Name, service.Name)
			}
		}
	case where != "":
		return no(http.StatusConflict, "volume %s already exists on %s", req.Name, where)
	case !slices.ContainsFunc(s.deployment.VolumeNodes(), func(n api.Identity) bool { return n.Name == req.Node }):
		return no(http.StatusBadRequest, "%s has no disk for volumes", req.Node)
	}
	return nil
}

// replicates reports whether a volume has copies on other nodes, or is about to get them.
func (s state) replicates(name string) bool {
	return s.target().Folders.Named(name).Name != "" || slices.Contains(api.FolderNames(s.deployment.Services...), name)
}

// moveVolume writes what checkVolume has allowed. It fails if there is another deployment or another volume by now.
func (c *controller) moveVolume(ctx context.Context, s state, req api.VolumeRequest) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	key := discovery.VolumeKey(req.Name)
	same := []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(discovery.DeploymentKey), "=", s.stored)}
	change := clientv3.OpPut(key, api.Location(req.Node, s.deployment.Disks[req.Node].ID))
	if req.Node == "" {
		change = clientv3.OpDelete(key)
	} else {
		same = append(same, clientv3.Compare(clientv3.CreateRevision(key), "=", 0))
	}
	resp, err := c.etcd.Txn(ctx).If(same...).Then(change).Commit()
	if err == nil && !resp.Succeeded {
		err = errors.New("there is another deployment by now")
	}
	return err
}
