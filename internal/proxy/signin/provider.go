package signin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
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
	maxEmailBytes   = 254
	// maxGrantBytes limits the groups and the token of a session.
	maxGrantBytes = 32 << 10
)

// Public reports whether anyone can get an account at the provider.
func (p Provider) Public() bool { return p.Issuer == google || p.Issuer == "https://gitlab.com" }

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
	remote *oidc.Provider
	scopes []string
}

// connect reads the provider's description.
func (p Provider) connect(ctx context.Context) (client, error) {
	remote, err := oidc.NewProvider(oidc.ClientContext(ctx, &http.Client{Timeout: providerTimeout}), p.Issuer)
	var offers struct {
		Scopes []string `json:"scopes_supported"`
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
	c := client{Provider: p, remote: remote, scopes: []string{oidc.ScopeOpenID, "email"}}
	for _, scope := range []string{"profile", "groups", oidc.ScopeOfflineAccess} { // providers refuse scopes that they do not know
		if slices.Contains(offers.Scopes, scope) {
			c.scopes = append(c.scopes, scope)
		}
	}
	return c, nil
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
	return &oauth2.Config{ClientID: c.ClientID, ClientSecret: c.ClientSecret, Endpoint: endpoint, RedirectURL: callback, Scopes: c.scopes}
}

// loginURL returns the provider's page for signing in.
func (c client) loginURL(callback, state string, s secrets) string {
	options := []oauth2.AuthCodeOption{oauth2.S256ChallengeOption(s.Verifier), oidc.Nonce(s.Nonce)}
	if c.Issuer == google { // its way to ask for a refresh token
		options = append(options, oauth2.AccessTypeOffline, oauth2.ApprovalForce)
	}
	return c.config(callback, oauth2.AuthStyleAutoDetect).AuthCodeURL(state, options...)
}

// errUnverified refuses a user whose address could belong to another user.
var errUnverified = errors.New("the provider has not verified the address")

// exchange returns the session for the code that a browser has brought from the provider.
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
	email, groups := found.email(), found.list(c.GroupsClaim)
	if !found.verified() || !strings.Contains(email, "@") || len(forHeader(email)) > maxEmailBytes {
		return Session{}, errUnverified
	}
	if size := len(strings.Join(groups, `","`) + grant.RefreshToken + grant.AccessToken); size > maxGrantBytes {
		return Session{}, fmt.Errorf("%s has sent %d KiB of groups and tokens, must be at most %d KiB", c.Issuer, size>>10, maxGrantBytes>>10)
	}
	return Session{Person: Person{Name: email, Email: email, Groups: groups}, Expires: now.Add(providerSession), Grant: grant}, nil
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

// claims are what the provider says about a user. Their types differ between providers.
type claims map[string]json.RawMessage

// claims returns those of an ID token, which may be nil. It asks for the missing ones, because some providers leave them out there.
func (c client) claims(ctx context.Context, id *oidc.IDToken, token *oauth2.Token, subject string) (claims, error) {
	signed, all := claims{}, claims{}
	if id != nil {
		if err := id.Claims(&signed); err != nil {
			return nil, err
		}
	}
	if signed["email"] != nil && signed["email_verified"] != nil && signed[c.GroupsClaim] != nil || id != nil && c.remote.UserInfoEndpoint() == "" {
		return signed, nil
	}
	info, err := c.remote.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err == nil {
		err = info.Claims(&all)
	}
	if err == nil && info.Subject != subject {
		err = errors.New("the answer is about another user")
	}
	if err != nil {
		return nil, fmt.Errorf("ask %s about a user: %w", c.Issuer, brief(err))
	}
	if signed.email() != "" && signed.email() != all.email() {
		delete(all, "email_verified") // it is about another address
	}
	maps.Copy(all, signed)
	return all, nil
}

// email returns the address. Only ASCII becomes lower case, because other letters could turn into those of another address.
func (c claims) email() (address string) {
	_ = json.Unmarshal(c["email"], &address) // anything else is not an address
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			r += 'a' - 'A'
		}
		return r
	}, address)
}

func (c claims) verified() bool { return strings.Trim(string(c["email_verified"]), `"`) == "true" }

// list returns a claim with one or several texts, sorted.
func (c claims) list(name string) (items []string) {
	if json.Unmarshal(c[name], &items) != nil {
		items = []string{""}
		_ = json.Unmarshal(c[name], &items[0]) // anything else has no items
	}
	slices.Sort(items)
	return slices.DeleteFunc(slices.Compact(items), func(item string) bool { return item == "" })
}
