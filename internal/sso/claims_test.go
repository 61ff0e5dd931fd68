package sso

import (
	"encoding/json"
	"strings"
	"testing"

	"devctl/api"
)

func TestWhomClaimsAdmit(t *testing.T) {
	t.Parallel()
	guard := Guard{Auth: api.Auth{Domains: []string{"example.com", "example.net", "gmail.com"}, Emails: []string{"bob@example.org"}}}
	trusted := []string{"example.com"}
	own, trusting, atGoogle := Provider{}, Provider{TrustedDomains: trusted}, Provider{Issuer: google, TrustedDomains: trusted}
	const alice, verified = `"email": "alice@example.com"`, `, "email_verified": true`
	for _, c := range []struct {
		provider     Provider
		claims, want string
	}{
		{atGoogle, alice + verified + `, "hd": "example.com"`, "admitted"},
		{atGoogle, alice + verified + `, "hd": "example.net"`, "admitted"},
		{atGoogle, alice + verified + `, "hd": "other.test"`, "which is other.test"},
		{atGoogle, alice + verified, "which is (private)"},
		{atGoogle, alice + `, "email_verified": false, "hd": "example.com"`, "marks it as unverified"},
		{atGoogle, `"email": "eve@other.test", "hd": "example.com"` + verified, "no rule admits"},
		{atGoogle, `"email": "bob@example.org"` + verified, "admitted"},
		{atGoogle, `"email": "carol@gmail.com"` + verified, "admitted"},
		{own, alice + verified, "admitted"},
		{own, alice + `, "xms_edov": true`, "admitted"},
		{own, alice + `, "xms_edov": "1"`, "admitted"},
		{own, alice + `, "xms_edov": false`, "marks it as unverified"},
		{own, alice + `, "xms_edov": true, "email_verified": false`, "marks it as unverified"},
		{own, alice, "neither email_verified nor xms_edov"},
		{own, `"preferred_username": "alice@example.com", "xms_edov": true`, "no valid claim email"},
		{trusting, alice + `, "email_verified": false`, "admitted"},
		{trusting, alice, "admitted"},
		{trusting, `"email": "bob@example.org", "email_verified": false`, "marks it as unverified"},
	} {
		var found claims
		if err := json.Unmarshal([]byte("{"+c.claims+"}"), &found); err != nil {
			t.Fatal(err)
		}
		got := "admitted"
		if err := c.provider.checkAddress(found); err != nil {
			got = err.Error()
		} else if person := c.provider.person(found); !guard.Admits(person) {
			got = person.whyRefused()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v with %s: %s, want %s", c.provider, c.claims, got, c.want)
		}
	}
}
