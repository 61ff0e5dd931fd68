// Package nodeauth lets nodes join, gives each the least rights in etcd that it needs, and revokes them.
package nodeauth

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/controller/listeners"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
	"devctl/internal/planner"
)

// Registry issues the certificates of nodes, and keeps their users in etcd. A controller has one.
type Registry struct {
	server.Backend
	Authority pki.Pair
	Lifetime  time.Duration // of the certificates; zero means the usual one
	joining   sync.Mutex    // lets workers take turns at JoinedKey; otherwise, all but one would have to try again
	promised  promises
}

// Routes returns its part of the controllers' API.
func (reg *Registry) Routes() []kind.Route {
	return []kind.Route{{Method: http.MethodPost, Path: api.PathJoin, Handle: httpbody.WithJSON(reg.postJoin)}}
}

// postJoin issues a certificate to a new node and creates its etcd user.
func (reg *Registry) postJoin(w http.ResponseWriter, r *http.Request, req api.JoinRequest) error {
	bootstrap, _ := server.HolderOf(r)
	peer, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return fmt.Errorf("read the address of a client: %w", err)
	}
	if err := checkJoin(reg.Self, bootstrap, peer, req.Identity); err != nil {
		return err
	}

	cluster, err := reg.Look(r.Context()) // hundreds of nodes may join at once
	if err != nil {
		return reg.Unavailable(r.Context(), err)
	}
	if err := checkPlace(cluster, req.Identity); err != nil {
		return err
	}

	user := cluster.Revoked.UserOf(req.Name)
	certificate, err := reg.Authority.Sign(req.CSR, pki.Profile{
		CommonName:   req.Name,
		Suffix:       strings.TrimPrefix(user, req.Name),
		Organization: "devctl:" + string(req.Role),
		Addresses:    []string{req.Address},
		Server:       true,
		Client:       true,
		Validity:     reg.Lifetime,
	}, time.Now())
	if err != nil {
		return &api.Error{Status: http.StatusBadRequest, Message: err.Error()}
	}

	ctx, cancel := context.WithTimeout(r.Context(), authTimeout)
	defer cancel()
	if cluster.Deployment != nil && planner.IsElastic(*cluster.Deployment, req.Identity) {
		err := reg.noteAddress(ctx, req.Name, req.Address)
		if errors.Is(err, errManyNames) {
			return err
		}
		if err != nil {
			return reg.Unavailable(r.Context(), err)
		}
	}
	if err := reg.ensureNodeUser(ctx, user, req.Role, cluster.Assignments...); err != nil {
		return reg.Unavailable(r.Context(), err)
	}

	reg.Log.Info("node has a certificate", "node", req.Name, "address", req.Address)
	return server.Reply(w, api.JoinResponse{Certificate: certificate})
}

// MaxNames is how many elastic workers may have joined from one address. A new machine can get the address of one that has
// left in the last hour. But a stolen worker must not join as hundreds, each with its own etcd user and instances.
const MaxNames = 16

var errManyNames = &api.Error{Status: http.StatusTooManyRequests, Message: "too many workers have joined from this address"}

// noteAddress stores the address from which an elastic worker has joined. No deployment has it, and the worker's record may be
// false or missing. An empty address forgets the worker.
func (reg *Registry) noteAddress(ctx context.Context, name, address string) error {
	reg.joining.Lock()
	defer reg.joining.Unlock()
	return store.Update(ctx, reg, discovery.JoinedKey, func(all *map[string]string) error {
		if *all == nil {
			*all = map[string]string{}
		}
		delete(*all, name)
		others := slices.DeleteFunc(slices.Collect(maps.Values(*all)), func(at string) bool { return at != address })
		if len(others) >= MaxNames {
			return errManyNames
		}
		if address != "" {
			(*all)[name] = address
		}
		return nil
	})
}

