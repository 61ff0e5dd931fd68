package api

import (
	"time"

	"devctl/internal/base/lists"
)

// Status is the response of GET /v1/status.
type Status struct {
	Stack string `json:"stack"`
	// App is that of the request. Deployed, Settled, Applied and Rollback leave out the services of other apps.
	App string `json:"app,omitempty"`
	// Apps are the names of all apps.
	Apps []string `json:"apps,omitempty"`
	// Conditions are all that is wrong or in progress, the worst first. The next six fields follow from them.
	Conditions Conditions `json:"conditions"`
	// Groups are the conditions as users see them: many that are alike are one entry.
	Groups []Group `json:"groups,omitempty"`
	// Verdict says whether visitors are served.
	Verdict Verdict `json:"verdict,omitempty"`
	// Healthy is set if the nodes and devctl's own parts work, so that machines may change. It ignores the stack's own
	// services and databases, because a change may be their repair. `devctl status` prints Works in its place.
	Healthy  bool            `json:"healthy"`
	Problems []string        `json:"problems"`          // each group as text
	Outages  []string        `json:"outages,omitempty"` // the problems that make the verdict "down"
	Notes    []string        `json:"notes,omitempty"`   // the problems that do not change the verdict
	Deployed string          `json:"deployed"`          // revision of the desired deployment, "" if none
	Settled  bool            `json:"settled"`           // everything in the deployment is ready
	Nodes    []NodeStatus    `json:"nodes"`             // nodes with fresh heartbeats, sorted by role, then name
	Missing  []NodeStatus    `json:"missing"`           // expected nodes without fresh heartbeats, sorted the same way
	Etcd     EtcdStatus      `json:"etcd"`
	Redis    RedisStatus     `json:"redis"`
	Endpoint EndpointStatus  `json:"endpoint"`
	Serving  []string        `json:"serving,omitempty"`  // the nodes that serve an endpoint without a single holder
	Services []ServiceStatus `json:"services,omitempty"` // from Compose files
	Rollback *Rollback       `json:"rollback,omitempty"` // nil if the last deployment's own services worked, or may still do
	Backups  BackupStatus    `json:"backups,omitzero"`
	Kinds    []KindStatus    `json:"kinds,omitempty"`
	Folders  []FolderStatus  `json:"folders,omitempty"`
	Scaling  []Scaling       `json:"scaling,omitempty"`
	// Postgres are the PostgreSQL servers.
	Postgres []PostgresServer `json:"postgres,omitempty"`
	// ACME is set if the certificates of hosts come from an ACME server, and not from the stack's CA.
	ACME bool `json:"acme,omitempty"`
	// Certificate is the one that expires next.
	Certificate CertificateStatus `json:"certificate,omitzero"`
	// PostgresBackups are those of the PostgreSQL servers that run.
	PostgresBackups []PostgresBackups `json:"postgresBackups,omitempty"`
	// Applied is set if the deployment runs as far as it can without the nodes that no longer respond.
	Applied bool `json:"applied,omitempty"`
	// Postponed are the services with changes that wait for these nodes.
	Postponed []string `json:"postponed,omitempty"`
	// Pauses keep services stopped until their migrations have run again.
	Pauses []Pause `json:"pauses,omitempty"`
	// Fault is the last one that was caused on purpose.
	Fault *Fault `json:"fault,omitempty"`
	// Maintenance is the last one of the servers.
	Maintenance *Maintenance `json:"maintenance,omitempty"`
	// Operations are the backups, restores, deletions, moves and turns that have not ended.
	Operations []Operation `json:"operations,omitempty"`
}

// Verdict is the state of a stack in one word.
type Verdict string

// The verdicts.
const (
	VerdictHealthy  Verdict = "healthy"
	VerdictDegraded Verdict = "degraded" // it serves, but something needs attention
	VerdictDown     Verdict = "down"     // a service, a database or the endpoint does not serve
)

