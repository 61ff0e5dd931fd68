package sso

import (
	"context"
	"errors"
	"fmt"
)

const whyInterrupted = "the login took too long, started in another browser, or the browser blocks cookies"

// toProvider sends the browser to the provider's page for signing in.
func (v visit) toProvider(to place, a attempt) error {
	c, err := v.Provider.connect(v.r.Context())
	if err != nil {
		v.providerFailed(to, err)
		return nil
	}
	next := place{v.r.Host, pathCallback}
	s := step{To: to, Flow: v.startProviderFlow(), Expires: v.Now.Add(loginTime), Secrets: newSecrets(), Attempt: a}
	state, err := v.Key.seal(next, s)
	if err == nil {
		v.redirect(c.loginURL(next.url(), state, s.Secrets, a))
	}
	return err
}

// callback serves a browser that returns from the provider.
func (v visit) callback() error {
	query := v.r.URL.Query()
	s, valid := v.Key.open(place{v.r.Host, pathCallback}, query.Get("state"))
	_, signedIn := v.Session(v.r)
	switch refusal := query.Get("error"); {
	case !valid || v.Provider.Issuer == "":
		v.refuse(interrupted(place{v.r.Host, "/"}), "", whyInterrupted)
	case signedIn: // another tab was faster
		v.redirect(s.To.url())
	case !v.continues(s):
		v.refuse(interrupted(s.To), "", whyInterrupted)
	case refusal == "invalid_scope" && len(v.Provider.Scopes) == 0 && s.Attempt.Refusals+1 < len(scopeFallbacks):
		s.Attempt.Refusals++
		v.log.Info("the provider has refused a scope, retrying", "without", scopeFallbacks[s.Attempt.Refusals])
		return v.toProvider(s.To, s.Attempt)
	case refusal != "":
		reason := fmt.Sprintf("the provider answered %.40s: %.300s", refusal, query.Get("error_description"))
		v.refuse(declined(refusal, v.viaChoice(s.To)), "", reason)
	default:
		return v.useCode(query.Get("code"), s)
	}
	return nil
}

// useCode starts the session of the user to whom the provider has given a code.
func (v visit) useCode(code string, s step) error {
	ctx, cancel := context.WithTimeout(v.r.Context(), providerTimeout)
	defer cancel()
	var session Session
	c, err := v.Provider.connect(ctx)
	if err == nil {
		session, err = c.exchange(ctx, place{v.r.Host, pathCallback}.url(), code, s.Secrets, v.Now)
	}
	switch {
	case errors.Is(err, errUnverified):
		v.refuse(unverified(v.viaChoice(s.To)), session.Name, err.Error())
	case err != nil:
		v.providerFailed(s.To, err)
	case len(v.OpenTo(session.Person)) == 0: // strangers must not use up the room for sessions
		v.refuse(stranger(session.Person, s.To.Host, v.viaChoice(s.To)), session.Name, session.whyRefused())
	case c.needsConsent(session.Grant, s.Attempt):
		s.Attempt.Consent = true
		s.Attempt.Choose = false // the user has just chosen
		return v.toProvider(s.To, s.Attempt)
	default:
		session.Flows = v.flowIDs()
		return v.start(s.To, func(all *Sessions) (Session, bool) {
			if c.dex { // elsewhere, this would keep a session that the provider has revoked
				all.share(session.Grant)
			}
			if first, found := all.ofOtherTab(session, v.Now); found {
				return first, true
			}
			return all.add(session, v.Now), true
		})
	}
	return nil
}

func (v visit) providerFailed(to place, err error) {
	v.log.Warn("cannot sign a user in at the provider", "error", err)
	v.show(providerDown(to))
}
