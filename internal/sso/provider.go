package sso

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// Provider is an OpenID Connect provider, and the stack's account there.
type Provider struct {
	Issuer       string
	ClientID     string
	ClientSecret string
	GroupsClaim  string
	// Scopes replace those that the provider offers.
	Scopes []string
	// TrustedDomains have addresses that count as verified, whatever the provider says.
	TrustedDomains []string
}

// Grant is what the provider has given to a session. With it, the provider can be asked again.
type Grant struct {
	Issuer   string `json:"issuer"`
	ClientID string `json:"clientID"`
	Subject  string `json:"subject"`
	// A grant has one of these tokens. Some providers have no refresh tokens.
	RefreshToken string           `json:"refreshToken,omitempty"`
	AccessToken  string           `json:"accessToken,omitempty"`
	Style        oauth2.AuthStyle `json:"style"` // how the provider accepts the client secret
	Confirmed    time.Time        `json:"confirmed"`
}

func (g Grant) token() string { return cmp.Or(g.RefreshToken, g.AccessToken) }

func (g Grant) sameAccount(other Grant) bool {
	return g.Issuer == other.Issuer && g.ClientID == other.ClientID && g.Subject == other.Subject
}

// attempt says how a login differs from the first one.
type attempt struct {
	Refusals int  `json:"refusals,omitempty"` // of scopes; an index of scopeFallbacks
	Consent  bool `json:"consent,omitempty"`
	Choose   bool `json:"choose,omitempty"` // the provider must ask for the account
}

// scopeFallbacks are the scopes that one attempt after another leaves out. Keycloak offers those of its whole realm,
// and refuses those that a client does not have.
var scopeFallbacks = [][]string{
	nil, {"groups"}, {oidc.ScopeOfflineAccess}, {"profile", "groups", oidc.ScopeOfflineAccess},
}

// secrets tie the provider's answer to one attempt to sign in.
type secrets struct {
	Verifier string `json:"verifier"`
	Nonce    string `json:"nonce"`
}

func newSecrets() secrets { return secrets{Verifier: oauth2.GenerateVerifier(), Nonce: rand.Text()} }

const (
	// providerTimeout limits what one page or one check asks of the provider.
	providerTimeout = 10 * time.Second
	google          = "https://accounts.google.com"
	microsoft       = "https://login.microsoftonline.com/"
	// personalMicrosoft is the tenant of all private accounts.
	personalMicrosoft = microsoft + "9188040d-6c67-4c5b-b112-36a304b66dad/v2.0"
	maxEmailBytes     = 254
	// maxGrantBytes limits the groups and the token of a session.
	maxGrantBytes = 32 << 10
)

// Public reports whether anyone can get an account at the provider.
func (p Provider) Public() bool {
	return slices.Contains([]string{google, personalMicrosoft, "https://gitlab.com"}, p.Issuer)
}

func (p Provider) issued(g Grant) bool {
	return p.Issuer != "" && g.Issuer == p.Issuer && g.ClientID == p.ClientID
}

// Check returns why the provider cannot be used from this machine. It does not check the stack's account.
func (p Provider) Check(ctx context.Context) error {
	_, err := p.connect(ctx)
	return err
}

// client talks to a provider.
type client struct {
	Provider
	remote  *oidc.Provider
	offered []string // scopes
	prompts []string // few providers list them
	// dex is set for Dex, which does not name itself but has its own layout of endpoints.
	dex bool
}

// connect reads the provider's description.
func (p Provider) connect(ctx context.Context) (client, error) {
	remote, err := oidc.NewProvider(oidc.ClientContext(ctx, &http.Client{Timeout: providerTimeout}), p.Issuer)
	var offers struct {
		Scopes  []string `json:"scopes_supported"`
		Prompts []string `json:"prompt_values_supported"`
		Keys    string   `json:"jwks_uri"`
	}
	if err == nil {
		err = remote.Claims(&offers)
	}
	if err == nil && (remote.Endpoint().AuthURL == "" || remote.Endpoint().TokenURL == "") {
		err = errors.New("it has no endpoint for logins or for tokens")
	}
	if err != nil {
		return client{}, fmt.Errorf("reach the login provider %s: %w", p.Issuer, brief(err))
	}
	base := strings.TrimSuffix(p.Issuer, "/")
	dex := remote.Endpoint().AuthURL == base+"/auth" && offers.Keys == base+"/keys"
	return client{Provider: p, remote: remote, offered: offers.Scopes, prompts: offers.Prompts, dex: dex}, nil
}

// scopes returns what a login asks for.
func (c client) scopes(a attempt) []string {
	scopes := []string{oidc.ScopeOpenID, "email"}
	for _, scope := range c.Scopes {
		if !slices.Contains(scopes, scope) {
			scopes = append(scopes, scope)
		}
	}
	if len(c.Scopes) > 0 {
		return scopes
	}
	for _, scope := range []string{"profile", "groups", oidc.ScopeOfflineAccess} {
		if slices.Contains(c.offered, scope) && !slices.Contains(scopeFallbacks[a.Refusals], scope) {
			scopes = append(scopes, scope)
		}
	}
	return scopes
}

