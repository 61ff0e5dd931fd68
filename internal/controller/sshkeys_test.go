package controller

import (
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/api/sshkeys"
	"devctl/internal/base/version"
	"devctl/internal/controller/controllertest"
	"devctl/internal/etcd/discovery"
	"devctl/internal/pki"
	"devctl/test/poll"
)

const testSSHKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIIBz6mO9qHyJTMuiPkPmkyuQVR+hfTBRg2W1KRA0v4nW"

// TestSSHKeysFollowAccess reads the keys with the rights of a worker.
func TestSSHKeysFollowAccess(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	admin, d, worker := c.admin(), controllertest.Deployment(2, 3), controllertest.Node(api.RoleWorker, 1, 20)
	d.Endpoint.Platform = facts.AWS
	if _, err := admin.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	pair, _ := c.join(worker)
	node := c.etcd(pair)
	beat := func(keys string) {
		record := fmt.Sprintf(`{"name": %q, "role": "worker", "address": %q, "memory": 1, "version": %q, "sshKeys": %q}`, worker.Name, worker.Address, version.Version, keys)
		poll.Until(t, "a heartbeat", func() error {
			_, err := node.Put(t.Context(), discovery.NodeKey(worker.Name), record)
			return err
		})
	}
	grant := func(role api.AccessRole, keys string) error {
		csr, _, err := pki.NewRequest(api.UserPrefix + "alice")
		if err == nil {
			_, err = admin.Grant(t.Context(), api.AccessRequest{Name: "alice", Role: role, Seconds: 3600, CSR: csr, SSHKeys: keys})
		}
		return err
	}
	published := func(want bool) (keys string) {
		poll.Until(t, "the keys", func() (err error) {
			if keys, _, _, err = discovery.Get[string](t.Context(), node, discovery.SSHKeysKey); err == nil && strings.HasSuffix(keys, testSSHKey+" alice\n") != want {
				err = fmt.Errorf("they are %q", keys)
			}
			return err
		})
		return keys
	}
	warns := func(want bool) {
		t.Helper()
		st, err := admin.Status(t.Context())
		if err != nil || strings.Contains(strings.Join(st.Problems, "\n"), "SSH keys of users are not up to date on worker-1") != want {
			t.Errorf("the problems are %q: %v", st.Problems, err)
		}
	}

	for want, err := range map[string]error{
		"the role operator cannot have SSH keys": grant(api.Operator, testSSHKey),
		"line 1 has options":                     grant(api.Admin, "no-pty "+testSSHKey),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if all, err := admin.Access(t.Context()); err != nil || len(all) > 0 {
		t.Errorf("refused requests have left %v: %v", all, err)
	}

	beat("")
	for name, end := range map[string]func() error{
		"a revocation": func() error { return admin.Revoke(t.Context(), "alice", false) },
		"another role": func() error { return grant(api.Viewer, "") },
	} {
		warns(false)
		if err := grant(api.Admin, testSSHKey+" a comment"); err != nil {
			t.Fatal(err)
		}
		keys := published(true)
		warns(true)
		beat(sshkeys.Version(keys))
		warns(false)
		if err := end(); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		published(false)
		warns(true)
		beat("")
	}
}
