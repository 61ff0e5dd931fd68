package sso

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"devctl/api"
	"devctl/internal/proxy/haproxy"
)

// joinPage gets a browser the passes of the hosts that a page may call, and then loads that page.
//
//go:embed join.html
var joinPage string

var joinFile = path.Join(path.Dir(haproxy.ServicesConfig), "login-join.html")

const (
	// joinedCookie names the session and the calls for which a browser has seen the joinPage. It grants nothing.
	joinedCookie = passCookie + "-joined"
	// joinRetrySeconds is how long the joinedCookie lasts, unless the page succeeds and extends it.
	joinRetrySeconds = 300
)

// Reachable returns the other hosts to which a browser sends cookies from the pages of a host: those in its domain.
func Reachable(from string, hosts []string) []string {
	domain, err := publicsuffix.EffectiveTLDPlusOne(from)
	return slices.DeleteFunc(slices.Clone(hosts), func(to string) bool {
		return err != nil || to == from || !strings.HasSuffix("."+to, "."+domain)
	})
}

// callers returns the hosts whose pages may call a service at another host: its own, and those of its Auth.Callers.
func (s Site) callers(g Guard) (hosts []string) {
	for _, other := range s.Guards {
		if other.Service == g.Service || slices.Contains(g.Auth.Callers, other.Service) && other.Port == 0 {
			hosts = append(hosts, other.Hosts...)
		}
	}
	return slices.DeleteFunc(hosts, func(from string) bool { return len(Reachable(from, g.Hosts)) == 0 })
}

// callees returns the hosts that the pages of a host may call.
func (s Site) callees(from string) []string {
	hosts := []string{}
	for _, g := range s.Guards {
		if slices.Contains(s.callers(g), from) {
			hosts = append(hosts, Reachable(from, g.Hosts)...)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// callRules let the proxy answer the preflights of callers, and show the joinPage. A preflight has no cookies, so it
// must not reach a service. A site without callers has no such rules.
func (s Site) callRules() (rules string, files []api.File) {
	var b strings.Builder
	for _, g := range s.Guards {
		callers := s.callers(g)
		for _, host := range callers {
			fmt.Fprintf(&b, "    acl caller var(txn.host) -m str %s\n", host)
			fmt.Fprintf(&b, "    acl calls.%s req.fhdr(origin) -m str https://%s\n", g.Service, host)
		}
		if len(callers) > 0 {
			fmt.Fprintf(&b, preflightRule, g.Service)
		}
	}
	if b.Len() == 0 {
		return "", nil
	}
	fmt.Fprintf(&b, joinRules, s.callsID(), pathPrefix, joinFile, joinedCookie, joinRetrySeconds)
	return b.String(), []api.File{{Path: joinFile, Mode: 0o444, Content: joinPage}}
}

const preflightRule = "    http-request return status 204 hdr Access-Control-Allow-Origin %%[req.fhdr(origin)]" +
	" hdr Access-Control-Allow-Methods %%[req.fhdr(access-control-request-method)]" +
	" hdr Access-Control-Allow-Headers %%[req.fhdr(access-control-request-headers)]" +
	" hdr Access-Control-Allow-Credentials true hdr Access-Control-Max-Age 300" +
	" if METH_OPTIONS { req.fhdr(access-control-request-method) -m found } { var(txn.service) -m str %[1]s } calls.%[1]s\n"

const joinRules = `    http-request set-var(txn.joined) "var(txn.pass),jwt_payload_query('\$.sid','int'),concat(.%s)"` +
	" if admitted caller { method GET } { req.fhdr(sec-fetch-dest) -m str document } !{ path_beg %s }\n" +
	"    http-request return status 200 content-type text/html file %s hdr Cache-Control no-store" +
	` hdr Set-Cookie "%s=%%[var(txn.joined)]; Path=/; Secure; SameSite=Lax; Max-Age=%d"` +
	" if { var(txn.joined) -m found } !{ req.cook(%[4]s),strcmp(txn.joined) -m int 0 }\n"

// callsID changes when a host gets another callee, so that browsers with a session fetch its pass too.
func (s Site) callsID() string {
	var b strings.Builder
	for _, g := range s.Guards {
		if callers := s.callers(g); len(callers) > 0 {
			fmt.Fprintln(&b, callers, g.Hosts)
		}
	}
	return api.HashOf(b.String())[:8]
}

// allowCaller lets a caller at another host read the answer. It reports whether the request is from one.
func (v visit) allowCaller() bool {
	origin := v.r.Header.Get("Origin")
	from, secure := strings.CutPrefix(origin, "https://")
	if !secure || v.r.Header.Get("Sec-Fetch-Mode") == "navigate" || !slices.Contains(v.callees(from), v.r.Host) {
		return false
	}
	v.w.Header().Set("Access-Control-Allow-Origin", origin)
	v.w.Header().Set("Access-Control-Allow-Credentials", "true")
	return true
}

func (v visit) listCallees() error {
	if _, signedIn := v.Session(v.r); !signedIn {
		v.show(needsLogin(place{v.r.Host, "/"}))
		return nil
	}
	v.w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(v.w).Encode(v.callees(v.r.Host))
}

// join answers with a picture once the browser has this host's pass. The caller vouches for the browser, because the
// home may be in another domain, to which pictures carry no cookies.
func (v visit) join() error {
	from := v.r.URL.Query().Get("from")
	switch _, signedIn := v.Session(v.r); {
	case !slices.Contains(v.callees(from), v.r.Host):
		v.show(notFound)
	case !signedIn:
		v.askForPass(from, placeOf(v.r.Host, v.r.URL.RequestURI()))
	default:
		v.w.Header().Set("Content-Type", "image/svg+xml")
		_, err := io.WriteString(v.w, `<svg xmlns="http://www.w3.org/2000/svg" width="1" height="1"/>`)
		return err
	}
	return nil
}
