package haproxy

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// During a release, a page from one version names files that the other one lacks. So a GET that gets status 404 is sent
// to the other version. HAProxy has one number of retries for all causes, and cannot choose a group for the next try.
// Such a request therefore passes it twice: the first backend chooses the version, and the second one the instance.

// version is the name of a group of instances, and of the server that leads to it.
type version string

const (
	newVersion version = "new"
	oldVersion version = "old"
)

var versions = []version{newVersion, oldVersion}

//go:embed versions.lua
var versionsText string

var versionsScript = api.File{Path: ServicesProxy.file("versions.lua"), Mode: 0o444, Content: versionsText}

// VersionSockets is the start of the addresses at which HAProxy connects to itself. Only one HAProxy in a network
// namespace can have them.
const VersionSockets = "abns@devctl-version-"

// successorSocket is where the processes from before a reload pass on the requests that they cannot deliver.
const successorSocket = VersionSockets + successor

func (v version) address() string { return VersionSockets + string(v) }

func (i Instance) version() version {
	if i.Outdated {
		return oldVersion
	}
	return newVersion
}

func (s Site) instancesOf(v version) []Instance {
	return lists.Filter(s.Instances, func(i Instance) bool { return i.version() == v })
}

func (s Site) hasTwoVersions() bool {
	return len(s.instancesOf(newVersion)) > 0 && len(s.instancesOf(oldVersion)) > 0
}

// backendOf has a name that the metrics leave out, because the first backend counts its requests.
func (s Site) backendOf(v version) string { return s.backend() + ".version." + string(v) }

// releasing returns the sites that serve two versions.
func (f Front) releasing() []Site { return lists.Filter(f.served(), Site.hasTwoVersions) }

// fewStarting is the number of new instances in releases up to which the proxy checks them eagerly. Visitors then get a new
// version as soon as it is ready.
const fewStarting = 10

func (f Front) countStarting() (count int) {
	for _, s := range f.releasing() {
		count += len(s.instancesOf(newVersion))
	}
	return count
}

// releasesFile is the map with an entry for each site that serves two versions. See releases.
var releasesFile = ServicesProxy.file("releases.map")

const inRelease = "{ var(txn.release) -m found }"

// The backends for the first pass. When the old version retires, the command has returned, and a smoke test must see
// the errors of the new one.
const (
	bothServe  = "release"
	oldRetires = "retiring"
)

// releases returns the entries of the releasesFile. That of a site has its backend for the first pass, the number of
// ready instances with which the new version is complete, and the shares of the new and the old version. The cookies of
// a sticky site lead to their versions.
//
// The versions share the requests by their sizes, so the first new instance is not overloaded. The new one gets all of
// them before the last old instance stops, because the pages of that one still need it for their files.
func (f Front) releases() map[string]string {
	entries := map[string]string{}
	for _, s := range f.releasing() {
		old := s.instancesOf(oldVersion)
		backend := oldRetires
		if slices.ContainsFunc(old, func(i Instance) bool { return !i.Retiring }) {
			backend = bothServe
		}
		needed := max(len(s.instancesOf(newVersion)), s.Replicas-1) // an instance that stops first is old until it is replaced
		entries[s.backend()] = fmt.Sprintf("%s:%d:%d:%d", backend, needed, max(s.Replicas-len(old), 1), len(old))

		for _, v := range versions {
			for _, i := range s.instancesOf(v) {
				if s.Front.Sticky {
					entries[i.cookieValue()] = string(v)
				}
			}
		}
	}
	return entries
}

// upgradeRule keeps WebSockets from passing HAProxy twice. They would hold twice the connections for hours.
const upgradeRule = "    use_backend %[var(txn.site)] if " + inRelease + " { req.hdr(upgrade) -m found }\n"

