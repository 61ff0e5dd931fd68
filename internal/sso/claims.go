package sso

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// claims are what the provider says about a user. Their types differ between providers.
type claims map[string]json.RawMessage

// claims returns those of an ID token, which may be nil. It asks for the missing ones, because some providers leave them out there.
func (c client) claims(ctx context.Context, id *oidc.IDToken, token *oauth2.Token, subject string) (claims, error) {
	signed := claims{}
	if id != nil {
		if err := id.Claims(&signed); err != nil {
			return nil, err
		}
	}
	if signed["email"] != nil && signed["email_verified"] != nil && signed[c.GroupsClaim] != nil || id != nil && c.remote.UserInfoEndpoint() == "" {
		return signed, nil
	}
	all, err := c.userInfo(ctx, token, subject)
	if err != nil {
		return nil, fmt.Errorf("ask %s about a user: %w", c.Issuer, err)
	}
	if signed.email() != "" && signed.email() != all.email() {
		delete(all, "email_verified") // it is about another address
	}
	delete(all, "xms_edov") // Entra ID only sends it in tokens
	maps.Copy(all, signed)
	return all, nil
}

// userInfo asks the provider about the user of an access token.
func (c client) userInfo(ctx context.Context, token *oauth2.Token, subject string) (claims, error) {
	if c.remote.UserInfoEndpoint() == "" {
		return nil, fmt.Errorf("%w: it has no endpoint for that", errNoUserInfo)
	}

	ctx = oidc.ClientContext(ctx, &http.Client{Transport: userInfoTransport{}})
	info, err := c.remote.UserInfo(ctx, oauth2.StaticTokenSource(token))
	switch {
	case errors.Is(err, errNoUserInfo):
		return nil, errNoUserInfo
	case err != nil:
		return nil, brief(err)
	case info.Subject != subject:
		return nil, fmt.Errorf("%w: the answer is about another user", errNoUserInfo)
	}

	all := claims{}
	if err := info.Claims(&all); err != nil {
		return nil, brief(err)
	}
	return all, nil
}

func (c claims) text(name string) (text string) {
	_ = json.Unmarshal(c[name], &text) // any other type counts as missing
	return text
}

// email returns the address. Only ASCII becomes lower case, because other letters could turn into those of another address.
func (c claims) email() string {
	return strings.Map(func(r rune) rune {
		if 'A' <= r && r <= 'Z' {
			r += 'a' - 'A'
		}
		return r
	}, c.text("email"))
}

// verification returns what the provider says about the address, or "". Entra ID has its own claim for this.
func (c claims) verification() string {
	return strings.Trim(cmp.Or(string(c["email_verified"]), string(c["xms_edov"])), `"`)
}

// list returns a claim with one or several texts, sorted.
func (c claims) list(name string) (items []string) {
	if json.Unmarshal(c[name], &items) != nil {
		items = []string{""}
		_ = json.Unmarshal(c[name], &items[0]) // anything else has no items
	}
	slices.Sort(items)
	return slices.DeleteFunc(slices.Compact(items), func(item string) bool { return item == "" })
}

// errUnverified refuses a user whose address could belong to another user.
var errUnverified = errors.New("the address is not verified")

// checkAddress returns errUnverified with advice for an admin, unless the user owns the address in the claims.
func (p Provider) checkAddress(c claims) error {
	const advice = "see `devctl docs login/providers`"
	domain := domainOf(c.email())
	switch said := c.verification(); {
	case domain == "" || len(forHeader(c.email())) > maxEmailBytes:
		return fmt.Errorf("%w: the provider sent no valid claim email; %s", errUnverified, advice)
	case said == "true", said == "1", slices.Contains(p.TrustedDomains, domain) && !p.Public():
		return nil
	case said == "":
		return fmt.Errorf("%w: the provider sent neither email_verified nor xms_edov; %s", errUnverified, advice)
	default:
		return fmt.Errorf("%w: the provider marks it as unverified; %s", errUnverified, advice)
	}
}

// person returns the user whom the claims describe.
func (p Provider) person(c claims) Person {
	person := Person{Name: c.email(), Email: c.email(), Groups: c.list(p.GroupsClaim)}
	// Anyone who has once received mail at an address can keep a private Google account with it.
	managers := []string{strings.ToLower(c.text("hd")), "gmail.com", "googlemail.com"}
	if p.Issuer == google && !slices.Contains(managers, domainOf(person.Email)) {
		person.Organization = cmp.Or(managers[0], privateAccount)
	}
	return person
}
