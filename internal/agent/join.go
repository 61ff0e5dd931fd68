package agent

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/pki"
)

// joinTimeout is the time limit for one attempt to join. An attempt asks every controller.
const joinTimeout = 30 * time.Second

// join requests a certificate for this node once, and replaces the current one. The node authenticates with its role's
// bootstrap certificate, so it can join again after its own certificate has expired.
func join(ctx context.Context, config Config, ca string) error {
	bootstrap, err := pki.Load(api.PKIDir, "bootstrap")
	if err != nil {
		return err
	}
	clientTLS, err := pki.ClientTLS(ca, bootstrap)
	if err != nil {
		return err
	}

	endpoints := make([]string, len(config.Mains))
	for i, main := range config.Mains {
		endpoints[i] = net.JoinHostPort(main.Address, strconv.Itoa(api.ControllerPort))
	}
	client := api.NewClient(endpoints, clientTLS)
	defer client.Close()

	csr, key, err := pki.NewRequest(config.Identity.Name)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	resp, err := client.Join(ctx, api.JoinRequest{Identity: config.Identity, CSR: csr})
	if err != nil {
		return fmt.Errorf("ask the controllers for a certificate: %w", err)
	}

	pair := pki.Pair{Cert: resp.Certificate, Key: key}
	if _, err := pki.ClientTLS(ca, pair); err != nil { // the current one may still work
		return err
	}
	return pair.Store(api.NodePKIDir, "node")
}
