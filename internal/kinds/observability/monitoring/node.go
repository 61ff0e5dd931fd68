package monitoring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"time"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/base/backoff"
	"devctl/internal/base/liveness"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/observability/alarms"
	"devctl/internal/pki"
)

func probe(node api.Identity, a api.Assignment) liveness.Probe {
	if !ours(a) {
		return nil
	}
	return func(ctx context.Context) error {
		client, err := clientOf(a.Unit, node.Address)
		switch {
		case err != nil:
			return err
		case a.Unit == api.PrometheusUnit:
			return client.stores(ctx)
		}
		return client.ready(ctx)
	}
}

// await keeps a unit starting until its program is ready, so that a change never stops both copies.
func await(ctx context.Context, c kind.Call) error {
	for {
		client, err := clientOf(c.Args[0], c.Args[1])
		if err == nil {
			err = client.ready(ctx)
		}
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

// client asks the program of a unit on this node.
type client struct {
	url       string
	transport http.RoundTripper
}

// clientOf returns one with the program's own certificate.
func clientOf(unit, address string) (client, error) {
	files := credentialsOf(unit)
	authority, noAuthority := os.ReadFile(files.Authority)
	own, err := os.ReadFile(files.Certificate)
	if err := errors.Join(noAuthority, err); err != nil {
		return client{}, err
	}

	config, err := pki.ClientTLS(string(authority), pki.Pair{Cert: string(own), Key: string(own)})
	transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}
	return client{url: "https://" + kind.HostPort(address, portOf(unit)), transport: transport}, err
}

func (c client) ready(ctx context.Context) error {
	resp, err := nodecall.Request{URL: c.url + "/-/ready"}.Expect(ctx, c.transport, http.StatusOK)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// stores lets a Prometheus without new samples count as one that hangs. The agent restarts it before the old samples
// expire, which would resolve all alarms.
func (c client) stores(ctx context.Context) error {
	request := nodecall.Request{URL: c.url + "/api/v1/query?query=" + url.QueryEscape(alarms.Sight)}
	resp, err := request.Expect(ctx, c.transport, http.StatusOK)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	var answer struct{ Data struct{ Result []struct{} } }
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil || len(answer.Data.Result) > 0 {
		return err
	}
	return fmt.Errorf("no sample was stored for a minute: %w", os.ErrDeadlineExceeded)
}
