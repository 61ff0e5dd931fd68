package monitoring

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

func probe(node api.Identity, a api.Assignment) liveness.Probe {
	if !ours(a) {
		return nil
	}
	return func(ctx context.Context) error { return ready(ctx, a.Unit, node.Address) }
}

// await keeps a unit starting until its program is ready, so that a change never stops both copies.
func await(ctx context.Context, c kind.Call) error {
	for {
		err := ready(ctx, c.Args[0], c.Args[1])
		if err == nil {
			return nil
		}
		if _, ended := os.Stat("/proc/" + c.Getenv("MAINPID")); ended != nil {
			return errors.New("the program has ended before it was ready")
		}
		if backoff.Sleep(ctx, 250*time.Millisecond) != nil {
			return err
		}
	}
}

// ready asks the program of a unit on this node, with the program's own certificate.
func ready(ctx context.Context, unit, address string) error {
	files := credentialsOf(unit)
	authority, noAuthority := os.ReadFile(files.Authority)
	own, err := os.ReadFile(files.Certificate)
	if err := errors.Join(noAuthority, err); err != nil {
		return err
	}
	config, err := pki.ClientTLS(string(authority), pki.Pair{Cert: string(own), Key: string(own)})
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+kind.HostPort(address, portOf(unit))+"/-/ready", nil)
	if err != nil {
		return err
	}
	resp, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s answers %s", unit, resp.Status)
	}
	return nil
}