// checkJoin checks a request without looking at other nodes. It checks the certificate's role, the form of the name,
// and whether the node really has its address.
func checkJoin(self api.Identity, bootstrap, peer string, id api.Identity) error {
	refuse := server.Refusals(http.StatusForbidden)
	if id.Stack != self.Stack {
		return refuse("%q is a node of stack %q, but this is stack %q", id.Name, id.Stack, self.Stack)
	}
	if id.Role != api.RoleWorker && id.Role != api.RoleData {
		return refuse("nodes of role %q cannot join: main nodes create their own certificates", id.Role)
	}
	if bootstrap != "bootstrap-"+string(id.Role) {
		return refuse("the certificate of %q is not for nodes of role %q", bootstrap, id.Role)
	}
	asked, err := netip.ParseAddr(id.Address)
	if err != nil || !asked.Is4() {
		return refuse("%q is not an IPv4 address", id.Address)
	}
	if from, err := netip.ParseAddr(peer); err != nil || from.Unmap() != asked {
		return refuse("%s sent its request from %s, but asks for a certificate for %s", id.Name, peer, id.Address)
	}
	if !listeners.Inside(self.Address, asked) { // the API may be open to all
		return refuse("%s is not in the stack's network, so it cannot join", id.Address)
	}
	return nil
}

// checkPlace checks a node against the others. If the deployment contains the node, they must agree. No other node may
// have its name or address.
func checkPlace(cluster state.State, id api.Identity) error {
	conflict := server.Refusals(http.StatusConflict)
	forbidden := server.Refusals(http.StatusForbidden)
	if name := cluster.Revoked.LockedOut(id); name != "" {
		return &api.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("the access of %s was revoked", name),
			Hint: fmt.Sprintf("Replace its machine. Then `devctl access revoke %s --renew` lets the new one join.", name)}
	}

	var deployment api.Deployment
	if cluster.Deployment != nil {
		deployment = *cluster.Deployment
	}
	if id.Role == api.RoleWorker && deployment.Workers != nil {
		if !planner.IsElastic(deployment, id) {
			return forbidden("%s at %s is not an elastic worker: their addresses are in %s, and their names contain the end of the machine's ID",
				id.Name, id.Address, deployment.Workers.Network)
		}
	} else if !regexp.MustCompile(`^` + string(id.Role) + `-[1-9][0-9]{0,3}$`).MatchString(id.Name) {
		return forbidden("%q is not a valid name for role %q: want %s-1, %s-2 …", id.Name, id.Role, id.Role, id.Role)
	}

	listed := false
	for _, node := range deployment.AllNodes() {
		if node.Name == id.Name && node.Address != id.Address {
			return conflict("the deployment has %s at %s, not at %s", node.Name, node.Address, id.Address)
		}
		if node.Name != id.Name && node.Address == id.Address {
			return conflict("the deployment has %s at %s, not %s", node.Name, node.Address, id.Name)
		}
		listed = listed || node.Name == id.Name
	}
	if at := cluster.Elsewhere[id.Name]; at != "" {
		return conflict("%s is alive at %s; it cannot be at %s too", id.Name, at, id.Address)
	}
	if at := cluster.Joined[id.Name]; at != "" && at != id.Address {
		return conflict("%s has joined from %s; it cannot be at %s too", id.Name, at, id.Address)
	}
	if listed {
		return nil // what other nodes say about their addresses must not keep it out
	}

	for name, revocation := range cluster.Revoked { // outside a cloud, nothing keeps that node from taking another address
		if revocation.Out && strings.HasPrefix(name, string(id.Role)) && !deployment.Facts().ChecksSources {
			return &api.Error{Status: http.StatusForbidden, Message: fmt.Sprintf("the access of %s was revoked, so no unknown node of its role can join", name),
				Hint: fmt.Sprintf("Replace or remove its machine, and run `devctl access revoke %s --renew`.", name)}
		}
	}

	for _, node := range cluster.Nodes {
		if node.Name == id.Name && node.Address != id.Address {
			return conflict("%s is alive at %s; it cannot be at %s too", node.Name, node.Address, id.Address)
		}
		if node.Name != id.Name && node.Address == id.Address {
			return conflict("%s is alive at %s; %s cannot be there too", node.Name, node.Address, id.Name)
		}
	}
	return nil
}
