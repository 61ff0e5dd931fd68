package haproxy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Front is HTTPS by name: the ports 80 and 443, which all sites share. The zero value has no ports.
type Front struct {
	Sites []Site
	// Certificates are the placeholders of a certificate and its key, for each host.
	Certificates map[string]string
	Challenges   Challenges
	Trusted      []string // as in a Listener
	Admission    Admission
	External     External
	Maintenance  Maintenance
}

// Site is a site with the instances that serve it. Its Port is set.
type Site struct {
	api.Site
	Service   string
	HTTP2     bool // as in a Listener
	StopGrace int  // as in a Listener
	Front     api.Front
	Compress  bool // answers with text
	Replicas  int  // how many instances it has outside releases
	Instances []Instance
	Databases []int // as in a Listener

	eagerChecks bool // see fewStarting
}

// Admission decides which requests reach the sites.
type Admission struct {
	// Guarded are the services whose requests the Rules check. They get each request that an app could read as theirs.
	Guarded []string
	// Rules are http-request lines and then use_backend lines for all encrypted requests. They can use the variables txn.host, in lower
	// case and without a port, and txn.service, which is not set if no site matches.
	Rules string
	// Recheck are http-request lines for the requests that pass the proxy a second time. They can use txn.service. The
	// first pass may have been in a process from before a reload, which has chosen another service.
	Recheck  string
	Sections string // are added to the configuration
	Files    []api.File
}

var (
	sitesFile        = ServicesProxy.file("sites.map")
	certificatesFile = ServicesProxy.file("hosts.list")
)

// hostFile returns the file with the certificate of a host, and its key.
func hostFile(host string) string {
	return ServicesProxy.file("host-" + strings.ReplaceAll(host, "*", "_") + ".pem")
}

// serverNames returns for which names clients get the certificate of a host. A wildcard excludes the other hosts,
// because HAProxy prefers a better type of key to a better match. Chromium also sends a name's final dot.
func serverNames(host string, all []string) string {
	names := []string{host, host + "."}
	for _, other := range all {
		if other != host && api.WildcardOf(other) == host {
			names = append(names, "!"+other, "!"+other+".")
		}
	}
	return strings.Join(names, " ")
}

// backend returns the name of the site's main backend. The frontend reads the service from it.
func (s Site) backend() string { return fmt.Sprintf("_front.%s.%d", s.Service, s.Port) }

// files returns what the front needs besides the configuration. A new secret in one of them causes a reload.
func (f Front) files() []api.File {
	if len(f.Sites) == 0 {
		return nil
	}
	var out []api.File
	var list strings.Builder
	hosts := f.hosts()
	for _, host := range hosts {
		out = append(out, api.File{Path: hostFile(host), Mode: 0o400, Content: f.Certificates[host]})
		fmt.Fprintf(&list, "%s %s\n", hostFile(host), serverNames(host, hosts))
	}
	out = append(out, api.File{Path: certificatesFile, Mode: 0o444, Content: list.String()}, api.File{Path: sitesFile, Mode: 0o444, Content: f.routes()})
	if routes := f.guardedRoutes(); routes != "" {
		out = append(out, api.File{Path: guardedFile, Mode: 0o444, Content: routes})
	}
	return slices.Concat(out, f.Challenges.files(), f.errorPages(), f.Admission.Files)
}

// ports returns those at which visitors and their load balancer arrive.
func (f Front) ports() (ports []int) {
	if len(f.Sites) > 0 {
		ports = []int{api.HTTPPort, api.HTTPSPort}
	}
	if len(f.External.Ranges) > 0 {
		ports = append(ports, HealthPort)
	}
	return ports
}