// versionsFrontend returns the start of the second pass, which leaves repeats to the first one. The processes from before
// a reload also pass their requests on to it. These may still be sent to the other version.
func (f Front) versionsFrontend() string {
	return fmt.Sprintf(`
frontend _front.versions
    bind %s name %s
    bind %s name %s
    bind %s name %s
    mode http
    option accept-invalid-http-request
    acl passed_on so_name -m str %[6]s
%[7]s    http-request set-var(req.path) path
%[8]s    http-request disable-l7-retry unless passed_on %[9]s
%[10]s    use_backend %%[var(txn.site)].version.%%[so_name] if !passed_on %[9]s
%[11]s`, newVersion.address(), newVersion, oldVersion.address(), oldVersion, successorSocket, successor,
		setHost+restoreCookie, f.lookup(), inRelease, f.Admission.Recheck, chooseBackend)
}

// Many apps answer each unknown path with their start page. For a script or a style, that counts as status 404 until
// both versions were asked.
const (
	hideStartPage = `    acl wants_file path_end .js .mjs .css
    http-request set-var(txn.file) bool(1) if wants_file !{ req.hdr(accept) -m beg text/html }
    acl is_start_page res.hdr(content-type) -i -m beg text/html
    http-response set-header devctl-start-page 1 if { var(txn.file) -m found } { status 200 } is_start_page
    http-response set-status 404 if { res.hdr(devctl-start-page) -m found }
`
	showStartPage = `    http-response set-status 200 if { res.hdr(devctl-start-page) -m found }
    http-response del-header devctl-start-page
`
)

// releaseBackends returns the backends of both passes. They only get requests during a release.
func (s Site) releaseBackends() []section {
	const missing = "conn-failure empty-response 404"
	return []section{
		{text: s.chooseVersion(bothServe, missing+" 500 502 503") + s.chooseVersion(oldRetires, missing)},
		s.chooseInstance(newVersion),
		s.chooseInstance(oldVersion),
	}
}

// chooseVersion returns a backend for the first pass. The second one never repeats a request: it answers with status
// 502, or closes the connection. The other version gets the requests with the retried failures, so that visitors still
// get their pages until a broken release is rolled back.
func (s Site) chooseVersion(name, retried string) string {
	var b strings.Builder
	b.WriteString(s.forVisitors("."+name) + ownConnection.settings)
	b.WriteString("    option abortonclose\n    retries 1\n    retry-on " + retried + "\n" + showStartPage)
	b.WriteString("    http-request set-var(txn.serving) lua.serving\n")
	b.WriteString("    use-server %[var(txn.serving)] unless { var(txn.serving) -m str both }\n")
	if s.Front.Sticky {
		b.WriteString(s.visitorACLs() + "    use-server old if old_visitor\n    use-server new if new_visitor\n")
	}
	b.WriteString("    use-server %[lua.next_version] if TRUE\n")
	for _, v := range versions {
		b.WriteString(serverLine(string(v), v.address(), 0))
	}
	return b.String()
}

// chooseInstance returns a backend for the second pass. While none of its instances is ready, it uses the others. It keeps
// these after a release, for the requests that still wait in it.
func (s Site) chooseInstance(v version) section {
	use := s.using(sharedConnections)
	var b strings.Builder
	b.WriteString(backendStart(s.backendOf(v)) + s.toInstances(use) + s.unavailable() + hideStartPage)
	if s.Compress {
		b.WriteString(awaitAnswer + compressText)
	}
	if s.Front.Sticky { // a file from the other version does not move a visitor
		b.WriteString(s.visitorACLs())
		if v == newVersion {
			b.WriteString("    ignore-persist if old_visitor !{ lua.serving -m str new }\n")
		} else {
			b.WriteString("    ignore-persist if new_visitor\n")
		}
	}

	eagerness := ""
	if v == newVersion && s.eagerChecks {
		eagerness = "downinter 20ms"
	}
	var servers []Server
	releasing := s.hasTwoVersions()
	for _, i := range s.Instances {
		if releasing && i.version() == v {
			servers = append(servers, i.server(i.checkedPort(), often, use.options, eagerness, s.cookieOf(i)))
		} else {
			servers = append(servers, i.server(i.checkedPort(), unchecked, use.options, keepsNone))
		}
	}
	return section{b.String(), s.backendOf(v), servers}
}
