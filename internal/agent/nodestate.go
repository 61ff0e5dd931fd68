package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/agent/loopwatch"
	"devctl/internal/base/repairs"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

const (
	// lookInterval is how often the agent checks what runs when nothing changes.
	lookInterval = time.Second
	// hurryInterval is how often it checks while something changes, because others wait for the result.
	hurryInterval = 200 * time.Millisecond
	// staleAge is the age from which a heartbeat says how old the states of the units are.
	staleAge = 30 * time.Second
)

// board holds what the parts of the agent know about the node, for the next heartbeat and for each other.
type board struct {
	wake chan struct{} // something changed that others wait for

	mu       sync.Mutex
	owned    map[string]applied
	desired  map[string]api.Assignment // nil until etcd has answered
	base     []api.UnitStatus          // units that came with the machine
	deployed []api.UnitStatus          // assigned units
	summary  *api.Summary              // of the instances that are not among them
	seen     time.Time                 // when these states were read
	reports  []*kind.Report            // of the services
	expires  time.Time                 // when the first of the node's certificates does
	trust    string                    // as in a node's record
}

func newBoard(owned map[string]applied) *board {
	return &board{wake: make(chan struct{}, 1), owned: owned}
}

// change applies f. If f returns true, it requests a heartbeat at once.
func (b *board) change(f func() (urgent bool)) {
	b.mu.Lock()
	urgent := f()
	b.mu.Unlock()
	if !urgent {
		return
	}
	select {
	case b.wake <- struct{}{}:
	default: // already requested
	}
}

func (b *board) setUnits(owned map[string]applied, base, deployed []api.UnitStatus, summary *api.Summary) {
	b.change(func() bool {
		changed := !slices.Equal(b.base, base) || !slices.Equal(b.deployed, deployed) || !reflect.DeepEqual(b.summary, summary)
		b.owned = owned
		b.base = base
		b.deployed = deployed
		b.summary = summary
		b.seen = time.Now()
		return changed
	})
}

// statuses returns the last reported state of the units.
func (b *board) statuses() []api.UnitStatus {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Concat(b.base, b.deployed)
}

func (b *board) setDesired(desired map[string]api.Assignment) {
	b.change(func() bool {
		b.desired = desired
		return false
	})
}

// desiredOrApplied returns the node's assignments. Until etcd has answered, these are the result of assigned.
func (b *board) desiredOrApplied() []api.Assignment {
	b.mu.Lock()
	desired := b.desired
	b.mu.Unlock()
	if desired == nil {
		return b.assigned()
	}
	return slices.Collect(maps.Values(desired))
}

// reporter returns a function that replaces what one service has reported.
func (b *board) reporter() func(kind.Report) {
	last := &kind.Report{Fill: func(*api.NodeRecord) {}}
	b.change(func() bool {
		b.reports = append(b.reports, last)
		return false
	})
	return func(r kind.Report) {
		b.change(func() bool {
			*last = r
			return r.News
		})
	}
}

func (b *board) setCertificates(expires time.Time, trust string) {
	b.change(func() bool {
		b.expires = expires
		b.trust = trust
		return false
	})
}

// pace returns the time until the next check.
func (b *board) pace() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	moves := slices.ContainsFunc(b.deployed, func(u api.UnitStatus) bool { return !u.Ready() && u.Active != "failed" })
	moves = moves || b.summary.Settles()
	for _, r := range b.reports {
		moves = moves || r.Moves
	}
	if moves {
		return hurryInterval
	}
	return lookInterval
}

// assigned returns the units that were applied on the node, except instances. It needs no etcd.
func (b *board) assigned() []api.Assignment {
	b.mu.Lock()
	defer b.mu.Unlock()
	var out []api.Assignment
	for unit, o := range b.owned {
		if isOwn(unit) {
			out = append(out, api.Assignment{Unit: unit, Shard: o.Shard, Endpoint: o.Endpoint})
		}
	}
	return out
}

// record adds what is known now to a node record.
func (b *board) record(r *api.NodeRecord) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r.Units = slices.Concat(b.base, b.deployed)
	r.Instances = b.summary
	r.CertificateExpires = b.expires
	r.Trust = b.trust
	if time.Since(b.seen) > staleAge {
		r.UnitsSeen = b.seen.UTC()
	}
	for _, report := range b.reports {
		report.Fill(r)
	}
}

// deniedBeats is how many heartbeats in a row etcd must reject before the node joins again. That takes about ten
// seconds.
const deniedBeats = 20

// beat keeps the node's record in etcd. It returns errDenied when etcd no longer knows the node.
func beat(ctx context.Context, etcd *clientv3.Client, config Config, b *board, loops *loopwatch.Watch) error {
	started := time.Now().UTC()
	var system syscall.Sysinfo_t
	if err := syscall.Sysinfo(&system); err != nil {
		return fmt.Errorf("read the memory size: %w", err)
	}
	memory := uint64(system.Totalram) * uint64(system.Unit)
	release := systemRelease()

	ready := config.Ready
	denied := 0
	presence := &discovery.Presence{
		Client: etcd,
		Log:    config.Log,
		Wake:   b.wake,
		Alive:  config.Alive,
		Keys: func(now time.Time) (map[string][]byte, error) {
			record := api.NodeRecord{
				Identity:      config.Identity,
				ID:            config.ID,
				Version:       config.Version,
				Config:        config.Ignition,
				Started:       started,
				LastHeartbeat: now.UTC(),
				Memory:        memory,
				OS:            release,
				Leaving:       ctx.Err() != nil,
				FailingLoops:  loops.Failing(now),
			}
			b.record(&record)
			for _, note := range repairs.OfNode.Recent(now) {
				record.Repairs = append(record.Repairs, api.Repair(note))
			}

			text, err := json.Marshal(record)
			if err != nil {
				return nil, fmt.Errorf("encode the node's record: %w", err)
			}
			return map[string][]byte{discovery.NodeKey(record.Name): text}, nil
		},
		Beaten: func() {
			denied = 0
			loops.Beaten(time.Now())
			if ready != nil {
				ready()
				ready = nil
			}
		},
		Denied: func() error {
			denied++
			if denied < deniedBeats || config.Identity.Role == api.RoleMain { // its controller creates its user
				return nil
			}
			return errDenied
		},
	}
	return presence.Run(ctx)
}
