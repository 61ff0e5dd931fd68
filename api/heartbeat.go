package api

import (
	"cmp"
	"fmt"
	"time"
)

// UnitStatus is the state of one systemd unit, as reported by its node.
type UnitStatus struct {
	Name   string `json:"name"`   // for example redis-1.service
	Active string `json:"active"` // systemd ActiveState: active, activating, failed, inactive …
	Sub    string `json:"sub"`    // systemd SubState: running, auto-restart, dead …
	// Hash is the hash of the last applied assignment. It is empty for units from Ignition.
	Hash string `json:"hash,omitempty"`
	// Message says why the unit is not active: the error, then the last lines of its journal.
	Message string `json:"message,omitempty"`
	// Cause says in one sentence what is wrong with an instance of a service. It is also the last line of Message.
	Cause string `json:"cause,omitempty"`
	// Crashes is how often in a row an instance that is not ready has ended by itself.
	Crashes int `json:"crashes,omitempty"`
	// Adapted says why the unit runs without a part of its assignment.
	Adapted string `json:"adapted,omitempty"`
	// Mounts is set if the unit has a volume. Only its node knows that after the assignment is gone.
	Mounts bool `json:"mounts,omitempty"`
	// Setup is set for an instance with a Setup.
	Setup SetupStatus `json:"setup,omitzero"`
}

// Values of UnitStatus.Sub that agents add to those of systemd, for instances that run.
const (
	SubPort        = "port"        // not ready: the port of its clients does not accept connections
	SubAnswer      = "answer"      // not ready, or failed with status 500: its front page fails, unlike that of its old version
	SubLoopback    = "loopback"    // failed: only the container itself can reach that port
	SubUnreachable = "unreachable" // failed: the node does not forward connections to it
	SubClosed      = "closed"      // ready, although its ports are closed
	SubError       = "error"       // ready, although its front page has only answered with status 500
)

// Ready reports whether the unit is active.
func (u UnitStatus) Ready() bool { return u.Active == "active" }

// Reloading reports whether the unit reads its files again.
func (u UnitStatus) Reloading() bool { return u.Active == "reloading" }

// Serves reports whether the unit answers its clients, which a reload does not interrupt.
func (u UnitStatus) Serves() bool { return u.Ready() || u.Reloading() }

// Failed reports whether the unit has ended by itself. It may start again.
func (u UnitStatus) Failed() bool { return u.Active == "failed" || u.Sub == "auto-restart" }

// On describes the state of the unit on the given node.
func (u UnitStatus) On(node string) string {
	return fmt.Sprintf("%s on %s is %s (%s)", u.Name, node, cmp.Or(u.Active, "unknown"), cmp.Or(u.Sub, "unknown"))
}

// NodeRecord is a node's heartbeat. etcd stores it under discovery.NodeKey with the node's lease.
type NodeRecord struct {
	Identity
	ID            string          `json:"id"` // container ID or instance ID
	Version       string          `json:"version"`
	Config        string          `json:"config"` // hash of the machine's Ignition config
	Started       time.Time       `json:"started"`
	LastHeartbeat time.Time       `json:"lastHeartbeat"`
	Memory        uint64          `json:"memory"` // total, in bytes
	Units         []UnitStatus    `json:"units"`
	Instances     *Summary        `json:"instances,omitempty"` // those that are not among the units
	Redis         []RedisInstance `json:"redis,omitempty"`
	LoadBalancer  *LoadBalancer   `json:"loadBalancer,omitempty"`
	Folders       []FolderReport  `json:"folders,omitempty"`
	HoldsEndpoint bool            `json:"holdsEndpoint,omitempty"` // the virtual IP is on this node
	Leaving       bool            `json:"leaving,omitempty"`       // the agent was stopped in order, as before a shutdown
	// CertificateExpires is when the first of the node's certificates expires.
	CertificateExpires time.Time `json:"certificateExpires,omitzero"`
	// Trust is the fingerprint of the authorities that the node trusts. It is empty until the node has its certificates from the
	// one that signs.
	Trust string `json:"trust,omitempty"`
	// SSHKeys identifies the keys of users that the node has installed. It is empty without any.
	SSHKeys string `json:"sshKeys,omitempty"`
	// OS is the release of Fedora CoreOS. It is empty on local nodes.
	OS string `json:"os,omitempty"`
	// EndpointLosses is how often the virtual IP has left this node in the last minutes, while its agent ran.
	EndpointLosses int `json:"endpointLosses,omitempty"`
	// UnitsSeen is when the agent last saw its units. It is only set if that is long ago, so their states may be wrong.
	UnitsSeen time.Time `json:"unitsSeen,omitzero"`
	// FullDisks are the file systems that are nearly full, or will soon be.
	FullDisks []FullDisk `json:"fullDisks,omitempty"`
	// Unreached are the addresses (host:port) of the instances from which the node's proxy gets no answer.
	Unreached []string `json:"unreached,omitempty"`
	// Failing are the services whose hosts answer nearly all requests at the node's proxy with a status of 5xx.
	Failing []string `json:"failing,omitempty"`
	// LastFailed are the other services whose latest answers there had such a status.
	LastFailed []string `json:"lastFailed,omitempty"`
	// Unchecked is set if the load balancer in front of the servers has not checked this one's health port for a minute.
	Unchecked bool `json:"unchecked,omitempty"`
	// Crowded are the units of the proxies that have nearly all the connections that they accept.
	Crowded []string `json:"crowded,omitempty"`
	// OutOfMemory are the services of which the kernel has recently killed processes.
	OutOfMemory []MemoryKills `json:"outOfMemory,omitempty"`
	// StopKills are the services of which it has recently killed an instance at the end of its grace period.
	StopKills []StopKill `json:"stopKills,omitempty"`
	// StalledChecks are the units of some instances whose health check is overdue, and gives no result.
	StalledChecks []string `json:"stalledChecks,omitempty"`
	// FailingLoops are those of devctl's programs on the node that keep failing, the oldest first.
	FailingLoops []FailingLoop `json:"failingLoops,omitempty"`
	// Repairs are what the node has recently repaired by itself, the oldest first.
	Repairs []Repair `json:"repairs,omitempty"`
	// Logs is only set while the node ships its logs.
	Logs *LogShipping `json:"logs,omitempty"`
	// System is only set on the user's own servers.
	System System `json:"system,omitzero"`
}

// Repair is something that a node has repaired, such as its firewall rules or an image.
type Repair struct {
	Time    time.Time `json:"time"`
	Message string    `json:"message"` // follows the node's name
}

// ClearCounters removes what changes with every heartbeat.
func (r *NodeRecord) ClearCounters() {
	r.LastHeartbeat = time.Time{}
	if r.Logs != nil {
		r.Logs = &LogShipping{Problem: r.Logs.Problem}
	}
	for i := range r.Redis {
		r.Redis[i].Offset, r.Redis[i].Used, r.Redis[i].Data = 0, 0, 0
	}
}
