package controller

import (
	"errors"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/etcd/discovery"
	"devctl/internal/pki"
	"devctl/test/poll"
)

// TestEndpointCertificate deploys with TLS for clients. The certificate follows the endpoint's names.
func TestEndpointCertificate(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, wholeRedis())
	cli := c.admin()
	d := controllertest.Deployment(2, 3)
	startAgents(t, c, d.Nodes)
	d.Balancer.TLS = api.TLSOptional
	root := c.etcd(c.load("controller"))
	for _, names := range [][]string{nil, {"redis.example.com"}} {
		d.Endpoint.Names = names
		if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the endpoint has a certificate for all of its names", func() error {
			own := pki.Pair{Cert: controllertest.Get(t, root, discovery.SecretKey(api.SecretEndpoint))}
			if why := own.Due(c.ca.Cert, append(names, d.Endpoint.Address), time.Now()); why != "" {
				return errors.New(why)
			}
			return nil
		})
		eventuallyStatus(t, cli, settled)
	}
}
