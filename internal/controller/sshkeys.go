package controller

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/sshkeys"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

// sshKeysOf returns the checked keys of a request for access.
func (c *controller) sshKeysOf(ctx context.Context, req api.AccessRequest) (string, error) {
	if req.SSHKeys == "" {
		return "", nil
	}
	if req.Role != api.Admin {
		return "", kind.Refuse(http.StatusBadRequest, "Use --role admin, or leave out --ssh-key.",
			"the role %s cannot have SSH keys, because they give root on all nodes", req.Role)
	}
	keys, err := sshkeys.Parse(req.SSHKeys)
	if err != nil {
		return "", kind.Refuse(http.StatusBadRequest, "", "the SSH keys of %s are invalid: %v", req.Name, err)
	}
	s, err := c.read(ctx)
	if err != nil {
		return "", c.unavailable(ctx, err)
	}
	var old []string
	for _, n := range s.nodes {
		if n.Version == api.FirstVersion { // its agent would not install a key, and its controller would not remove one
			old = append(old, n.Name)
		}
	}
	if len(old) > 0 {
		return "", kind.Refuse(http.StatusConflict, "`devctl up` says how to replace them.",
			"these nodes are too old for the SSH keys of users: %s", listed(old))
	}
	return keys, nil
}

// publishSSHKeys stores the keys of the users who have access now, for the agents. These cannot read the list of users. Local
// nodes have no SSH server.
func (l *leader) publishSSHKeys(ctx context.Context, s state) error {
	if !s.deployment.Endpoint.Platform.Cloud() {
		return nil
	}
	users, err := l.usersWithAccess(ctx)
	if err != nil {
		return err
	}
	keys := sshkeys.Authorized(users)
	if keys == s.sshKeys {
		return nil
	}
	text, _ := json.Marshal(keys) // it is a string
	if err := l.write(ctx, clientv3.OpPut(discovery.SSHKeysKey, string(text))); err != nil {
		return fmt.Errorf("store the SSH keys of users: %w", err)
	}
	return nil
}

// sshKeyProblems names the nodes that have not installed the published keys.
func (s state) sshKeyProblems() []string {
	var behind []string
	want := sshkeys.Version(s.sshKeys)
	for _, n := range s.nodes {
		if n.SSHKeys != want {
			behind = append(behind, n.Name)
		}
	}
	if len(behind) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the SSH keys of users are not up to date on %s; if this lasts, see `devctl logs NODE devctl-ssh-keys`", listed(behind))}
}
