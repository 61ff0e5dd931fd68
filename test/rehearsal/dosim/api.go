package dosim

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"devctl/test/clouds/account"
	"devctl/test/rehearsal/network"
)

type object = map[string]any

var errNotFound = errors.New("the resource could not be found")

// call answers a request with JSON, or with no content if it returns nil.
type call func(*http.Request) (object, error)

func (f call) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch answer, err := f(r); {
	case errors.Is(err, errNotFound):
		refuse(w, http.StatusNotFound, err)
	case errors.Is(err, errScope):
		refuse(w, http.StatusForbidden, err)
	case err != nil:
		refuse(w, http.StatusUnprocessableEntity, err)
	case answer == nil:
		w.WriteHeader(http.StatusNoContent)
	default:
		_ = json.NewEncoder(w).Encode(answer)
	}
}

func refuse(w http.ResponseWriter, status int, err error) {
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(object{"message": err.Error()})
}

// api serves the calls that devctl and the nodes make without the provider.
func (c *Cloud) api() http.Handler {
	mux, lists := http.NewServeMux(), account.New(c.lab.World)
	for _, route := range []struct {
		pattern, scope string
		handler        http.Handler
	}{
		{"GET /v2/droplets", "droplet:read", call(c.listDroplets)},
		{"GET /v2/droplets/{id}", "droplet:read", call(c.getDroplet)},
		{"POST /v2/droplets", "droplet:create", call(c.createDroplet)},
		{"DELETE /v2/droplets/{id}", "droplet:delete", call(c.deleteDroplet)},
		{"GET /v2/droplets/autoscale", "droplet:read", lists},
		{"GET /v2/droplets/autoscale/{id}/members", "droplet:read", call(c.listMembers)},
		{"DELETE /v2/droplets/autoscale/{id}", "droplet:delete", c.poolDeletion(false)},
		{"DELETE /v2/droplets/autoscale/{id}/dangerous", "droplet:delete", c.poolDeletion(true)},
		{"POST /v2/reserved_ips/{address}/actions", "reserved_ip:update", call(c.assign)},
		{"GET /v2/reserved_ips", "reserved_ip:read", lists},
		{"GET /v2/domains/{zone}/records", "domain:read", lists},
		{"GET /v2/firewalls", "firewall:read", lists},
		{"GET /v2/images", "image:read", lists},
		{"GET /v2/projects", "project:read", lists},
		{"GET /v2/spaces/keys", "spaces_key:read", lists},
		{"GET /v2/volumes", "block_storage:read", lists},
		{"GET /v2/account", "account:read", lists},
		{"GET /v2/account/keys", "ssh_key:read", lists},
		{"POST /v2/account/keys", "ssh_key:create", lists},
		{"GET /v2/sizes", "sizes:read", lists},
		{"GET /v2/vpcs", "vpc:read", lists},
		{"GET /v2/tags/{name}", "tag:read", lists},
		{"DELETE /v2/tags/{name}", "tag:delete", lists},
		{"/", "for calls that are not simulated", nil},
	} {
		mux.HandleFunc(route.pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := c.tokens.allow(r, route.scope); err != nil {
				c.lab.Whole.Errorf("the API refused %s %s from %s: %v", r.Method, r.URL.Path, network.Caller(r), err)
				refuse(w, http.StatusForbidden, err)
				return
			}
			route.handler.ServeHTTP(w, r)
		})
	}
	return mux
}

// describe returns a droplet as the API shows it. A new one has no addresses yet. Its VPC needs the scope vpc:read.
func (c *Cloud) describe(r *http.Request, d *droplet) object {
	status, addresses := "new", []object{}
	if d.machine != nil {
		status, addresses = "active", []object{{"type": "public", "ip_address": d.public.Addr()}, {"type": "private", "ip_address": d.private.Addr()}}
	}

	shown := object{
		"id": json.Number(d.id), "name": d.Name, "status": status, "tags": d.Tags, "volume_ids": d.VolumeIDs,
		"networks": object{"v4": addresses},
	}
	if c.tokens.allow(r, "vpc:read") == nil {
		shown["vpc_uuid"] = d.VpcUUID
	}
	return shown
}

func (c *Cloud) listDroplets(r *http.Request) (object, error) {
	all := []object{}
	for _, d := range c.find(func(d *droplet) bool { return slices.Contains(d.Tags, r.FormValue("tag_name")) }) {
		all = append(all, c.describe(r, &d))
	}
	return object{"droplets": all}, nil
}

func (c *Cloud) getDroplet(r *http.Request) (object, error) {
	found := c.find(withID(r.PathValue("id")))
	if len(found) == 0 {
		return nil, errNotFound
	}
	return object{"droplet": c.describe(r, &found[0])}, nil
}

func (c *Cloud) createDroplet(r *http.Request) (object, error) {
	var in struct {
		Name, Region, Size string
		Image              json.Number
		Tags               []string
		Volumes            []struct{ ID string }
		SSHKeys            []string `json:"ssh_keys"`
		UserData           string   `json:"user_data"`
		VPC                string   `json:"vpc_uuid"`
	}
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		return nil, err
	}
	if err := c.tokens.allow(r, "vpc:read"); err != nil && in.VPC != "" {
		return nil, err
	}
	if err := c.tokens.allow(r, "ssh_key:read"); err != nil && len(in.SSHKeys) > 0 {
		return nil, err
	}

	d := &droplet{template: template{
		Name: in.Name, Region: in.Region, Image: in.Image.String(), UserData: in.UserData, VpcUUID: in.VPC, Size: in.Size, SSHKeys: in.SSHKeys, Tags: in.Tags,
	}}
	for _, volume := range in.Volumes {
		d.VolumeIDs = append(d.VolumeIDs, volume.ID)
	}
	config, err := c.register(d)
	if err != nil {
		return nil, err
	}
	answer := object{"droplet": c.describe(r, d)}
	go func() {
		if err := c.boot(d, config); err != nil {
			c.lab.Whole.Error(err)
		}
	}()
	return answer, nil
}

func (c *Cloud) deleteDroplet(r *http.Request) (object, error) {
	_, err := c.getDroplet(r)
	c.doom(withID(r.PathValue("id")))
	return nil, err
}

func (c *Cloud) listMembers(r *http.Request) (object, error) {
	if c.get("DropletAutoscale", r.PathValue("id")).id == "" {
		return nil, errNotFound
	}
	all := []object{}
	for _, d := range c.find(inPool(r.PathValue("id"))) {
		all = append(all, object{"droplet_id": json.Number(d.id), "status": "active"})
	}
	return object{"droplets": all}, nil
}

func (c *Cloud) poolDeletion(withDroplets bool) call {
	return func(r *http.Request) (object, error) {
		_, err := c.listMembers(r)
		if err == nil {
			c.deletePool(r.PathValue("id"), withDroplets)
		}
		return nil, err
	}
}

// assign moves a reserved IP. Its packets follow a moment later.
func (c *Cloud) assign(r *http.Request) (object, error) {
	var in struct {
		Type    string
		Droplet json.Number `json:"droplet_id"`
	}
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	address := r.PathValue("address")
	if _, exists := c.holders[address]; !exists || in.Type != "assign" || !slices.ContainsFunc(c.droplets, withID(in.Droplet.String())) {
		return nil, errNotFound
	}
	c.holders[address] = in.Droplet.String()
	return object{"action": object{"status": "in-progress"}}, nil
}
