package agent

import (
	"maps"
	"slices"
	"time"
)

// wanted is the part of an assignment that diff needs.
type wanted struct {
	Hash    string // of the assignment
	Content string // hash of what has to be on disk, with the secrets filled in
	// Broken means that the files cannot be created now, for example because a secret is missing. The unit stays as it is.
	Broken  bool
	Volumes []string
	Mounted []string // Volumes and the replicated ones
	Ports   []int    // of the node
	Image   string   // the unit that downloads its image, if there is one
	Task    bool     // it is a run of a task, whose attempts are limited
	Adapted string   // why its files differ from those of the assignment
}

// applied is what the agent created for an assignment. The agent removes only what it owns.
type applied struct {
	Hash    string   `json:"hash"` // "" while it is being installed
	Content string   `json:"content"`
	Files   []string `json:"files"` // paths, without the unit file
	// Renews is set while a running unit gets new files without a restart.
	Renews bool `json:"renews,omitempty"`
	// Stopped is set when the unit is no longer assigned, and was told to stop.
	Stopped bool `json:"stopped,omitempty"`
	// The agent needs these even when etcd does not respond.
	Shard    int      `json:"shard,omitempty"`
	Endpoint string   `json:"endpoint,omitempty"`
	Volumes  []string `json:"volumes,omitempty"`
	Mounted  []string `json:"mounted,omitempty"`
	Ports    []int    `json:"ports,omitempty"`
	// Singleton is that of an instance.
	Singleton bool `json:"singleton,omitempty"`
}

// unitState is what systemd reports about a unit.
type unitState struct {
	Known  bool   // it has a unit file
	Active string // ActiveState
	Sub    string // SubState
	Job    string // type of the job that is queued or running for it: start, stop, restart …; "" for none
	// Started is when an instance has started, if its container runs and is not about to stop.
	Started time.Time
}

// rests reports whether nothing of the unit runs or is about to run.
func (s unitState) rests() bool {
	return s.Job == "" && (s.Active == "inactive" || s.Active == "failed" || s.Active == "")
}

// action is what a task does to a unit.
type action string

const (
	install action = "install" // write its files and (re)start it
	start   action = "start"
	stop    action = "stop"
	remove  action = "remove" // it has stopped: delete its files, but not its data
)

// task is one thing to do, and the reason for it.
type task struct {
	Kind   action
	Unit   string
	Reason string
}

// diff compares the wanted units with those that the agent owns, and with the state in systemd. Units to remove come
// first, because a port may pass from one unit to the next. It does not wait: a later diff removes a unit that has to
// stop first. A new unit is only installed when those with its volumes or ports have stopped.
//
// With again set, it also starts wanted units that do not run. systemd itself restarts crashed units. So such a unit
// was stopped by hand, or systemd gave up.
func diff(want map[string]wanted, owned map[string]applied, live map[string]unitState, again bool) []task {
	var tasks []task
	var inUse []string // volumes of the units that have to stop
	var bound []int    // their ports

	for _, unit := range slices.Sorted(maps.Keys(owned)) {
		if _, exists := want[unit]; exists {
			continue
		}
		state := live[unit]
		if !state.rests() {
			inUse = append(inUse, owned[unit].Volumes...)
			bound = append(bound, owned[unit].Ports...)
		}
		switch {
		case state.rests():
			tasks = append(tasks, task{remove, unit, "it is no longer assigned and has stopped"})
		case state.Job != "stop" && state.Active != "deactivating":
			tasks = append(tasks, task{stop, unit, "it is no longer assigned"})
		}
	}

	for _, unit := range slices.Sorted(maps.Keys(want)) {
		next := want[unit]
		if next.Broken {
			continue
		}

		current, exists := owned[unit]
		state := live[unit]
		switch {
		case !exists && slices.ContainsFunc(next.Volumes, func(name string) bool { return slices.Contains(inUse, name) }):
		// Its start would take the port's rule away from a container that still serves.
		case slices.ContainsFunc(next.Ports, func(port int) bool { return slices.Contains(bound, port) }):
		// A new machine gets all units of its predecessor at once. Their failed starts would slow down the downloads.
		case !exists && want[next.Image].Hash != "" && live[next.Image].Active != "active":
		case !exists:
			tasks = append(tasks, task{install, unit, "it is new on this node"})
		case current.Hash == "":
			tasks = append(tasks, task{install, unit, "its installation did not finish"})
		case current.Stopped:
			tasks = append(tasks, task{install, unit, "it is assigned again"})
		case current.Hash != next.Hash:
			tasks = append(tasks, task{install, unit, "its assignment changed"})
		case current.Content != next.Content:
			tasks = append(tasks, task{install, unit, "a secret in its files changed"})
		case !state.Known:
			tasks = append(tasks, task{install, unit, "its unit file is gone"})
		case next.Task && state.Active == "failed": // it has used all attempts
		case again && state.rests():
			tasks = append(tasks, task{start, unit, "it is " + state.Active})
		}
	}
	return tasks
}
