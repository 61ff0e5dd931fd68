package haproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/lists"
)

const (
	// checksSuffix ends the name of the backend that looks for the primary. It needs more time to connect than clients do.
	checksSuffix = ".checks"
	// again is the name of the server through which a client starts again at the newest process.
	again = "_again"
)

const longWait = "    tcp-request inspect-delay 1m\n"

// primary returns the lines that lead a listener's port to the one instance whose PrimaryPort says that it is the primary.
//
// A server that goes down keeps its clients, because HAProxy would also close those that are still connecting. See
// FollowPrimary.
func (l Listener) primary() string {
	hold := fmt.Sprintf("    tcp-request content lua.hold %s %d\n", All, l.Port)
	if len(l.Instances) == 1 {
		only := l.Instances[0]
		return longWait + l.limits() + hold + l.patience() + serverLine(only.Name, only.Addr, only.Port)
	}

	checks := l.backend() + checksSuffix
	self := cmp.Or(l.Address, "127.0.0.1")
	traffic := longWait + l.limits() + hold + fmt.Sprintf(toPrimary, checks, again)
	traffic += serverLine(again, self, l.Port, "backup") + successorLine(self, l.Port)

	asks := "\nbackend " + checks + askForPrimary
	for _, m := range l.Instances {
		traffic += serverLine(m.Name, m.Addr, m.Port, "track "+checks+"/"+m.Name)
		asks += serverLine(m.Name, m.Addr, m.Port, l.checkOf(m))
	}
	return traffic + asks
}

// limits returns the lines that keep a flood of connections from the primary.
func (l Listener) limits() string {
	if l.MaxConnections == 0 {
		return ""
	}
	return fmt.Sprintf(limitClients, l.MaxConnections)
}

const limitClients = `    # Clients speak first. One that stays silent never reaches the server.
    tcp-request content reject unless { req.len gt 0 }
    default-server maxconn %d
    timeout queue 30s
`

const toPrimary = `    # A client waits unless exactly one is the primary.
    tcp-request content lua.await-primary %[1]s
    tcp-request content reject if !{ nbsrv(%[1]s) eq 1 } !{ stopping }
    use-server %[2]s if { stopping }
    timeout connect 500ms
    retries 60
`

const askForPrimary = `
    option httpchk GET /primary
    # The status only says who has the lock. It comes last, because a member logs an error unless it can send its whole answer.
    http-check expect string '"state": "running"'
    http-check expect string '"role": "primary"'
    http-check expect status 200
    # The TLS handshake of a check gets this time or "inter", whichever is shorter.
    timeout connect 1500ms
    timeout check 3s
`

// checkOf returns the options of a member's check. Replicas count as down, so downinter sets both the idle load and how
// soon a new primary is found.
func (l Listener) checkOf(member Instance) string {
	return fmt.Sprintf("check port %d inter 1500ms downinter 1s fall 2 check-ssl %s", l.PrimaryPort, member.verify(l.proxy))
}

// Database is a listener with a PrimaryPort.
type Database struct {
	Port    int      `json:"port"`
	Backend string   `json:"backend"`
	Members []string `json:"members,omitempty"` // names of its checked servers; none if it has only one instance
}

func (l Listener) database() Database {
	db := Database{Port: l.Port, Backend: l.backend()}
	if len(l.Instances) > 1 {
		db.Members = lists.Map(l.Instances, func(m Instance) string { return m.Name })
	}
	return db
}

// Primary returns the name of the only instance that has passed its check, or "". sock is the socket of the master process.
func (db Database) Primary(ctx context.Context, sock string) (string, error) {
	if len(db.Members) == 0 {
		return "", nil
	}

	rows, err := askStats(ctx, sock, db.Backend+checksSuffix+" 4 -1")
	if err != nil {
		return "", err
	}

	up := lists.Filter(rows, func(row statRow) bool { return strings.HasPrefix(row.text("status"), "UP") })
	if len(up) != 1 || !strings.HasSuffix(up[0].text("check_status"), "L7OK") {
		return "", nil
	}
	return up[0].text("svname"), nil
}

// Remember stores the primary, or "", for the process that the next reload starts.
func (db Database) Remember(sock, primary string) error {
	file := stateFile(sock, db.Backend+checksSuffix)
	if known, _ := os.ReadFile(file); string(known) == primary { // without the file, none is known
		return nil
	}
	if err := atomicfile.Write(file, []byte(primary), 0o444); err != nil {
		return fmt.Errorf("store the primary: %w", err)
	}
	return nil
}

// Prefer sends new clients to an instance at once. Its checks continue.
func (db Database) Prefer(ctx context.Context, sock, primary string) error {
	if !slices.Contains(db.Members, primary) {
		return nil
	}

	const command = "@1 set server %s" + checksSuffix + "/%s health %s;"
	var line string
	for _, server := range db.others(primary) {
		line += fmt.Sprintf(command, db.Backend, server, "down")
	}
	line += fmt.Sprintf(command, db.Backend, primary, "up")

	notStored := db.Remember(sock, primary)
	_, err := ask(ctx, sock, line+"quit")
	return errors.Join(notStored, err)
}

func (db Database) others(primary string) []string {
	return lists.Without(db.Members, []string{primary})
}

// FollowPrimary closes the connections to all other instances, also in old processes. Those to a lost machine would
// stay silent, and a primary that is cut off still answers reads. former is as in Lead.
func (db Database) FollowPrimary(ctx context.Context, sock, primary string, former ...string) error {
	all, err := allWorkers(ctx, sock)
	if err != nil {
		return err
	}
	if err := disconnectServers(ctx, all[0], db.Backend, db.others(primary)); err != nil {
		return err
	}

	// Old processes refuse commands for whole servers, and may have members that the configuration no longer has.
	old := slices.Concat(all[1:], formerWorkers(ctx, former))
	stays := []string{primary, again, successor}
	_, err = disconnect(ctx, old, func(s session) bool {
		return s.backend == db.Backend && s.connected && !slices.Contains(stays, s.server)
	})
	return err
}
