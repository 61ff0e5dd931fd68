package controller

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/server"
	"devctl/internal/kinds/observability/logshipping"
	"devctl/internal/kinds/observability/logshipping/sender"
	"devctl/test/poll"
)

// TestLogRelay posts as the sender of a data node, which knows neither the receiver nor its token.
func TestLogRelay(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		switch {
		case r.Header.Get("Authorization") != "Bearer right-token":
			http.Error(w, "unknown "+r.Header.Get("Authorization"), http.StatusUnauthorized)
		case r.URL.Path != "/v1/logs" || len(body) == 0:
			http.Error(w, "wrong request", http.StatusBadRequest)
		}
	}))
	defer receiver.Close()

	c := newCluster(t, 1)
	stopFirst := c.control(1, wholeRedis())
	d := controllertest.Deployment(2, 3)
	deploy := func(url, token string) {
		t.Helper()
		d.Settings = map[string]json.RawMessage{logshipping.Setting: []byte("true"), logshipping.SettingURL: fmt.Appendf(nil, "%q", url)}
		secrets := maps.Clone(testSecrets)
		secrets[logshipping.Secret] = "Authorization=Bearer " + token
		poll.Until(t, "the deployment is stored", func() error {
			_, err := c.admin().Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: secrets})
			return err
		})
	}

	node := &sender.Controllers{
		Endpoints: func() ([]string, error) { return c.apis, nil },
		TLS:       func() (*tls.Config, error) { return c.clientTLS(c.issue("data-1", "devctl:data")), nil },
	}
	gets := func(want string) {
		t.Helper()
		poll.Until(t, "the node gets "+want, func() error {
			if receipt := node.Post(t.Context(), []byte("batch")); !strings.Contains(receipt.Message, want) {
				return fmt.Errorf("it gets %+v", receipt)
			}
			return nil
		})
	}

	gets("the stack's spec has no devctl:logs")
	deploy("http://victorialogs:9428/v1/logs", "right-token")
	gets("the stack has no service victorialogs")
	deploy(receiver.URL+"/v1/logs", "wrong-token")
	gets("responds 401 Unauthorized: unknown Bearer [secret]")

	deploy(receiver.URL+"/v1/logs", "right-token")
	if sent, err := c.admin().TestLog(t.Context()); err != nil || !sent.Accepted {
		t.Errorf("the test line gets %+v, %v", sent, err)
	}

	for _, forbidden := range []request{
		{path: api.PathLogBatch, cert: c.issue("bootstrap-data", server.OrgBootstrap)},
		{path: api.PathLogBatch, cert: c.issue("monitoring", api.OrgMonitoring)},
		{path: api.PathTestLog, cert: c.issue("data-1", "devctl:data")},
		{path: api.PathJoin, cert: c.issue("data-1", "devctl:data")},
	} {
		forbidden.method = http.MethodPost
		if got, err := c.do(forbidden); err != nil || got.status != http.StatusForbidden {
			t.Errorf("%s with the wrong certificate: %+v, %v", forbidden.path, got, err)
		}
	}

	t.Log("another controller takes over, and continues without etcd")
	stopFirst()
	c.control(1, wholeRedis())
	gets("responds 200 OK")
	c.members[0].Stop()
	if sent, err := c.admin().TestLog(t.Context()); err != nil || !sent.Accepted {
		t.Errorf("without etcd, the test line gets %+v, %v", sent, err)
	}
	gets("responds 200 OK")
}
