package state

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/controller/autoscale"
	"devctl/internal/kinds/kind"
)

// Told is what events have reported so far. It is stored in the same transaction as the events, so that the next leader
// neither repeats nor leaves out any.
type Told struct {
	Seq      int64               `json:"seq"` // of the last event
	Deployed string              `json:"deployed,omitempty"`
	Settled  string              `json:"settled,omitempty"` // the deployment that was reported as settled, while it is
	Nodes    map[string]ToldNode `json:"nodes,omitempty"`
	Units    map[string]ToldUnit `json:"units,omitempty"`  // by node/unit; see ToldParts
	Lines    map[string]string   `json:"lines"`            // about services
	Floods   []string            `json:"floods,omitempty"` // nodes that write too much to etcd
	// Clocks is how far wrong clocks are ahead of the others, in nanoseconds.
	Clocks map[string]time.Duration `json:"clocks,omitempty"`
	// Waiting is since when a service has units that do not run as assigned, while none of its units has got ready.
	Waiting map[string]time.Time `json:"waiting,omitempty"`
}

// ToldNode is a node that has joined at some time.
type ToldNode struct {
	ID string `json:"id"` // of the machine
	// Silent is the node's last heartbeat if its heartbeats have stopped.
	Silent time.Time `json:"silent,omitzero"`
	// Repaired is the time of its last reported repair.
	Repaired time.Time `json:"repaired,omitzero"`
	// Elastic is the node's identity if no deployment contains it.
	Elastic *api.Identity `json:"elastic,omitempty"`
}

// ToldUnit is the last reported state of an assigned unit.
type ToldUnit struct {
	Hash   string `json:"hash"`
	Active bool   `json:"active"` // otherwise it failed
}

// ToldParts are the units in Told, by their key in etcd. Each node has one, so that an event does not write those of all nodes again.
type ToldParts map[string]map[string]ToldUnit

// ForgetFaults removes a node's failed units, its wrong clock and its flood of writes.
func (t *Told) ForgetFaults(node string) {
	maps.DeleteFunc(t.Units, func(key string, u ToldUnit) bool { return strings.HasPrefix(key, node+"/") && !u.Active })
	delete(t.Clocks, node)
	t.Floods = slices.DeleteFunc(t.Floods, func(name string) bool { return name == node })
}

// Runs is what controllers know about services that do not run all the time. It is stored in etcd, so that the next leader
// neither repeats nor leaves out a run.
type Runs struct {
	Number    int64                    `json:"number"`              // of the latest run
	Due       []api.Run                `json:"due,omitempty"`       // oldest first; each service's first one runs
	Schedules map[string]Tick          `json:"schedules,omitempty"` // by service
	Watched   map[string]Observation   `json:"watched,omitempty"`   // by node and instance
	Marks     map[string]string        `json:"marks,omitempty"`     // by service: the state that its watchers get
	Last      map[string]api.RunResult `json:"last,omitempty"`      // by service
	Succeeded map[string]string        `json:"succeeded,omitempty"` // by service: the version of the last run that did
	Calls     []kind.TaskCall          `json:"calls,omitempty"`
	Pauses    []api.Pause              `json:"pauses,omitempty"`
}

// Tick is the time until which a schedule was obeyed.
type Tick struct {
	Schedule string    `json:"schedule"`
	Until    time.Time `json:"until"`
	Ran      time.Time `json:"ran,omitzero"` // the time in the schedule for which the service ran last
}

// Observation is an instance with watchers, in the state that they know.
type Observation struct {
	Hash    string    `json:"hash"`            // of the version that was up
	Machine string    `json:"machine"`         // where it was up
	Agent   int64     `json:"agent,omitempty"` // when the agent there had started, as Unix time in milliseconds
	Up      bool      `json:"up,omitempty"`
	Planned bool      `json:"planned,omitempty"` // somebody stopped it, or its machine, in order
	Moved   bool      `json:"moved,omitempty"`   // it was up on another node, and has not been on this one yet
	Since   time.Time `json:"since,omitzero"`    // the start of a planned stop or an update
}

// First returns the oldest run of a service that has not ended, or nil.
func (r Runs) First(service string) *api.Run {
	at := slices.IndexFunc(r.Due, func(run api.Run) bool { return run.Service == service })
	if at < 0 {
		return nil
	}
	return &r.Due[at]
}

