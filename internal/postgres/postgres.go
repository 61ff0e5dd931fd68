// Package postgres configures PostgreSQL under Patroni, reads what Patroni knows, and creates databases.
package postgres

import (
	"fmt"
	"net"
	"path"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/units"
)

// Version is the major version in the image.
const Version = 17

// UID owns the files of a copy. The image has a user and a group with this number.
const UID = 7200

// Paths in a copy's container.
const (
	Bin   = "/usr/lib/postgresql/17/bin"
	Mount = "/data" // of its volume
)

// Users of PostgreSQL. No database can have their names.
const (
	Superuser  = "postgres"
	Replicator = "_replicator"
)

// patroniUser logs in to Patroni's API and to the bridge.
const patroniUser = "_patroni"

// Ports of the nodes. All copies of a server have the same ones, because a node has only one of them.
const (
	FirstPort       = api.LastPostgresPort + 1
	firstAPIPort    = FirstPort + api.MaxPostgresServers
	FirstBridgePort = firstAPIPort + api.MaxPostgresServers // on the loopback interface
	LastPort        = FirstBridgePort + 2
)

// Port returns where the copies of a server accept clients.
func Port(s api.PostgresServer) int { return FirstPort + s.Port - api.FirstPostgresPort }

// APIPort returns where their Patronis answer.
func APIPort(s api.PostgresServer) int { return APIPortOf(Port(s)) }

// APIPortOf returns the APIPort that belongs to a Port.
func APIPortOf(port int) int { return port - FirstPort + firstAPIPort }

// BridgeAddresses returns where the Patronis of a node reach etcd (host:port).
func BridgeAddresses() (out []string) {
	for port := FirstBridgePort; port <= LastPort; port++ {
		out = append(out, hostPort("127.0.0.1", port))
	}
	return out
}

func hostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// DataDir returns PGDATA. Each life of the data has its own, so a restore does not touch the one before it.
func DataDir(s api.PostgresServer) string { return path.Join(Mount, s.Archive, "data") }

// ArchiveDir returns the folder in which a copy's WAL waits for the backups.
func ArchiveDir(s api.PostgresServer) string { return path.Join(Mount, s.Archive, "archive") }

// UnitName returns the name of a copy's unit.
func UnitName(s api.PostgresServer, number int) string {
	return units.InstanceName(api.Service{Name: s.Service()}, number)
}

// Container returns the name of a copy's container.
func Container(s api.PostgresServer, number int) string {
	return strings.TrimSuffix(UnitName(s, number), ".service")
}

const memberPrefix = "copy"

// member returns Patroni's name for a copy.
func member(number int) string { return fmt.Sprint(memberPrefix, number) }

// SecretPrefix is the start of the names of all passwords. Unlike the secrets of services, only the nodes that use one can read it.
const SecretPrefix = "postgres-"

// Users returns all users of a server who have a password.
func Users(s api.PostgresServer) []string {
	out := []string{Superuser, Replicator, patroniUser}
	for _, db := range s.Databases {
		out = append(out, db.Name)
	}
	return out
}

// Secrets returns the start of the names of a server's passwords. A PasswordName follows.
func Secrets(s api.PostgresServer) string { return SecretPrefix + s.ID + "-" }

// Placeholder stands for a user's password in the files of an assignment.
func Placeholder(s api.PostgresServer, user string) string {
	return "${secret:" + Secrets(s) + PasswordName(s, user) + "}"
}
