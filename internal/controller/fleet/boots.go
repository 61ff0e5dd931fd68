package fleet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/periodic"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
)

// Machines are all machines of the stack. Each belongs to a group of the cloud, which replaces it when it is reported.
type Machines interface {
	// Running returns the IDs of the machines that are not terminating.
	Running(ctx context.Context) ([]string, error)
	// Report tells a machine's group that the machine does not work.
	Report(ctx context.Context, id string) error
}

const (
	bootsLook = time.Minute // between two checks of machines that have not joined yet
	// bootLimit is how long a machine may take to join the stack. It is also the first pause between two reports.
	bootLimit = 30 * time.Minute
	// maxBootDoublings limits the pauses to 16 hours.
	maxBootDoublings = 5
)

// boots is what the controllers remember about first boots.
type boots struct {
	// Joined are the IDs of the running machines that have ever joined. It is nil before the first check,
	// which does not know that, and so counts all of them.
	Joined   []string  `json:"joined"`
	Reported int       `json:"reported,omitempty"` // machines in a row
	Last     time.Time `json:"last,omitzero"`      // when the last one was reported
}

// ReportHung reports machines that do not join the stack. The cloud only notices machines that stop, not
// those that hang in their first boot. It reports one at a time, with growing pauses: if no machine can join, replacing
// them does not help.
func ReportHung(term *store.Term, machines Machines) periodic.Job {
	since := map[string]time.Time{}
	check := func(ctx context.Context) error { return checkBoots(ctx, term, machines, since, term.Now()) }
	return periodic.Job{Goal: "replace machines that do not join", Interval: bootsLook, Check: check}
}

// checkBoots checks once. since contains when earlier checks first found each machine missing.
func checkBoots(ctx context.Context, term *store.Term, machines Machines, since map[string]time.Time, now time.Time) error {
	running, err := machines.Running(ctx)
	if err != nil {
		return err
	}
	s, err := term.Read(ctx)
	if err != nil {
		return err
	}
	live := lists.Map(s.Nodes, func(n api.NodeRecord) string { return n.ID })
	var hung string
	// Store the decision first. If this controller fails now, the next leader makes the same pause.
	err = store.Change(ctx, term, discovery.BootsKey, func(b *boots) {
		hung = b.next(running, live, since, now)
	})
	if err != nil {
		return fmt.Errorf("store which machines have joined: %w", err)
	}
	if hung == "" {
		return nil
	}
	term.Log.Warn("a machine has not joined the stack, its group replaces it", "machine", hung, "after", now.Sub(since[hung]).Round(time.Minute))
	return machines.Report(ctx, hung)
}

// next returns the machine to report now, or "" for none. It updates since and b.
func (b *boots) next(running, live []string, since map[string]time.Time, now time.Time) string {
	known := b.Joined != nil
	joined, missing := []string{}, []string{}
	for _, id := range running {
		if !known || slices.Contains(b.Joined, id) || slices.Contains(live, id) {
			joined = append(joined, id)
		} else {
			missing = append(missing, id)
		}
	}
	slices.Sort(joined)
	b.Joined = joined

	hung := ""
	maps.DeleteFunc(since, func(id string, _ time.Time) bool { return !slices.Contains(missing, id) })
	for _, id := range missing {
		if since[id].IsZero() {
			since[id] = now
		}
		if hung == "" || since[id].Before(since[hung]) {
			hung = id
		}
	}

	pause := bootLimit << min(b.Reported, maxBootDoublings)
	switch {
	case b.Reported > 0 && now.Sub(b.Last) < pause:
		return ""
	case hung == "":
		b.Reported = 0
		return ""
	case now.Sub(since[hung]) < bootLimit:
		return ""
	}

	b.Reported++
	b.Last = now
	return hung
}