// Worked are the services from Compose files that worked last.
type Worked struct {
	Services []api.Service `json:"services"`
	Undone   *api.Rollback `json:"undone,omitempty"` // why they run again
	// Fallbacks are earlier versions of those that have not run yet, because they wait for a lost node.
	Fallbacks []api.Service `json:"fallbacks,omitempty"`
	// UndoneOfApps is Undone for each app, by its name. Undone itself is about the services of the stack's owner.
	UndoneOfApps map[string]*api.Rollback `json:"undoneOfApps,omitempty"`
	Watches      Watches                  `json:"watches,omitempty"`
}

// Watches are the services whose new versions are still judged after they have worked, by name.
type Watches map[string]Watch

// Watch is the time in which the failure of a service counts against its release.
type Watch struct {
	Until   time.Time `json:"until"`
	Release int       `json:"release,omitempty"` // that has brought the version; an environment has none
}

// Proven returns the last version of each service that has really run, by name.
func (w Worked) Proven() map[string]api.Service {
	out := make(map[string]api.Service, len(w.Services))
	for _, service := range slices.Concat(w.Services, w.Fallbacks) {
		out[service.Name] = service
	}
	return out
}

// AppRecords has an entry for each app, by its name. It stays as long as the app's history. The project's has no name.
type AppRecords map[string]AppRecord

// AppRecord is what no deployment says about an app.
type AppRecord struct {
	Repository owner.Repository `json:"repository,omitempty"` // that has deployed it last
	Commit     owner.Commit     `json:"commit,omitempty"`     // of the last list of apps; only the project has it
	Removed    time.Time        `json:"removed,omitzero"`     // when the stack stopped listing it
	Checkout   *Checkout        `json:"checkout,omitempty"`   // of its last deployment from files
}

// Checkout is an api.Checkout as the stack keeps it.
type Checkout struct {
	Commit  api.Commit           `json:"commit,omitzero"`
	Secrets map[string]time.Time `json:"secrets,omitempty"`
	Caller  string               `json:"caller,omitempty"`
	Version string               `json:"version"` // of all services that it has deployed

	VariableFiles []string `json:"variableFiles,omitempty"`
}

// Trials has an entry for each environment, by its name.
type Trials map[string]Trial

// Trial is what Worked is for other owners. It needs no whole services, because an environment is not rolled back.
type Trial struct {
	Deployed string            `json:"deployed"`          // the revision of the environment
	Proven   map[string]string `json:"proven,omitempty"`  // by service: the version that has worked
	Failure  *api.Rollback     `json:"failure,omitempty"` // why this revision was given up
	Watches  Watches           `json:"watches,omitempty"`
}

// Scaling is what the leaders have decided because of the load. It only changes with a decision, not with a measurement.
type Scaling struct {
	Services map[string]Decision `json:"services,omitempty"`
	Workers  Decision            `json:"workers,omitzero"` // its count is only set for growth
	Progress autoscale.Progress  `json:"progress,omitzero"`
	Floor    int                 `json:"floor,omitempty"`   // of the workers, from `devctl scale`
	Problem  string              `json:"problem,omitempty"` // why the load is not followed
}

// Decision is the last change of a number of instances or workers.
type Decision struct {
	Count   int       `json:"count,omitempty"`
	Message string    `json:"message,omitempty"`
	Time    time.Time `json:"time,omitzero"`
}

// Revocation says which certificates of a node are no longer valid.
type Revocation struct {
	Count   int    `json:"count"`             // how often all certificates of the node were revoked
	Out     bool   `json:"out,omitempty"`     // the node may not join
	Address string `json:"address,omitempty"` // of a node that may not join
	// Ended is when etcd last forgot a user of the node. The gates in front of etcd then end all connections.
	Ended time.Time `json:"ended,omitzero"`
}

// Revocations are all revocations, by the node's name.
type Revocations map[string]Revocation

// UserOf returns the node's user in etcd, which its certificates name. Each revocation changes it, so that etcd does not know the user
// of the older certificates.
func (all Revocations) UserOf(node string) string {
	if count := all[node].Count; count > 0 {
		return fmt.Sprintf("%s.%d", node, count)
	}
	return node
}

// NodeOf returns the node that a user of etcd belongs to.
func NodeOf(user string) string {
	node, _, _ := strings.Cut(user, ".")
	return node
}

// LockedOut returns the name of the revoked node that a new node is or replaces, or "". Elastic workers choose their names, but not
// their addresses.
func (all Revocations) LockedOut(id api.Identity) string {
	for name, one := range all {
		if one.Out && (name == id.Name || one.Address == id.Address) {
			return name
		}
	}
	return ""
}
