// Package readiness finds out whether an instance of a service serves, and why not. systemd only knows that it runs.
package readiness

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/excerpt"
	"devctl/internal/base/lists"
)

// How long an instance may take to open a port.
const (
	hostWait      = 2 * time.Minute  // then it has failed
	publishedWait = 75 * time.Second // then it is ready anyway, unless its old version has listened
	loopbackWait  = 15 * time.Second // some images first run their server on 127.0.0.1, to set it up
)

// crashNotice is how long an instance in a crash loop stays failed, so that the controllers see each crash.
const crashNotice = 3 * time.Second

// Heartbeats carry the logs, so these must be short and change rarely.
const (
	crashLines   = 2000
	crashBytes   = 1300
	bootLines    = 6
	bootWidth    = 140
	bootLogPause = 2 * time.Second        // for one instance
	nodeLogPause = 500 * time.Millisecond // for all of them
)

// Node is what a Watcher can find out about units.
type Node interface {
	Crash(unit string) Crash
	Forget(unit string) error
	Containers
	// HasFiles reports whether a volume has more than empty directories.
	HasFiles(volume string) bool
	// Connects reports whether a port of the node takes a connection.
	Connects(port int) bool
	// Status requests a page at a port of a node, as its visitors do. "" is this node. It returns 0 if no answer comes.
	Status(ctx context.Context, node string, port int, page api.Site) int
	OldAnswer(unit string) OldAnswer
	KeepOldAnswer(unit string, answer OldAnswer) error
	ForgetOldAnswer(unit string) error
	// Output returns the last lines that an attempt has printed.
	Output(ctx context.Context, unit string, of Attempt, lines int) ([]string, error)
}

// Watcher follows the instances and runs of one node.
type Watcher struct {
	node    Node
	all     map[string]*watched // by unit
	bootLog time.Time           // when it last read one

	comparisons map[string]*comparison // by unit, until its new version has passed
	halted      map[slot]*predecessor  // the instances whose successors are still to come
}

// watched is what is known about a unit.
type watched struct {
	boot
	crashLog cachedLog
	harmless string // the invocation of a crash that has left no files in the volumes of a database
}

// boot is what is known about the container that runs now.
type boot struct {
	started   time.Time
	ports     []int
	open      bool
	connected []int // the ports that have taken a connection
	found     finding
	since     time.Time // of found
	nextLook  time.Time
	log       cachedLog
	page      visits
	served    bool // its front page has worked, or it does not speak HTTP

	setUp      bool      // a database has run its init scripts
	serverSeen time.Time // when a server of that database last ran
}

type cachedLog struct {
	text string
	read time.Time
}

// New returns a watcher that knows no unit yet.
func New(node Node) *Watcher {
	return &Watcher{node: node, all: map[string]*watched{}, comparisons: map[string]*comparison{}, halted: map[slot]*predecessor{}}
}

// Forget forgets a unit that is removed, or gets another version.
func (w *Watcher) Forget(unit string) error {
	delete(w.all, unit)
	return w.node.Forget(unit)
}

// Judge corrects and explains the status of an assigned instance or run. started is when the container of an instance
// has started, or zero if none runs.
func (w *Watcher) Judge(ctx context.Context, a api.Assignment, u api.UnitStatus, started, now time.Time) api.UnitStatus {
	unit := cmp.Or(w.all[a.Unit], &watched{})
	w.all[a.Unit] = unit

	runs := !started.IsZero()
	age := now.Sub(started)
	if runs {
		awaited := awaitedPorts(a.Instance, w.oldPorts(a))
		w.lookAtPorts(a, awaited, &unit.boot, started, now)
		u = unit.withPorts(a, awaited, u, now)
		u = w.withFrontPage(ctx, a, u, now)
		u = w.withFirstAnswer(ctx, a, &unit.boot, u, now)
	}
	if a.Instance.Setup != nil {
		u.Setup = w.setupOf(ctx, a, unit, started, now)
	}

	log := ""
	if !u.Ready() || age < stableRun {
		crash := w.node.Crash(a.Unit)
		suspected := crash.Count > 0 && (!runs || age < crash.suspicion())
		if suspected && crash.Count > 1 && !a.Once() { // a crash loop is not ready between two crashes
			u.Active = "activating"
			u.Sub = "auto-restart"
			if runs && age > crashNotice { // this attempt may work, so it has not failed
				u.Sub = "retry"
			}
		}
		if !u.Ready() && suspected {
			u.Cause = a.Service + " " + crash.Cause
			u.Crashes = crash.Count
			log = w.logOfCrash(ctx, a.Unit, &unit.crashLog, crash, now)
		} else if !u.Ready() && runs {
			log = w.logOfBoot(ctx, a.Unit, &unit.boot, now)
		}
	}

	u.Message = strings.Trim(log+"\n"+u.Cause, "\n")
	return u
}

