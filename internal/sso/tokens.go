package sso

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"devctl/api"
)

// The cookies of each host. With this prefix, browsers let no other host set them.
const (
	passCookie = "__Host-devctl"      // a pass
	flowCookie = passCookie + "-flow" // a random text, which ties the steps of a login to one browser
)

// pass is the content of the cookie that HAProxy checks. Its texts are ready for headers.
type pass struct {
	Host    string `json:"aud"`
	Expires int64  `json:"exp"`
	Session int64  `json:"sid"`
	Rules   string `json:"rules"` // the IDs of those that the user meets
	Name    string `json:"sub"`
	Email   string `json:"email,omitempty"`
	Groups  string `json:"groups,omitempty"`
}

// maxGroupBytes keeps a pass below the 4 KiB of a cookie.
const maxGroupBytes = 1800

// passFor returns the pass of a session at a host. If there are too many groups, those that the host's guards name come first.
func (s Site) passFor(one Session, host string) pass {
	var rules, named []string
	for _, g := range s.Guards {
		if slices.Contains(g.Hosts, host) && g.Admits(one.Person) {
			rules, named = append(rules, g.ruleID()), append(named, g.Auth.Groups...)
		}
	}
	var groups []string
	size := 0
	for _, first := range []bool{true, false} {
		for _, group := range one.Groups {
			if text := forHeader(group); slices.Contains(named, group) == first && size+len(text) < maxGroupBytes {
				groups, size = append(groups, text), size+len(text)+1
			}
		}
	}
	slices.Sort(rules)
	slices.Sort(groups)
	return pass{
		Host: host, Expires: one.Expires.Unix(), Session: one.Number, Rules: strings.Join(slices.Compact(rules), " "),
		Name: forHeader(one.Name), Email: forHeader(one.Email), Groups: strings.Join(groups, ","),
	}
}

// forHeader escapes, as in URLs, the bytes that have a meaning in a header, in a list or in JSON.
func forHeader(text string) string {
	var b strings.Builder
	for i, c := range []byte(text) {
		if c < ' ' || c > '~' || strings.IndexByte(`%,"\<>&`, c) >= 0 || c == ' ' && (i == 0 || i == len(text)-1) {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// Key is the secret from which the keys for cookies and for the steps of a login derive.
type Key string

// signing returns the key for passes. Agents derive the same one for HAProxy.
func (k Key) signing() []byte { return []byte(api.HashOf(string(k))) }

func (k Key) sign(p pass) (string, error) {
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.HS256, Key: k.signing()}, nil)
	if err != nil {
		return "", err
	}
	return jwt.Signed(signer).Claims(p).Serialize()
}

func (k Key) verify(text string) (p pass, valid bool) {
	token, err := jwt.ParseSigned(text, []jose.SignatureAlgorithm{jose.HS256})
	valid = err == nil && token.Claims(k.signing(), &p) == nil
	return p, valid
}

// step is what a browser carries from one page of a login to the next. It is encrypted.
type step struct {
	To      place     `json:"to"`   // what the user has asked for
	Flow    string    `json:"flow"` // hash of the browser's flowCookie at the next page
	Expires time.Time `json:"expires"`
	Session int64     `json:"session,omitempty"` // on the way to pathEnter
	Secrets secrets   `json:"secrets,omitzero"`  // on the way to pathCallback
	Attempt attempt   `json:"attempt,omitzero"`  // on the way to pathCallback
}

// sealing returns the key for the steps that lead to a page. Other pages cannot read them.
func (k Key) sealing(page place) []byte {
	sum := sha256.Sum256([]byte(page.url() + " " + string(k)))
	return sum[:]
}

func (k Key) seal(page place, s step) (string, error) {
	encrypter, err := jose.NewEncrypter(jose.A256GCM, jose.Recipient{Algorithm: jose.DIRECT, Key: k.sealing(page)}, nil)
	if err != nil {
		return "", err
	}
	return jwt.Encrypted(encrypter).Claims(s).Serialize()
}

func (k Key) open(page place, text string) (s step, valid bool) {
	token, err := jwt.ParseEncrypted(text, []jose.KeyAlgorithm{jose.DIRECT}, []jose.ContentEncryption{jose.A256GCM})
	valid = err == nil && token.Claims(k.sealing(page), &s) == nil
	return s, valid
}

// place is a page of one of the site's hosts. Its path starts with a slash, so its URL cannot lead to another host.
type place struct {
	Host string `json:"host"`
	Path string `json:"path"` // with the query
}

func (p place) url() string { return "https://" + p.Host + p.Path }
