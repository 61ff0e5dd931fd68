package haproxy

import (
	"encoding/base64"
	"fmt"
	"html"
	"strings"
	"unicode"

	"devctl/api"
)

// MaintenancePath is where the team gets its cookie for a host in maintenance mode. The query is the key.
const MaintenancePath = "/.devctl-maintenance"

const maintenanceCookie = "__Host-devctl-maintenance"

// maintenanceFile is the map with the hosts in maintenance mode.
var maintenanceFile = ServicesProxy.file("maintenance.map")

// Maintenance has the pages of the hosts in maintenance mode. Changing it needs no reload.
type Maintenance map[string]api.MaintenancePage

// entries returns those of the maintenanceFile. Each has the hash of the key, and the message as HTML. That is encoded,
// so neither HAProxy nor the agent can take it for a command or a placeholder.
func (m Maintenance) entries() map[string]string {
	entries := map[string]string{}
	for host, page := range m {
		oneLine := strings.Join(strings.FieldsFunc(page.Message, unicode.IsControl), " ") // HAProxy would print %0A
		entries[host] = page.KeyHash + ":" + base64.StdEncoding.EncodeToString([]byte(html.EscapeString(oneLine)))
	}
	return entries
}

// File returns the file that a proxy has for these pages.
func (m Maintenance) File() api.File { return mapFile(maintenanceFile, m.entries()) }

// maintenanceRules set txn.maintenance for a request whose host is in maintenance mode, unless it has the team's cookie.
var maintenanceRules = fmt.Sprintf(`    acl in_maintenance var(txn.maintenance) -m found
    http-request set-var(txn.maintenance) var(txn.host),map(%[1]s)
    http-request set-var(txn.maintenance) var(txn.wildcard),map(%[1]s) if { var(txn.wildcard) -m found } !in_maintenance
    http-request set-var(txn.key_hash) var(txn.maintenance),field(1,:) if in_maintenance
    http-request return status 303 hdr Location / hdr Cache-Control no-store hdr Set-Cookie %[2]q if in_maintenance { path %[3]s } { query,%[4]s }
    http-request unset-var(txn.maintenance) if in_maintenance { req.cook(%[5]s),%[4]s }
`, maintenanceFile, maintenanceCookie+"=%[query]; Path=/; Secure; HttpOnly; SameSite=Lax", MaintenancePath,
	"sha2(256),hex,lower,strcmp(txn.key_hash) -m int 0", maintenanceCookie)

// toMaintenance follows the rules of the login, whose pages may be on such a host.
const toMaintenance = "    use_backend _maintenance if in_maintenance\n"

// messagePage is the default error page with the message in place of its advice.
var messagePage = api.File{
	Path: ServicesProxy.file("maintenance.html"),
	Mode: 0o444,
	Content: strings.NewReplacer("%", "%%", "Please try again in a few minutes.", "%[var(txn.maintenance),field(2,:),b64dec]").
		Replace(defaultErrorPage),
}

// maintenanceBackend answers with the message, or else with the service's error page. Its answers count for no service,
// so none looks as if it failed.
func (f Front) maintenanceBackend() string {
	const answer = "    http-request return " + unavailableAnswer + "%s\n"
	var b strings.Builder
	b.WriteString("\nbackend _maintenance\n    mode http\n    http-request set-log-level silent\n")
	fmt.Fprintf(&b, answer, "lf-file "+messagePage.Path, " unless { var(txn.maintenance) -m end : }")
	for _, s := range f.served() {
		if s.Front.ErrorPage != "" {
			fmt.Fprintf(&b, answer, "file "+s.errorPage().Path, " if { var(txn.service) -m str "+s.Service+" }")
		}
	}
	fmt.Fprintf(&b, answer, "file "+Site{}.errorPage().Path, "")
	return b.String()
}