// lookAtPorts looks until the awaited ports of a container have been open once.
func (w *Watcher) lookAtPorts(a api.Assignment, awaited awaitedSet, b *boot, started, now time.Time) {
	ports := awaited.ports
	use := awaited.use
	age := now.Sub(started)
	if !b.started.Equal(started) {
		*b = boot{started: started}
	}
	if !slices.Equal(b.ports, ports) {
		*b = boot{started: started, ports: ports, connected: b.connected}
		if use == forServices || age > hostWait { // after a restart of the agent, a busy program must not seem to boot
			b.connected = ports
		}
	}
	if len(ports) == 0 || (use == forServices && age > hostWait) {
		b.open = true
	}
	if b.open || now.Before(b.nextLook) {
		return
	}
	b.nextLook = now.Add(min(age/30, 5*time.Second))
	closed := w.closedPorts(a, b, awaited.all)
	b.open = len(closed) == 0
	if !b.open && closed[0] != b.found {
		b.found = closed[0]
		b.since = now
	}
}

// closedPorts returns a finding for each port that the instance still has to open.
func (w *Watcher) closedPorts(a api.Assignment, b *boot, needsAll bool) (closed []finding) {
	listeners, known := w.node.Listeners(a.Unit)
	for _, port := range b.ports {
		if found := w.examinePort(a, b, port, listeners, known); found != (finding{}) {
			closed = append(closed, found)
		} else if !needsAll {
			return nil
		}
	}
	return closed
}

// examinePort returns why a port of an instance is closed, or nothing. An open port must have taken one connection.
func (w *Watcher) examinePort(a api.Assignment, b *boot, port int, listeners []Listener, known bool) finding {
	found := examine(listeners, port)
	untried := found == finding{} && !slices.Contains(b.connected, port)
	if known && !untried {
		return found
	}
	if !w.node.Connects(a.Instance.Ports[port]) {
		return examine(nil, port)
	}
	if !known {
		return finding{}
	}
	b.connected = append(b.connected, port)
	listeners, _ = w.node.Listeners(a.Unit) // they show whether the program has accepted the connection
	return examine(listeners, port)
}

// withPorts returns the status of an instance that runs, after a look at its ports.
func (b *boot) withPorts(a api.Assignment, awaited awaitedSet, u api.UnitStatus, now time.Time) api.UnitStatus {
	if b.open {
		return u
	}

	use := awaited.use
	age := now.Sub(b.started)
	awaitsHealth := a.Instance.Singleton && u.Sub == "start-post" // a singleton has no ready ports
	checked := len(a.Instance.ReadyPorts) > 0 || a.Check != nil || awaitsHealth
	onLoopback := b.found.loopback && now.Sub(b.since) > loopbackWait

	if use != forServices || !u.Ready() {
		u.Cause = a.Service + " " + b.found.cause
	}
	if use == asBefore {
		u.Cause += ", unlike its old version"
	}
	if checked && !u.Ready() { // its check says how long it may take
		return u
	}

	required := use == forHosts || use == asBefore
	switch {
	case required && onLoopback:
		u.Active = "failed"
		u.Sub = api.SubLoopback
	case required && age > hostWait:
		u.Active = "failed"
		u.Sub = api.SubPort
	case !u.Ready():
		return u
	case required, use == forClients && age < publishedWait && !checked && !onLoopback:
		u.Active = "activating"
		u.Sub = api.SubPort
	default:
		u.Sub = api.SubClosed
	}
	return u
}

// logOfCrash returns the lines that explain a crash. It reads them at once, and again when the journal has all of them.
func (w *Watcher) logOfCrash(ctx context.Context, unit string, log *cachedLog, crash Crash, now time.Time) string {
	complete := crash.Ended.Add(journalLag)
	mayHaveGrown := log.read.Before(complete) && now.After(complete)
	if log.read.Before(crash.Ended) || mayHaveGrown {
		lines := excerpt.Cause(w.output(ctx, unit, crash.Attempt, crashLines))
		*log = cachedLog{text: fit(lines, crashBytes), read: now}
	}
	return log.text
}

// logOfBoot returns the last lines of a container that is not ready. Most are ready before their log is needed.
func (w *Watcher) logOfBoot(ctx context.Context, unit string, b *boot, now time.Time) string {
	pause := min(max(bootLogPause, now.Sub(b.started)/30), time.Minute)
	if now.Sub(cmp.Or(b.log.read, b.started)) > pause && now.Sub(w.bootLog) > nodeLogPause {
		lines := w.output(ctx, unit, Attempt{Started: b.started}, bootLines)
		lines = lists.Map(lines, func(line string) string { return shorten(line, bootWidth) })
		b.log = cachedLog{text: strings.Join(lines, "\n"), read: now}
		w.bootLog = now
	}
	return b.log.text
}

func (w *Watcher) output(ctx context.Context, unit string, of Attempt, count int) []string {
	lines, err := w.node.Output(ctx, unit, of, count)
	if err != nil {
		return []string{err.Error()}
	}
	return lines
}
