package readiness

import (
	"context"
	"slices"
	"strings"
	"time"

	"devctl/api"
)

// serverWait is how long the container of a database may run without a server, before it counts as something else.
const serverWait = 30 * time.Second

// initPrograms only start the main program of a container.
var initPrograms = []string{"podman-init", "catatonit", "tini", "docker-init", "dumb-init"}

// Stage is how far the container of a database has got.
type Stage int

// The stages. Images run their init scripts against a temporary server, which only has a socket or listens on loopback.
// Then the real server replaces the script.
const (
	NoServer Stage = iota
	TemporaryServer
	TakesClients
)

// Containers is what StageOf can find out about the container of a unit.
type Containers interface {
	// Listeners returns those of the unit's container, if it finds the container.
	Listeners(unit string) (all []Listener, known bool)
	// Programs returns the kernel's names for its processes, the oldest first.
	Programs(unit string) []string
}

// StageOf returns the stage of a database with these server programs.
func StageOf(node Containers, unit string, servers []string) Stage {
	isServer := func(program string) bool {
		return slices.ContainsFunc(servers, func(server string) bool { return program == server[:min(len(server), maxProgramName)] })
	}

	listeners, _ := node.Listeners(unit) // an unknown container has none
	if slices.ContainsFunc(listeners, func(l Listener) bool { return !l.Addr().IsLoopback() }) {
		return TakesClients
	}

	programs := slices.DeleteFunc(node.Programs(unit), func(program string) bool { return slices.Contains(initPrograms, program) })
	switch slices.IndexFunc(programs, isServer) {
	case -1:
		return NoServer
	case 0: // it may only ever have a socket
		return TakesClients
	}
	return TemporaryServer
}

// setupOf returns what the controllers need to follow the first start of a database. started is zero if no container runs.
func (w *Watcher) setupOf(ctx context.Context, a api.Assignment, unit *watched, started, now time.Time) api.SetupStatus {
	setup := a.Instance.Setup
	runs := !started.IsZero()
	if runs && !unit.setUp {
		stage := StageOf(w.node, a.Unit, setup.Servers)
		if stage != NoServer || unit.serverSeen.IsZero() {
			unit.serverSeen = now
		}
		unit.setUp = stage == TakesClients || now.Sub(unit.serverSeen) > serverWait
	}

	status := api.SetupStatus{Busy: !runs || !unit.setUp}
	crash := w.node.Crash(a.Unit)
	if !slices.ContainsFunc(setup.Volumes, w.node.HasFiles) {
		unit.harmless = crash.Invocation
		return status
	}

	status.Started = started.UTC()
	if crash.Count > 0 && crash.Invocation != unit.harmless {
		log := ""
		if now.Sub(crash.Ended) < stableRun { // heartbeats must stay short
			log = w.logOfCrash(ctx, a.Unit, &unit.crashLog, crash, now)
		}
		status.Crash = strings.Trim(log+"\n"+a.Service+" "+crash.Cause, "\n")
	}
	return status
}
