package ingress

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// checkToken is the token of the leader's own challenges. The proxies always answer it.
const checkToken = "devctl-check"

// tokenTimeout is how long an order waits until the proxies have its token.
const tokenTimeout = 40 * time.Second

var validToken = regexp.MustCompile(`^[A-Za-z0-9_-]{1,256}$`)

// prepareChallenges creates the secrets with which the proxies answer challenges.
func prepareChallenges(ctx context.Context, c kind.Controller, s kind.State) error {
	if !Used(*s.Deployment) || issuerOf(*s.Deployment).directory == "" {
		return nil
	}
	if s.Secrets[tokensSecret] == "" {
		if err := publishTokens(ctx, c.Store, checkToken); err != nil {
			return err
		}
	}
	if s.Secrets[thumbprintSecret] == "" {
		return publishThumbprint(ctx, c)
	}
	return nil
}

func publishTokens(ctx context.Context, store kind.Store, tokens ...string) error {
	if err := store.Put(ctx, api.SecretsPrefix+tokensSecret, []byte(strings.Join(tokens, "\n"))); err != nil {
		return fmt.Errorf("store the token of a challenge: %w", err)
	}
	return nil
}

// challenged returns the addresses of the nodes that get an issuer's challenges, or none if they cannot answer yet.
// An order would then fail, and count against the issuer's limits.
func challenged(s kind.State) (addresses []string) {
	for _, a := range s.Assignments {
		n, _ := s.Node(a.Node)
		switch {
		case !n.HoldsEndpoint || a.Unit != units.ServicesProxyName:
		case s.Done(a) && needs(a, thumbprintSecret):
			addresses = append(addresses, n.Address)
		case s.Deployment.Endpoint.Everywhere(): // the issuer may ask any of them
			return nil
		}
	}
	return addresses
}

// solver solves the HTTP-01 challenge of one order.
type solver struct {
	leader  kind.Leader
	network network
	proxies []string // addresses
}

// Present gives all proxies the token, because the endpoint's address may move.
func (s solver) Present(ctx context.Context, c acme.Challenge) error {
	if !validToken.MatchString(c.Token) {
		return fmt.Errorf("the server has sent the invalid token %.40q", c.Token)
	}
	return publishTokens(ctx, s.leader.Store, checkToken, c.Token)
}

// Wait returns when the proxies answer the challenge. If they do not, the issuer may still reach them.
func (s solver) Wait(ctx context.Context, c acme.Challenge) error {
	ctx, cancel := context.WithTimeout(ctx, tokenTimeout)
	defer cancel()
	waiting := s.proxies
	for range backoff.Ticks(ctx, 100*time.Millisecond) {
		waiting = lists.Filter(waiting, func(address string) bool {
			answer, err := s.network.challenge(ctx, address, c.Identifier.Value, c.Token)
			return err != nil || answer != c.KeyAuthorization
		})
		if len(waiting) == 0 {
			return nil
		}
	}
	s.leader.Log.Warn("proxies do not answer a challenge, continuing", "host", c.Identifier.Value, "addresses", waiting)
	return nil
}

// CleanUp leaves the token, because the next order replaces it.
func (solver) CleanUp(context.Context, acme.Challenge) error { return nil }
