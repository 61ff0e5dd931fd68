package haproxy

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"devctl/internal/base/lists"
)

// An app may read /%61dmin, //admin or /x/../admin as /admin. So on a host with a guarded service, regular expressions
// choose the site first: a guarded one gets each spelling of its path, and any other only its exact one.
//
// HAProxy takes an expression that runs out of steps for one that does not match. So none may backtrack more than linearly.

var guardedFile = ServicesProxy.file("guarded.map")

// The parts of a path. Their expressions ignore case.
const (
	escape    = `%(?:25)*+` // starts a byte that is escaped once, or more often
	separator = `(?:[/\\]|` + escape + `(?:2f|5c))`
	dot       = `(?:\.|` + escape + `2e)`
	semicolon = `(?:;|` + escape + `3b)`
	// segmentEnd is all that does not continue a name. Apps drop suffixes such as .json, ;v=1 and white space.
	segmentEnd = `(?!(?:%20)?[\w~-]|%(?:c[3-9a-f]|d))`
	// skipped ends a part that apps may leave out: a host after two slashes, parameters, a dot, or the name of a script.
	skipped = `(?>` + separator + `(?=` + separator + `)|.*?(?:` + semicolon + `|` +
		separator + dot + `(?=` + separator + `)|` + dot + `php))`
	// anywhere matches a path that may lead to any other one: it is missing, climbs, has white space that is not
	// escaped, or has an escape inside an escape.
	anywhere = `(?:$|(?=/).*(?:` + separator + dot + `{2}(?!` + dot + `)` + segmentEnd + `|[\x00-\x20]|` +
		escape + `[0-9a-f]?` + escape + `(?:3[0-9]|[46][1-6])))`
)

// lookalikes match the letters that become ASCII when an app changes their case: İ, ı, the Kelvin sign and ſ.
var lookalikes = map[rune]string{
	'i': `|\xc4[\xb0\xb1]|%c4%b[01]`,
	'k': `|\xe2\x84\xaa|%e2%84%aa`,
	's': `|\xc5\xbf|%c5%bf`,
}

// spelled returns an expression for each spelling of a part of a site's path. It must stay below 80 bytes for a
// character, because HAProxy only reads 16 KiB of a line.
func spelled(part string) string {
	var b strings.Builder
	for _, r := range strings.ToLower(part) {
		if r == '/' {
			b.WriteString(separator + "++")
			continue
		}
		fmt.Fprintf(&b, "(?:%s|%s(?:%x|%x)%s)", regexp.QuoteMeta(string(r)), escape, r, unicode.ToUpper(r), lookalikes[r])
	}
	return b.String()
}

func (f Front) isGuarded(s Site) bool { return slices.Contains(f.Admission.Guarded, s.Service) }

// dividedHosts returns the hosts on which the path decides whether a guard applies, or which one.
func (f Front) dividedHosts() []string {
	host := func(s Site) string { return s.Host }
	guarded := lists.Map(lists.Filter(f.served(), f.isGuarded), host)
	divided := lists.Filter(f.served(), func(s Site) bool { return s.Path != "" && slices.Contains(guarded, s.Host) })
	return lists.Union(lists.Map(divided, host))
}

// guardedLookup returns the rules that set txn.site on these hosts. HAProxy and an app may disagree on where the path
// of an unusual URL starts, so that counts as none.
func (f Front) guardedLookup() string {
	var b strings.Builder
	for _, host := range f.dividedHosts() {
		fmt.Fprintf(&b, "    acl divided var(txn.host) -m str %s\n", host)
	}
	if b.Len() == 0 {
		return ""
	}
	return b.String() + `    http-request unset-var(req.path) if divided !{ url -m reg '^(https?://[A-Za-z0-9.:-]+)?/' }
    http-request set-var(txn.site) var(txn.host),concat(,req.path),map_reg(` + guardedFile + ") if divided\n"
}

// guardedRoutes returns the map for guardedLookup. Its first match wins.
func (f Front) guardedRoutes() string {
	var b strings.Builder
	for _, host := range f.dividedHosts() {
		route := func(path, backend string) { fmt.Fprintf(&b, "^%s%s %s\n", regexp.QuoteMeta(host), path, backend) }
		sites := lists.Filter(f.served(), func(s Site) bool { return s.Host == host && (s.Path != "" || f.isGuarded(s)) })
		slices.SortFunc(sites, func(a, b Site) int { return cmp.Or(len(b.Path)-len(a.Path), strings.Compare(a.Path, b.Path)) })
		guarded := lists.Filter(sites, f.isGuarded)

		inDoubt := backendInDoubt(guarded)
		route("(?i)"+anywhere, inDoubt)
		for _, s := range guarded {
			if _, last, found := strings.CutLast(s.Path, "/"); found {
				route("(?i)(?=/)"+skipped+".*"+separator+spelled(last)+segmentEnd, inDoubt)
			}
		}

		for _, s := range sites {
			switch {
			case !f.isGuarded(s):
				route(regexp.QuoteMeta(s.Path)+"(?:/|$)", s.backend())
			case s.Path != "":
				route("(?i)"+spelled(s.Path)+segmentEnd, s.backend())
			}
		}
	}
	return b.String()
}

// backendInDoubt returns where a request goes that may be for any of a host's guarded sites. If they belong to several
// services, none gets it, because the users of one could read the pages of another.
func backendInDoubt(guarded []Site) string {
	widest := guarded[len(guarded)-1]
	if slices.ContainsFunc(guarded, func(s Site) bool { return s.Service != widest.Service }) {
		return "_front.unknown"
	}
	return widest.backend()
}
