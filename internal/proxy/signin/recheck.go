package signin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/sync/errgroup"
)

const (
	// RecheckPause is the time between two calls of Recheck. With two recheckTimeouts, it is less than five minutes.
	RecheckPause   = 2 * time.Minute
	recheckTimeout = time.Minute
	// Patience is how long a session lasts while the provider does not answer.
	Patience        = time.Hour
	checksAtOneTime = 8
)

// errRevoked means that a user must sign in again.
var errRevoked = errors.New("the provider has revoked or changed the user")

// verdict is the result of a check. The grant may be new even if the check has failed.
type verdict struct {
	grant Grant
	err   error
}

// Recheck asks the provider whether the users of all sessions may still sign in. It ends the other sessions, and returns them.
func Recheck(ctx context.Context, stack Stack) (ended []Session, err error) {
	v, err := stack.Look(ctx)
	if err != nil || v.Provider.Issuer == "" || len(v.Guards) == 0 {
		return nil, err
	}
	verdicts, failed := v.askProvider(ctx)
	problem := ""
	if failed != nil {
		problem = failed.Error()
	}
	if len(verdicts) == 0 && problem == v.Sessions.Problem {
		return nil, nil
	}
	err = stack.Change(ctx, func(s *Sessions) error {
		for i, one := range s.All {
			if result, checked := verdicts[one.Number]; checked {
				s.All[i].Grant = result.grant
			}
		}
		s.Problem = problem
		ended = s.End(func(one Session) bool {
			err := verdicts[one.Number].err
			return errors.Is(err, errRevoked) || err != nil && v.Now.Sub(one.Grant.Confirmed) > Patience
		})
		return nil
	})
	return ended, err
}

// askProvider returns the verdicts by session, and the first failure of the provider.
func (v View) askProvider(ctx context.Context) (map[int64]verdict, error) {
	ctx, cancel := context.WithTimeout(ctx, recheckTimeout)
	defer cancel()
	c, failed := v.Provider.connect(ctx)
	all := slices.DeleteFunc(slices.Clone(v.Sessions.All), func(one Session) bool { return !v.Provider.issued(one.Grant) })
	slices.SortFunc(all, func(a, b Session) int { return a.Grant.Confirmed.Compare(b.Grant.Confirmed) }) // the time may not suffice for all
	results := make([]verdict, len(all))
	var g errgroup.Group
	g.SetLimit(checksAtOneTime)
	for i, one := range all {
		if results[i] = (verdict{one.Grant, failed}); failed == nil {
			g.Go(func() error {
				results[i].grant, results[i].err = c.confirm(ctx, one, v.Now)
				return nil
			})
		}
	}
	_ = g.Wait() // the results have the errors
	verdicts := map[int64]verdict{}
	for i, result := range results {
		if verdicts[all[i].Number] = result; !errors.Is(result.err, errRevoked) {
			failed = cmp.Or(failed, result.err)
		}
	}
	return verdicts, failed
}

// confirm asks the provider about the user of a session.
func (c client) confirm(ctx context.Context, one Session, now time.Time) (Grant, error) {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	grant := one.Grant
	token, err := c.config("", grant.Style).TokenSource(ctx, &oauth2.Token{AccessToken: grant.AccessToken, RefreshToken: grant.RefreshToken}).Token()
	if refusesUser(err) {
		return grant, errRevoked
	}
	if err != nil {
		return grant, fmt.Errorf("get a token from %s: %w", c.Issuer, brief(err))
	}
	grant.RefreshToken = token.RefreshToken // the old one may be used up
	id, err := c.idToken(ctx, token)
	if err != nil {
		return grant, err
	}
	found, err := c.claims(ctx, id, token, grant.Subject)
	switch {
	case err != nil && grant.RefreshToken == "": // the access token has expired, or is revoked
		return grant, errRevoked
	case err != nil:
		return grant, err
	case id != nil && id.Subject != grant.Subject, found.email() != "" && found.email() != one.Email,
		found["email_verified"] != nil && !found.verified(), !slices.Equal(found.list(c.GroupsClaim), one.Groups):
		return grant, errRevoked
	}
	grant.Confirmed = now
	return grant, nil
}

// refusesUser reports whether the provider has refused a token, and not the stack's own account.
func refusesUser(err error) bool {
	refusal, is := errors.AsType[*oauth2.RetrieveError](err)
	if !is || refusal.ErrorCode == "invalid_client" || refusal.ErrorCode == "unauthorized_client" {
		return false
	}
	return refusal.ErrorCode == "invalid_grant" ||
		slices.Contains([]int{http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden}, refusal.Response.StatusCode)
}
