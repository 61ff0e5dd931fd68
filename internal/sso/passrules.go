package sso

import (
	"fmt"
	"slices"
	"strings"
)

// passClaims are the fields of the proxy's variable txn.claims. The pass itself follows them. Each ends with "&", which
// forHeader escapes.
var passClaims = []string{"aud", "exp", "sid", "rules", "sub", "email", "groups"}

// claimOfPass returns HAProxy's expression for one of the passClaims. It finds nothing without a valid signature.
func claimOfPass(name string) string {
	return fmt.Sprintf("var(txn.claims),field(%d,&)", slices.Index(passClaims, name)+1)
}

// passRules set txn.claims if a request for a guarded service has a pass with a valid signature.
//
// A connection remembers its last pass, so that it is verified and decoded once. Users behind a CDN share connections.
// So one variable has both the pass and its claims, and the comparison takes constant time.
func passRules() string {
	var fields strings.Builder
	for _, name := range passClaims {
		format := "%%[var(txn.pass),jwt_payload_query('$.%s')]&"
		if name == "exp" || name == "sid" {
			format = "%%[var(txn.pass),jwt_payload_query('$.%s','int')]&"
		}
		fmt.Fprintf(&fields, format, name)
	}
	return fmt.Sprintf(`    acl pass_known var(sess.claims),field(%d,&),secure_memcmp(txn.pass) -m bool
    acl pass_read var(txn.claims) -m found
    acl pass_new var(txn.pass_key) -m found
    acl pass_signed var(txn.pass),jwt_verify(HS256,txn.pass_key) -m int 1
    http-request set-var(txn.pass) req.cook(%s) if guarded
    http-request set-var(txn.claims) var(sess.claims) if pass_known
    http-request set-var(txn.pass_key) str(key),map(%s) if !pass_read guarded
    http-request set-var-fmt(txn.claims) %s%%[var(txn.pass)] if pass_new pass_signed
    http-request set-var(sess.claims) var(txn.claims) if pass_new pass_read
`, len(passClaims)+1, passCookie, keyFile, &fields)
}
