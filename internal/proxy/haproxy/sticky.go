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

// serverLine returns the line of an instance that only gets requests while it is ready.
func (s Site) serverLine(i Instance, check string) string {
	if s.Front.Sticky {
		check += " cookie " + i.cookieValue()
	}
	return serverLine(i.Name, i.Addr, i.checkedPort(), check)
}

// visitorsOf returns the ACL with this name, which matches the requests whose cookie names one of the instances.
func (s Site) visitorsOf(name string, instances []Instance) (rules string) {
	for _, i := range instances {
		rules += fmt.Sprintf("    acl %s req.cook(%s) -m str %s\n", name, s.cookieName(), i.cookieValue())
	}
	return rules
}
