package haproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

const (
	// checksSuffix ends the name of the backend that looks for the primary. It needs more time to connect than clients do.
	checksSuffix = ".checks"
	// plainSuffix ends the name of a server whose checks have no TLS yet.
	plainSuffix = "-plain"
	// again is the name of the server through which a client starts again at the newest process.
	again = "_again"
)

const longWait = "    tcp-request inspect-delay 1m\n"

// waitByVersion keeps HAProxy 2.6 from the script, because it can forget to wake a client there. It has this
// configuration during an upgrade, until its node has the new image.
const waitByVersion = `    .if version_before(3.0)
    tcp-request inspect-delay 1s
    tcp-request content accept if { nbsrv(%s) eq 1 } || WAIT_END
    .else
` + longWait + "    .endif\n"

// primary returns the lines that lead a listener's port to the one instance whose PrimaryPort says that it is the primary.
//
// A server that goes down keeps its clients, because HAProxy would also close those that are still connecting. See
// FollowPrimary.
func (l Listener) primary() string {
	hold := fmt.Sprintf("    tcp-request content lua.hold %s %d\n", All, l.Port)
	if len(l.Instances) == 1 {
		return longWait + hold + l.single()
	}
	checks := fmt.Sprintf("%s-%d%s", l.Service, l.Port, checksSuffix)
	traffic := fmt.Sprintf(waitByVersion, checks) + hold + fmt.Sprintf(`    # A client waits unless exactly one is the primary. After a reload, all count as one until their first check.
    tcp-request content lua.await-primary %[1]s
    tcp-request content reject if !{ nbsrv(%[1]s) eq 1 } !{ stopping }
    use-server %[2]s if { stopping }
    timeout connect 500ms
    retries 60
`, checks, again)
	self := cmp.Or(l.Address, "127.0.0.1")
	traffic += serverLine(again, self, l.Port, "backup") + successorLine(self, l.Port)
	asks := "\nbackend " + checks + `
    option httpchk GET /primary
    # The status only says who has the lock. It comes last, because a member logs an error unless it can send its whole answer.
    http-check expect string '"state": "running"'
    http-check expect string '"role": "primary"'
    http-check expect status 200
    # The TLS handshake of a check gets this time or "inter", whichever is shorter.
    timeout connect 1500ms
    timeout check 3s
`
	// Replicas count as down, so downinter sets both the idle load and how soon a new primary is found.
	check := fmt.Sprintf("check port %d inter 1500ms downinter 1s fall 2", l.PrimaryPort)
	add := func(name string, i Instance, options ...string) {
		traffic += serverLine(name, i.Addr, i.Port, "track "+checks+"/"+name)
		asks += serverLine(name, i.Addr, i.Port, options...)
	}
	for _, i := range l.Instances {
		if !l.Transport.ClientsTLS() {
			add(i.Name, i, check)
			continue
		}
		add(i.Name, i, check, "check-ssl", i.verify())
		if l.Transport != api.TransportTLS {
			add(i.Name+plainSuffix, i, check)
		}
	}
	return traffic + asks
}

// Database is a listener with a PrimaryPort.
type Database struct {
	Port    int
	backend string
	members []string // names of its checked servers; none if it has only one instance
}

// databaseLine matches the start of such a listener, with its name and its port.
var databaseLine = regexp.MustCompile(`(?m)^listen (\S+-(\d+))\n(?:    .*\n)*?    tcp-request content lua\.hold .*\n(?:    .*\n)*`)

var trackingLine = regexp.MustCompile(`(?m)^    server (\S+) \S+ track `)

// Databases returns those in a configuration from ServicesFiles.
func Databases(config string) (all []Database) {
	for _, found := range databaseLine.FindAllStringSubmatch(config, -1) {
		db := Database{backend: found[1]}
		db.Port, _ = strconv.Atoi(found[2]) // these are digits
		for _, server := range trackingLine.FindAllStringSubmatch(found[0], -1) {
			db.members = append(db.members, server[1])
		}
		all = append(all, db)
	}
	return all
}

func memberOf(server string) string { return strings.TrimSuffix(server, plainSuffix) }

// Primary returns the name of the only instance that has passed its check, or "". sock is the socket of the master process.
func (db Database) Primary(ctx context.Context, sock string) (string, error) {
	if len(db.members) == 0 {
		return "", nil
	}
	rows, err := askStats(ctx, sock, db.backend+checksSuffix+" 4 -1")
	if err != nil {
		return "", err
	}
	up := lists.Filter(rows, func(row statRow) bool { return strings.HasPrefix(row.text("status"), "UP") })
	if len(up) != 1 || !strings.HasSuffix(up[0].text("check_status"), "L7OK") {
		return "", nil
	}
	return memberOf(up[0].text("svname")), nil
}

// Prefer sends new clients to an instance at once. Its checks continue.
func (db Database) Prefer(ctx context.Context, sock, primary string) error {
	if !slices.Contains(db.members, primary) {
		return nil
	}
	var line strings.Builder
	for _, server := range db.members {
		if memberOf(server) != primary {
			fmt.Fprintf(&line, "@1 set server %s%s/%s health down;", db.backend, checksSuffix, server)
		}
	}
	fmt.Fprintf(&line, "@1 set server %s%s/%s health up;quit", db.backend, checksSuffix, primary)
	_, err := ask(ctx, sock, line.String())
	return err
}

// FollowPrimary closes the connections to all other instances, also in old processes. Those to a lost machine would
// stay silent, and a primary that is cut off still answers reads.
func (db Database) FollowPrimary(ctx context.Context, sock, primary string) error {
	all, err := workers(ctx, sock)
	if err != nil {
		return err
	}
	old := lists.Filter(all, func(w worker) bool { return w.old })
	if len(old) == len(all) {
		return errors.New("HAProxy is reloading")
	}

	former := lists.Filter(db.members, func(server string) bool { return memberOf(server) != primary })
	if err := disconnectServers(ctx, all[0], db.backend, former); err != nil {
		return err
	}

	// Old processes refuse commands for whole servers, and may have members that the configuration no longer has.
	stays := []string{primary, again, successor}
	_, err = disconnect(ctx, old, func(s session) bool {
		return s.backend == db.backend && s.connected && !slices.Contains(stays, memberOf(s.server))
	})
	return err
}
