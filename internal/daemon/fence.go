package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/etcd/discovery"
	"devctl/units"
)

const (
	// proofInterval is the time between two proofs, and the time limit for each of them.
	proofInterval = time.Second
	// takeover is how long a singleton waits on a new node. By then, systemd has killed the instance on the node before. That takes
	// up to twice the limit, because it starts to count again when the instance has started.
	takeover = 2*units.FenceTimeout + 2*proofInterval
)

// fence starts a singleton with the given command when no other node can still run it. Then it proves to systemd every second
// that the unit is still assigned to this node. The assignment is the lock: the controllers remove it from one node before they
// give it to the next.
func fence(ctx context.Context, unit string, start []string, get getter, log *slog.Logger) error {
	n, err := parseNode(get)
	if err != nil {
		return err
	}
	config, err := clientTLS(api.NodePKIDir, "node")
	if err != nil {
		return err
	}
	cli, err := discovery.Dial(discovery.Endpoints(n.Mains), config)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()
	go discovery.KeepEndpoints(cli, mainsInterval, currentMains)
	f := fencer{
		prove: func(ctx context.Context) (created, now int64, err error) {
			return discovery.Created(ctx, cli, discovery.AssignmentKey(n.Identity.Name, unit))
		},
		wait: takeover, log: log,
		known: filepath.Join(filepath.Dir(api.PlatformEnvFile), unit+".fence"), monitor: units.MonitorFile(unit),
		tell: func(state string) {
			if _, err := sd.SdNotify(false, state); err != nil {
				log.Warn("cannot tell systemd that the unit may run", "error", err)
			}
		},
	}
	return f.run(ctx, start)
}

// fencer guards one unit.
type fencer struct {
	// prove fails unless etcd's quorum says that the unit is assigned to this node. It returns when it was assigned, and now, both
	// as revisions.
	prove   func(context.Context) (assigned, now int64, err error)
	known   string             // file with the assignment for which this machine has waited
	monitor string             // file with the ID of the process that watches the container
	wait    time.Duration      // for a new assignment
	tell    func(state string) // sends a message to systemd
	log     *slog.Logger
}

// timely is prove with a time limit. An answer that comes late proves nothing.
func (f fencer) timely(ctx context.Context) (assigned, now int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, proofInterval)
	defer cancel()
	return f.prove(ctx)
}

// knows reports whether this machine has already waited for the assignment. No other node had the unit since then.
func (f fencer) knows(assigned int64) bool {
	text, err := os.ReadFile(f.known)
	return err == nil && string(text) == strconv.FormatInt(assigned, 10)
}

// run waits until the unit may start here, starts it, and sends proofs until ctx ends.
func (f fencer) run(ctx context.Context, start []string) error {
	more := fmt.Sprintf("EXTEND_TIMEOUT_USEC=%d", units.FenceTimeout.Microseconds())
	tick := time.NewTicker(proofInterval)
	defer tick.Stop()
	var assigned, revision int64
	for since := time.Now(); ; {
		f.tell(more) // nothing runs yet
		created, now, err := f.timely(ctx)
		if err == nil && created != assigned {
			since, assigned = time.Now(), created
		}
		if err == nil && (f.knows(created) || time.Since(since) >= f.wait) {
			revision = now
			break
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
	}
	if err := atomicfile.Write(f.known, strconv.AppendInt(nil, assigned, 10), 0o600); err != nil {
		return fmt.Errorf("remember that the unit may run here: %w", err)
	}

	command := exec.CommandContext(ctx, start[0], start[1:]...)
	command.Env = append(os.Environ(), fmt.Sprintf("%s=%d", units.FenceVariable, revision))
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	if err := command.Start(); err != nil {
		return fmt.Errorf("start the container: %w", err)
	}
	started := make(chan error, 1)
	go func() { started <- command.Wait() }()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case err := <-started:
			if err != nil {
				return fmt.Errorf("start the container: %w", err)
			}
			// podman has said this too. But systemd ignores messages of a process that has ended, unless it is the unit's main process.
			if monitor, err := os.ReadFile(f.monitor); err == nil {
				f.tell("MAINPID=" + strings.TrimSpace(string(monitor)) + "\nREADY=1")
			}
			shrink(f.log)
		case <-tick.C:
			if _, _, err := f.timely(ctx); err != nil {
				f.log.Warn("cannot prove that only this node runs the unit", "error", err)
				continue
			}
			f.tell(more + "\nWATCHDOG=1")
		}
	}
}