func (f Front) hosts() (out []string) {
	for _, s := range f.Sites {
		out = append(out, s.Host)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// served returns the sites whose requests reach a service.
func (f Front) served() []Site { return slices.DeleteFunc(slices.Clone(f.Sites), Site.Redirects) }

// redirects returns the rules for the other sites. They also apply to plain HTTP, so a client needs only one redirect.
func (f Front) redirects() (rules string) {
	for _, s := range lists.Filter(f.Sites, Site.Redirects) {
		rules += fmt.Sprintf("    http-request redirect prefix https://%s code 308 if { var(txn.host) -m str %s }\n", s.Redirect, s.Host)
	}
	return rules
}

// routes returns the map from sites to backends, with longer paths first. Each key ends with a slash, so /api does not match /apiary.
func (f Front) routes() string {
	var b strings.Builder
	for _, s := range slices.SortedFunc(slices.Values(f.served()), func(a, b Site) int {
		return cmp.Or(strings.Compare(a.Host, b.Host), strings.Compare(b.Path, a.Path))
	}) {
		fmt.Fprintf(&b, "%s/ %s\n", s.Site, s.backend())
	}
	return b.String()
}

// refuseLoop answers a proxy that passes HTTPS on as plain HTTP, because a redirect would lead back to the same URL.
const refuseLoop = `    http-request return status 400 content-type text/plain string ` +
	`"The proxy in front of this site must use HTTPS and port 443. At Cloudflare, choose the mode Full (strict).\n"` +
	" if !{ ssl_fc } { req.hdr(X-Forwarded-Proto) -i https }\n"

// setHost sets txn.host, in lower case and without a port or a final dot.
const setHost = "    http-request set-var(txn.host) req.fhdr(host),field(1,:),lower,rtrim(.)\n"

// chooseBackend ends a frontend that has set txn.site.
const chooseBackend = `    use_backend %[var(txn.site)].%[var(txn.release),field(1,:)] if ` + inRelease + ` { method GET HEAD OPTIONS }
    use_backend %[var(txn.site)].pool if { method GET HEAD OPTIONS }
    use_backend %[var(txn.site)].h2 if ` + isGRPC + `
    use_backend %[var(txn.site)]
    default_backend _front.unknown
`

// sections returns the front's part of the configuration. balanceRequests explains the options.
func (f Front) sections() []section {
	if len(f.Sites) == 0 {
		return nil
	}
	ownAnswers := f.External.probeRule() + f.Challenges.rule() + refuseLoop + f.redirects()

	frontend := fmt.Sprintf(`
# Version of the sites: %.12[1]s
frontend _front
    bind :%[2]d
    bind :%[3]d ssl crt-list %[4]s strict-sni alpn h2,http/1.1
    mode http
    max-session-srv-conns 0
    %[11]s
    option idle-close-on-response
    option http-ignore-probes
    option accept-invalid-http-request
    option h1-case-adjust-bogus-client
%[10]s    http-after-response set-header Connection close if { stopping } !{ status 101 }
    http-request deny deny_status 400 if { req.hdr_names -m reg [^!-~] } || !{ req.fhdr(host) -m reg '^[A-Za-z0-9.-]+(:[0-9]+)?$' }
%[12]s%[5]s    http-request redirect prefix https://%%[var(txn.host)] code 308 unless { ssl_fc }
    http-request set-var(req.path) path
%[6]s%[7]s%[8]s%[9]s
backend _front.unknown
    mode http
    http-request return status 404 content-type text/plain string "No service has this address.\n"
`, api.HashOf(f.routes()+f.guardedRoutes()), api.HTTPPort, api.HTTPSPort, certificatesFile, ownAnswers, f.lookup(),
		f.forwarded()+maintenanceRules, f.Admission.Rules+toMaintenance+upgradeRule, chooseBackend, requestLog+f.clientRules(), idleTimeout, setHost)
	sections := []section{{text: frontend + f.maintenanceBackend() + f.versionsFrontend()}}

	eagerChecks := f.countStarting() <= fewStarting
	written := map[string]bool{}
	for _, s := range f.served() {
		if !written[s.backend()] {
			written[s.backend()] = true
			s.eagerChecks = eagerChecks
			sections = append(sections, s.backends()...)
		}
	}
	return append(sections, section{text: f.Admission.Sections})
}

// maps returns those of the front's Routing.
func (f Front) maps() map[string]map[string]string {
	if len(f.Sites) == 0 {
		return nil
	}
	return map[string]map[string]string{releasesFile: f.releases(), maintenanceFile: f.Maintenance.entries()}
}

// lookup returns the rules that set txn.site, txn.service and txn.release. Wildcards get the requests that no other site takes, and
// set txn.wildcard.
func (f Front) lookup() string {
	find := ",concat(,req.path,/),map_beg(" + sitesFile + ")"
	const otherwise = " unless { var(txn.site) -m found }\n"
	rules := f.guardedLookup() + "    http-request set-var(txn.site) var(txn.host)" + find + otherwise
	if slices.ContainsFunc(f.hosts(), api.IsWildcard) {
		rules += "    http-request set-var(txn.wildcard) var(txn.host),field(2,.,0),regsub(^,*.)" + otherwise
		rules += "    http-request set-var(txn.site) var(txn.wildcard)" + find + otherwise
	}
	return rules + "    http-request set-var(txn.service) var(txn.site),field(2,.)\n" +
		"    http-request set-var(txn.release) var(txn.site),map(" + releasesFile + ")\n"
}

// connections is how a backend uses its connections to instances.
type connections struct {
	settings string
	options  string // of each server
}

var (
	// ownConnection does not tell the instance that the connection ends. After an early answer to an upload, the instance
	// would reset it, and HAProxy would lose that answer.
	ownConnection     = connections{settings: "    option http-server-close\n    option http-pretend-keepalive\n    http-reuse never\n"}
	sharedConnections = connections{"    http-reuse always\n", "pool-purge-delay 250ms"}
	// http2Connection has a unique name, so that no other request shares it. The runtime API refuses max-reuse.
	http2Connection = connections{"    http-reuse never\n    default-server proto h2 max-reuse 0\n", "proto h2 pool-conn-name uuid"}
)

// keepsNone are the options of a backup server. It has no check that would end the use of an idle connection.
const keepsNone = "backup pool-max-conn 0"

// backends returns the three ways to the instances of a site, and those for its releases.
//
// A request that may change something has its own connection, for the reasons at balanceRequests. The others share connections, which is
// much faster. Checks end this when an instance refuses new connections, so even a single one has them.
func (s Site) backends() []section {
	// Keeping a copy of each request would double its processor time. So clients repeat the later ones of a connection.
	repeats := sendAgain("{ http_first_req }")
	return append([]section{
		s.toAll("", ownConnection, often, answerAlways+s.compression()),
		s.toAll(".pool", sharedConnections, often, repeats+s.compression()),
		s.toAll(".h2", http2Connection, checkOfCalls(s.HTTP2), answerAlways),
	}, s.releaseBackends()...)
}

// toAll returns a backend that leads visitors to all instances of the site.
func (s Site) toAll(suffix string, use connections, c check, rules string) section {
	use = s.using(use)
	text := s.forVisitors(suffix) + s.toInstances(use) + rules + passOn + successorLine(successorSocket, 0, "backup max-reuse 0")
	var servers []Server
	for _, i := range s.Instances {
		servers = append(servers,
			i.server(i.checkedPort(), c, use.options, s.cookieOf(i)),
			i.server(i.Port, unchecked, use.options, keepsNone))
	}
	return section{text, s.backend() + suffix, servers}
}

// using returns the connections of a backend that prefers these.
func (s Site) using(preferred connections) connections {
	if s.HTTP2 {
		return http2Connection
	}
	return preferred
}

func backendStart(name string) string {
	return "\nbackend " + name + `
    mode http
    balance roundrobin
    option http-no-delay
    option accept-invalid-http-response
    option h1-case-adjust-bogus-server
`
}

// forVisitors returns the start of a backend to which the front sends requests.
func (s Site) forVisitors(suffix string) string {
	return backendStart(s.backend()+suffix) + s.unavailable() + s.logRules() +
		holdRule(Visitors, s.Databases, "")
}

// toInstances returns the settings of a backend whose servers are instances.
func (s Site) toInstances(use connections) string {
	return fmt.Sprintf("    retries %d\n", restartSeconds(s.StopGrace)) + toApp + use.settings + s.stickiness()
}
