package sso

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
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
var errRevoked = errors.New("the provider has refused the user")

// verdict is the result of the check of a grant. The grant may be new even if the check has failed.
type verdict struct {
	grant  Grant
	person Person // without an address if the provider has not repeated it
	err    error
}

// whyEnds returns why a session with the checked grant must end, or "".
func (v verdict) whyEnds(one Session, now time.Time) string {
	switch {
	case errors.Is(v.err, errRevoked):
		return v.err.Error()
	case v.err != nil && now.Sub(one.Grant.Confirmed) > Patience:
		return "the provider has not confirmed the user for too long: " + v.err.Error()
	case v.err != nil:
		return ""
	case v.person.Email != "" && (v.person.Email != one.Email || v.person.Organization != one.Organization):
		return "the user's address or organization has changed"
	case !slices.Equal(v.person.Groups, one.Groups):
		return "the user's groups have changed"
	}
	return ""
}

// Ending is the end of a session.
type Ending struct{ User, Reason string }

// Recheck asks the provider whether the users of all sessions may still sign in. It ends the other sessions.
func Recheck(ctx context.Context, stack Stack) (ended []Ending, err error) {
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
		s.Problem = problem
		ended = s.apply(verdicts, v.Now)
		return nil
	})
	return ended, err
}

// apply renews or ends the sessions with the checked tokens. A login during the check may have replaced a token.
func (s *Sessions) apply(verdicts map[string]verdict, now time.Time) (ended []Ending) {
	var kept []Session
	for _, one := range s.All {
		if result, checked := verdicts[one.Grant.token()]; checked {
			if reason := result.whyEnds(one, now); reason != "" {
				ended = append(ended, Ending{one.Name, reason})
				continue
			}
			one.Grant = result.grant
		}
		kept = append(kept, one)
	}
	s.All = kept
	return ended
}

// grants returns each grant once. The longest unconfirmed come first, because the time may not suffice for all.
func (v View) grants() []Grant {
	byToken := map[string]Grant{}
	for _, one := range v.Sessions.All {
		if v.Provider.issued(one.Grant) {
			byToken[one.Grant.token()] = one.Grant
		}
	}
	return slices.SortedFunc(maps.Values(byToken), func(a, b Grant) int { return a.Confirmed.Compare(b.Confirmed) })
}

// askProvider returns the verdicts by the checked token, and the first failure of the provider.
func (v View) askProvider(ctx context.Context) (map[string]verdict, error) {
	ctx, cancel := context.WithTimeout(ctx, recheckTimeout)
	defer cancel()
	c, failed := v.Provider.connect(ctx)
	grants := v.grants()
	results := make([]verdict, len(grants))
	var g errgroup.Group
	g.SetLimit(checksAtOneTime)
	for i, grant := range grants {
		results[i] = verdict{grant: grant, err: failed}
		if failed == nil {
			g.Go(func() error {
				results[i].person, results[i].err = c.confirm(ctx, &results[i].grant, v.Now)
				return nil
			})
		}
	}
	_ = g.Wait() // the results have the errors
	verdicts := map[string]verdict{}
	for i, result := range results {
		verdicts[grants[i].token()] = result
		if !errors.Is(result.err, errRevoked) {
			failed = cmp.Or(failed, result.err)
		}
	}
	return verdicts, failed
}

// confirm asks the provider about the user of a grant, and renews the grant.
func (c client) confirm(ctx context.Context, grant *Grant, now time.Time) (Person, error) {
	ctx, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	old := &oauth2.Token{AccessToken: grant.AccessToken, RefreshToken: grant.RefreshToken}
	token, err := c.config("", grant.Style).TokenSource(ctx, old).Token()
	if refusesUser(err) {
		return Person{}, fmt.Errorf("%w: %w", errRevoked, brief(err))
	}
	if err != nil {
		return Person{}, fmt.Errorf("get a token from %s: %w", c.Issuer, brief(err))
	}
	grant.RefreshToken = token.RefreshToken // the old one may be used up
	id, err := c.idToken(ctx, token)
	if err != nil {
		return Person{}, err
	}
	found, err := c.claims(ctx, id, token, grant.Subject)
	switch {
	case errors.Is(err, errNoUserInfo) && grant.RefreshToken == "":
		return Person{}, fmt.Errorf("%w: the access token has ended, and there is no refresh token", errRevoked)
	case err != nil:
		return Person{}, err
	case id != nil && id.Subject != grant.Subject:
		return Person{}, fmt.Errorf("%w: the new ID token is about another user", errRevoked)
	case found.verification() != "" && c.checkAddress(found) != nil:
		return Person{}, fmt.Errorf("%w: %w", errRevoked, errUnverified)
	}
	grant.Confirmed = now
	return c.person(found), nil
}