// Down reports whether the service should run, and has no ready instance. One that starts for the first time
// does not count, nor do those of environments.
func (s ServiceStatus) Down() bool {
	return s.Instances > 0 && s.Ready == 0 && !s.Starting && s.Environment == ""
}

// Down reports whether the server has had a primary, and has none now.
func (s PostgresServer) Down() bool {
	_, leads := s.Primary()
	return !leads && !s.Deleted && s.Founder == 0
}

// Lost returns the names of the missing nodes that have joined before.
func (st Status) Lost() (names []string) {
	for _, n := range st.Missing {
		if n.ID != "" {
			names = append(names, n.Name)
		}
	}
	return names
}

// CertificateStatus says when a certificate expires.
type CertificateStatus struct {
	Owner   string    `json:"owner"` // node name, or one of the following
	Expires time.Time `json:"expires"`
}

// Owners of certificates that are not on one node.
const (
	OwnerAuthority = "authority" // of the stack; it issues all other certificates
	OwnerAdmin     = "admin"     // devctl itself, on the machines of the stack's users
	OwnerEndpoint  = "endpoint"  // the load balancers, for their clients
)

// States of a node.
const (
	NodeReady    = "ready"    // it sends heartbeats and all units are ready
	NodeDegraded = "degraded" // it sends heartbeats, but some units are not ready
	NodeMissing  = "missing"  // it sends no heartbeats: it has not joined yet, hangs, or is being replaced
)

// NodeStatus is the state of one node, as reported by its machine. For a missing node it contains the expected
// identity. It also contains the last machine and heartbeat, if there were any.
type NodeStatus struct {
	Name          string       `json:"name"`
	ID            string       `json:"id"`
	Role          Role         `json:"role"`
	Zone          string       `json:"zone"`
	Address       string       `json:"address"`
	State         string       `json:"state"` // ready | degraded | missing
	LastHeartbeat time.Time    `json:"lastHeartbeat,omitzero"`
	Units         []UnitStatus `json:"units"`
	// UnitsSeen is as in a NodeRecord.
	UnitsSeen time.Time `json:"unitsSeen,omitzero"`
	// Starting is the number of its instances that are not ready yet, and have not failed.
	Starting int `json:"starting,omitempty"`
	// Unsaved is set if one of its copies of the data may not be on its disk.
	Unsaved bool `json:"unsaved,omitempty"`
	// Stopping is set while its shutdown waits until it has handed over its work.
	Stopping bool `json:"stopping,omitempty"`
	// Repairs are what it has repaired by itself in the last hour.
	Repairs []Repair `json:"repairs,omitempty"`
	// Config is the hash of the machine's Ignition config.
	Config string `json:"config,omitempty"`
	Trust  string `json:"trust,omitempty"` // as in a NodeRecord
	// Outdated is set if the stack has a newer machine configuration. Only devctl knows this, so the controllers do not
	// set it.
	Outdated bool `json:"outdated,omitempty"`
	// Spare is set if the node only runs while Redis servers or the load need it.
	Spare bool `json:"spare,omitempty"`
	// Works is as in an Identity.
	Works bool `json:"works,omitempty"`
}

// ReadyUnits returns how many units of the node are ready.
func (n NodeStatus) ReadyUnits() int {
	return lists.Count(n.Units, UnitStatus.Ready)
}

// EtcdStatus is the state of etcd.
type EtcdStatus struct {
	Members int    `json:"members"`
	Healthy int    `json:"healthy"`
	Leader  string `json:"leader"` // node name
	// Voters are the nodes of the healthy members.
	Voters []string `json:"voters,omitempty"`
}

// EndpointStatus is the state of the endpoint, where clients connect.
type EndpointStatus struct {
	Address  string `json:"address"`
	Port     int    `json:"port"`
	StatsURL string `json:"statsUrl"`
	Holder   string `json:"holder"` // node name, or "" if no node has the address
}
