package controller

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/plan"
)

// maxReleases is how many releases a stack keeps, with their images and secrets.
const maxReleases = 10

// release is a set of services that has worked.
type release struct {
	Number   int           `json:"number"`
	Time     time.Time     `json:"time,omitzero"`
	Services []api.Service `json:"services"`
}

func releaseKey(number int) string { return fmt.Sprintf("%s%010d", discovery.HistoryPrefix, number) }

// versionsOf returns what tells releases apart. Restarts, stops and new workers do not.
func versionsOf(services []api.Service) api.ServiceVersions {
	out := api.ServiceVersions{}
	for _, s := range plan.OnEachWorker(services, nil) {
		s.Control = api.Control{}
		out[s.Name] = hashOf(s)
	}
	return out
}

// releases returns the history, the oldest first. On a stack of an older devctl, it begins with the services that worked last.
func (c *controller) releases(ctx context.Context, s state) ([]release, error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	resp, err := c.etcd.Get(ctx, discovery.HistoryPrefix, clientv3.WithPrefix())
	if err != nil {
		return nil, fmt.Errorf("read the history: %w", err)
	}
	all := make([]release, len(resp.Kvs))
	for i := range all {
		if err := decodeOne(resp.Kvs[i:], &all[i]); err != nil {
			return nil, err
		}
	}
	if len(all) == 0 && s.worked != nil && len(s.worked.Services) > 0 {
		all = append(all, release{Number: 1, Services: s.worked.Services})
	}
	return all, nil
}

// addRelease adds services that work to the history, unless it ends with them.
func (l *leader) addRelease(ctx context.Context, s state, services []api.Service) error {
	all, err := l.releases(ctx, s)
	if err != nil {
		return err
	}
	var last release
	var changes []clientv3.Op
	if len(all) > 0 {
		last = all[len(all)-1]
		changes = append(changes, clientv3.OpPut(releaseKey(last.Number), encode(last))) // the first one may not be stored yet
	}
	if maps.Equal(versionsOf(last.Services), versionsOf(services)) {
		return nil
	}
	next := release{Number: last.Number + 1, Time: time.Now().UTC().Truncate(time.Second), Services: services}
	for _, old := range all[:max(0, len(all)+1-maxReleases)] {
		changes = append(changes, clientv3.OpDelete(releaseKey(old.Number)))
	}
	return l.write(ctx, append(changes, clientv3.OpPut(releaseKey(next.Number), encode(next)))...)
}

// imagesOf returns the images that releases need.
func imagesOf(all []release) (refs []string) {
	for _, r := range all {
		for _, s := range r.Services {
			if refs = append(refs, s.Image); s.Copies.Image != "" {
				refs = append(refs, s.Copies.Image)
			}
		}
	}
	slices.Sort(refs)
	return slices.Compact(refs)
}

// getHistory lists the releases. Viewers may ask, so it shows no value that could be a secret.
func (c *controller) getHistory(w http.ResponseWriter, r *http.Request) error {
	s, err := c.read(r.Context())
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	all, err := c.releases(r.Context(), s)
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	out := api.History{Deployed: s.deployed, Releases: []api.Release{}}
	if s.deployment != nil {
		out.Services = versionsOf(s.deployment.Services)
	}
	var before release
	for _, one := range all {
		next := api.Release{Number: one.Number, Time: one.Time, Services: versionsOf(one.Services)}
		if before.Number == one.Number-1 {
			next.Changes = changesBetween(before.Services, one.Services)
		}
		out.Releases, before = append(out.Releases, next), one
	}
	httpbody.WriteJSON(w, http.StatusOK, out)
	return nil
}

// postRollback deploys the services of a release again. It is a deployment like any other, with the same order of changes.
func (c *controller) postRollback(w http.ResponseWriter, r *http.Request) error {
	var req api.RollbackRequest
	s, err := c.request(r, &req)
	if err == nil {
		err = s.checkBase(req.Base)
	}
	if err != nil {
		return err
	}
	role, err := c.roleOf(r)
	if err != nil {
		return err
	}
	all, err := c.releases(r.Context(), s)
	if err != nil {
		return c.unavailable(r.Context(), err)
	}
	at := slices.IndexFunc(all, func(one release) bool { return one.Number == req.Number })
	if at < 0 {
		return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("there is no release %d", req.Number), Hint: "`devctl history` lists them."}
	}
	d := *s.deployment
	d.Services = plan.OnEachWorker(kinds.RollBack(all[at].Services, d.Services), d.Nodes)
	for i, old := range d.Services {
		d.Services[i].Control = plan.ControlOf(old, s.deployment.Services)
	}
	if problems := rollbackRefusals(*s.deployment, d.Services, role); len(problems) > 0 {
		return &api.Error{Status: http.StatusConflict, Message: fmt.Sprintf("cannot return to release %d: %s", req.Number, strings.Join(problems, "; "))}
	}
	return c.deploy(w, r, s, api.DeployRequest{Deployment: d, Base: req.Base})
}

// rollbackRefusals returns why old services may not replace those of d. An operator does not get back rights that an admin has
// taken from a service. Nobody gets back ports that are closed or taken by now.
func rollbackRefusals(d api.Deployment, old []api.Service, role api.AccessRole) []string {
	old = slices.Clone(old)
	tcp, _ := api.PublishedPorts(d.Services)
	for i, s := range old {
		s.Archive, s.Copies.Archive = "", "" // they do not come from the client
		if role == api.Admin {
			s = api.Service{Name: s.Name, Image: s.Image, Ports: s.Ports, UDP: s.UDP}
		}
		s.Ports = slices.Clone(s.Ports)
		for n, p := range s.Ports {
			if slices.Contains(tcp, p.Published) {
				s.Ports[n].Published = 0
			}
		}
		old[i] = s
	}
	return kinds.Refusals(d, old)
}
