package controller

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/server"
	"devctl/internal/etcd/discovery"
)

// TestKeysOfANewerFormat checks that a controller neither reads such keys nor leads.
func TestKeysOfANewerFormat(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	c.authOn()
	root := c.etcd(c.load("controller"))
	if got := controllertest.Get(t, root, api.FormatKey); got != fmt.Sprint(version.KeysFormat) {
		t.Errorf("the leader has stored the format %q", got)
	}
	controllertest.PutJSON(t, root, api.FormatKey, 99)
	got, err := c.do(request{method: http.MethodGet, path: api.PathStatus, cert: c.issue("admin", server.OrgAdmin)})
	if err != nil || got.status != http.StatusServiceUnavailable || !strings.Contains(got.body, "main-1 is too old: the stack's data in etcd has format 99") {
		t.Errorf("status: %+v, %v", got, err)
	}
	next := connect(Config{}, c.registry().Store, c.ca)
	err = next.lead(t.Context(), discovery.Term{Holds: clientv3.Compare(clientv3.Version(api.FormatKey), ">", 0)})
	if _, newer := errors.AsType[*version.NewerError](err); !newer || controllertest.Get(t, root, api.FormatKey) != "99" {
		t.Errorf("lead: %v", err)
	}
}