// needsConsent reports whether a page of consent may bring the refresh token that a grant lacks. The standard requires
// that page for offline_access. The first attempt does not ask for it, because Entra ID may then demand an admin.
func (c client) needsConsent(g Grant, a attempt) bool {
	return g.RefreshToken == "" && !a.Consent && slices.Contains(c.scopes(a), oidc.ScopeOfflineAccess)
}

// brief shortens an error to one line. It leaves out the provider's words about a token, which may repeat a secret.
func brief(err error) error {
	if refusal, is := errors.AsType[*oauth2.RetrieveError](err); is {
		return fmt.Errorf("it answered with the status %d and the error %.40q", refusal.Response.StatusCode, refusal.ErrorCode)
	}
	return fmt.Errorf("%.300s", strings.Join(strings.Fields(err.Error()), " "))
}

func (c client) config(callback string, style oauth2.AuthStyle) *oauth2.Config {
	endpoint := c.remote.Endpoint()
	endpoint.AuthStyle = style
	return &oauth2.Config{ClientID: c.ClientID, ClientSecret: c.ClientSecret, Endpoint: endpoint, RedirectURL: callback}
}

// loginURL returns the provider's page for signing in.
func (c client) loginURL(callback, state string, s secrets, a attempt) string {
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(s.Verifier), oidc.Nonce(s.Nonce)}
	if c.Issuer == google { // its way to ask for a refresh token
		options = append(options, oauth2.AccessTypeOffline)
	}
	if prompt := c.prompt(a); prompt != "" {
		options = append(options, oauth2.SetAuthURLParam("prompt", prompt))
	}
	config := c.config(callback, oauth2.AuthStyleAutoDetect)
	config.Scopes = c.scopes(a)
	return config.AuthCodeURL(state, options...)
}

// prompt returns the pages that the provider must show even to a user whom it knows, or "".
func (c client) prompt(a attempt) string {
	const selectAccount = "select_account"
	hasPicker := c.Issuer == google || strings.HasPrefix(c.Issuer, microsoft) || slices.Contains(c.prompts, selectAccount)

	var pages []string
	switch {
	case a.Choose && hasPicker:
		pages = append(pages, selectAccount)
	case a.Choose: // other providers ignore or refuse select_account
		pages = append(pages, "login")
	}
	if a.Consent || c.Issuer == google { // Google only sends a refresh token after that page
		pages = append(pages, "consent")
	}
	return strings.Join(pages, " ")
}

// exchange returns the session for the code that a browser has brought from the provider.
// With errUnverified, it returns the refused person.
func (c client) exchange(ctx context.Context, callback, code string, s secrets, now time.Time) (Session, error) {
	grant := Grant{Issuer: c.Issuer, ClientID: c.ClientID, Confirmed: now}
	var token *oauth2.Token
	var err error
	// The library would try both styles after each refusal, and report a revoked user as a wrong client secret.
	for _, grant.Style = range []oauth2.AuthStyle{oauth2.AuthStyleInHeader, oauth2.AuthStyleInParams} {
		token, err = c.config(callback, grant.Style).Exchange(ctx, code, oauth2.VerifierOption(s.Verifier))
		if refusal, is := errors.AsType[*oauth2.RetrieveError](err); !is || refusal.ErrorCode == "invalid_grant" {
			break
		}
	}
	if err != nil {
		return Session{}, fmt.Errorf("get a token from %s: %w", c.Issuer, brief(err))
	}
	id, err := c.idToken(ctx, token)
	if err != nil {
		return Session{}, err
	}
	if id == nil || id.Nonce != s.Nonce {
		return Session{}, fmt.Errorf("%s has sent no ID token for this login", c.Issuer)
	}
	if grant.Subject, grant.RefreshToken = id.Subject, token.RefreshToken; token.RefreshToken == "" {
		grant.AccessToken = token.AccessToken
	}
	found, err := c.claims(ctx, id, token, grant.Subject)
	if err != nil {
		return Session{}, err
	}
	person := c.person(found)
	if err := c.checkAddress(found); err != nil {
		return Session{Person: person}, err
	}
	if size := len(strings.Join(person.Groups, `","`) + grant.token()); size > maxGrantBytes {
		return Session{}, fmt.Errorf("%s has sent %d KiB of groups and tokens, must be at most %d KiB", c.Issuer, size>>10, maxGrantBytes>>10)
	}
	return Session{Person: person, Expires: now.Add(providerSession), Grant: grant}, nil
}

// idToken returns the verified ID token in an answer of the provider, or nil if there is none.
func (c client) idToken(ctx context.Context, token *oauth2.Token) (*oidc.IDToken, error) {
	text, _ := token.Extra("id_token").(string)
	if text == "" {
		return nil, nil
	}
	id, err := c.remote.Verifier(&oidc.Config{ClientID: c.ClientID}).Verify(ctx, text)
	if err != nil {
		return nil, fmt.Errorf("check the ID token from %s: %w", c.Issuer, brief(err))
	}
	return id, nil
}
