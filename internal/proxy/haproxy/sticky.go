package haproxy

import (
	"fmt"

	"devctl/api"
)

// cookieName returns the name of the cookie that keeps a visitor on one instance. Several services may share a host, so
// each has its own.
func (s Site) cookieName() string {
	return fmt.Sprintf("devctl-instance-%.6s", api.HashOf(s.backend()))
}

// cookieValue names an instance in the same way on all workers, without showing its address.
func (i Instance) cookieValue() string { return fmt.Sprintf("%.12s", api.HashOf(i.Name)) }

// stickiness returns the setting of a backend that sets and follows the cookie. It is not a secret, and pages of other
// sites need it for their connections too.
func (s Site) stickiness() string {
	if !s.Front.Sticky {
		return ""
	}
	return fmt.Sprintf(`    cookie %[1]s insert indirect nocache httponly secure attr SameSite=None
    http-request set-header %[2]s %[1]s=%%[req.cook(%[1]s)] if { stopping } { req.cook(%[1]s) -m found }
`, s.cookieName(), carriedCookie)
}

// carriedCookie is the header in which a process from before a reload passes the cookie on. HAProxy removes the cookie
// itself from each request that it sends.
const carriedCookie = "devctl-sticky"

// restoreCookie are the rules with which the newest process takes it back.
const restoreCookie = `    http-request add-header cookie %[req.fhdr(` + carriedCookie + `)] if { so_name -m str ` + successor +
	` } { req.fhdr(` + carriedCookie + `) -m beg devctl-instance- }
    http-request del-header ` + carriedCookie + `
`

// cookieOf returns the option of a server that the cookie can name.
func (s Site) cookieOf(i Instance) string {
	if !s.Front.Sticky {
		return ""
	}
	return "cookie " + i.cookieValue()
}

// visitorACLs returns the conditions new_visitor and old_visitor, which match by the version of the cookie's instance.
func (s Site) visitorACLs() (rules string) {
	for _, v := range versions {
		rules += fmt.Sprintf("    acl %[1]s_visitor req.cook(%[2]s),map(%[3]s) -m str %[1]s\n", v, s.cookieName(), releasesFile)
	}
	return rules
}
