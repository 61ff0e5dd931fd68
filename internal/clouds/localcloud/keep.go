package localcloud

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/moby/moby/api/types/events"
	"github.com/moby/moby/client"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/filelock"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/wake"
	"devctl/internal/image/docker"
)

const (
	// resync is how often a supervisor checks the nodes without an event, in case it missed one.
	resync = 30 * time.Second
	// Delays before retrying to repair a node or group. They increase from the first to the last.
	retryFirst, retryLast = 500 * time.Millisecond, time.Minute
)

// Keep keeps the size of the stack's groups until ctx ends. This is the work of a supervisor. The files in dir define
// the groups.
//
// It replaces missing nodes and starts stopped ones. Main nodes are created one at a time. It ignores paused, outdated
// and unwanted nodes, which are up to you. If Docker stops responding, it returns, and Docker restarts the supervisor
// with a new socket.
func (c *Cloud) Keep(ctx context.Context, stack, dir string, log *slog.Logger) error {
	keeping, keepCtx := errgroup.WithContext(ctx)
	keepers := map[string]*keeper{}
	for _, role := range api.Roles() {
		k := &keeper{
			cloud: c, stack: stack, role: role, dir: dir, log: log.With("role", role),
			look: wake.New(), busy: map[string]bool{}, retries: map[string]*backoff.Backoff{},
		}
		keepers[string(role)] = k
		keeping.Go(func() error { return k.run(keepCtx) })
	}
	storeStopped := wake.New()
	keeping.Go(func() error { return c.keepStore(keepCtx, stack, storeStopped, log) })
	keeping.Go(func() error { return c.watch(keepCtx, stack, keepers, storeStopped) })
	keeping.Go(func() error { return keepers[string(api.RoleWorker)].watchSpares(keepCtx) })
	err := keeping.Wait()
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// keepStore starts the backup store again when it has stopped, until ctx ends. A backup retries for longer.
func (c *Cloud) keepStore(ctx context.Context, stack string, stopped wake.Signal, log *slog.Logger) error {
	pause := backoff.Backoff{Min: 2 * time.Second, Max: resync} // devctl may be replacing it, or it may keep crashing
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-stopped:
			if pause.Wait(ctx) != nil {
				return nil
			}
		case <-time.After(resync):
			pause.Reset()
		}
		if err := c.restartStore(ctx, stack); err != nil {
			log.Warn("cannot start the backup store, retrying", "error", err)
		}
	}
}

// watch wakes the keeper of a group or of the backup store when one of its containers stops or is removed.
func (c *Cloud) watch(ctx context.Context, stack string, keepers map[string]*keeper, store wake.Signal) error {
	selector := docker.Labelled(stackLabel(stack), labelRole)
	selector.Add("type", string(events.ContainerEventType))
	selector.Add("event", string(events.ActionDie))
	selector.Add("event", string(events.ActionDestroy))
	watched := c.API.Events(ctx, client.EventsListOptions{Filters: selector})
	for {
		select {
		case m := <-watched.Messages:
			role := m.Actor.Attributes[labelRole]
			if k := keepers[role]; k != nil {
				k.look.Send()
			} else if role == roleBackups {
				store.Send()
			}
		case err := <-watched.Err:
			return c.Explain(ctx, "watch the nodes of stack "+stack, err)
		}
	}
}

// keeper keeps the size of one group.
type keeper struct {
	cloud *Cloud
	stack string
	role  api.Role
	dir   string
	log   *slog.Logger
	look  wake.Signal // receives a value when something has happened

	boots   sync.WaitGroup
	mu      sync.Mutex
	busy    map[string]bool // nodes that boot, or wait for a retry
	retries map[string]*backoff.Backoff
}

// run repairs the group until ctx ends or Docker stops responding.
func (k *keeper) run(ctx context.Context) error {
	defer k.boots.Wait()
	retry := backoff.Backoff{Min: retryFirst, Max: retryLast}
	for {
		err := k.repair(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && docker.Silent(err):
			return err
		case err != nil:
			k.log.Warn("cannot repair the group, retrying", "error", err)
			if retry.Wait(ctx) != nil {
				return nil
			}
			continue
		}
		retry.Reset()
		select {
		case <-ctx.Done():
			return nil
		case <-k.look:
		case <-time.After(resync):
		}
	}
}

// repair starts the necessary repairs while no devctl works on the stack. It does not wait until the nodes are ready,
// so devctl does not have to wait for that either.
func (k *keeper) repair(ctx context.Context) error {
	unlock, err := lockExclusively(ctx, k.dir)
	if err != nil {
		return err
	}
	defer unlock()
	g, err := readGroup(k.dir, k.role)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // not received yet
	} else if err != nil {
		return err
	}
	have, err := k.cloud.Nodes(ctx, k.stack, k.role)
	if err != nil {
		return err
	}
	if err := k.cloud.checkNotLost(ctx, g, have); err != nil {
		return err
	}
	g = g.withSpares(readSpares(api.SnapshotsDir), have)
	k.mu.Lock()
	due := dueRepairs(g.Role, repairs(g, have), k.busy)
	k.mu.Unlock()
	if len(due) == 0 {
		return k.removeSpares(ctx, g, have)
	}
	failed := make([]error, len(due))
	var beginning sync.WaitGroup
	for i, s := range due {
		beginning.Go(func() {
			k.log.Info("repairing a node", "node", s.node.Name, "action", s.kind)
			id, err := k.cloud.begin(ctx, g, s, true)
			if err != nil {
				failed[i] = err
				return
			}
			k.await(ctx, g, s.node.Name, id)
		})
	}
	beginning.Wait()
	// A removed node may have left volumes.
	return errors.Join(append(failed, k.cloud.removeVolumes(ctx, k.stack, k.role))...)
}

// await waits in the background until a node is ready. Then the group is checked again: at once, or after a delay if
// the node failed.
func (k *keeper) await(ctx context.Context, g Group, node, id string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.busy[node] = true
	if k.retries[node] == nil {
		k.retries[node] = &backoff.Backoff{Min: retryFirst, Max: retryLast}
	}
	retry, begun := k.retries[node], time.Now()
	k.boots.Go(func() {
		err := k.cloud.waitReady(ctx, node, id, g.readyUnits(), func() {})
		if err == nil {
			retry.Reset()
			k.log.Info("node is ready", "node", node, "took", time.Since(begun).Round(time.Millisecond))
		} else {
			k.log.Warn("node is not ready, retrying", "node", node, "error", err)
			_ = retry.Wait(ctx) // when ctx ends, the keeper ends too
		}
		k.mu.Lock()
		delete(k.busy, node)
		k.mu.Unlock()
		k.look.Send()
	})
}

// repairs returns the steps of the plan for a complete group that bring nodes back. It does not remove working nodes:
// devctl does that, because it first checks that the other nodes have all the data. It also ignores paused nodes,
// because you paused them.
func repairs(g Group, have []Node) []step {
	existing, _ := perNode(have)
	var steps []step
	for _, s := range plan(g, have) {
		n := existing[s.node.Name]
		if s.kind == remove || n.Paused || s.kind == replace && n.Running {
			continue
		}
		if s.kind == replace && n.Ready {
			s.kind = start // with its old configuration
		}
		steps = append(steps, s)
	}
	return steps
}

// dueRepairs returns the repairs that may start now. It skips busy nodes. It only creates a main node if no other one
// is being created, so that repairs never take down two etcd members.
func dueRepairs(role api.Role, steps []step, busy map[string]bool) []step {
	steps = slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return busy[s.node.Name] })
	together, oneByOne := schedule(role, steps, true)
	if role != api.RoleMain {
		return append(together, oneByOne...)
	}
	if len(together) > 0 || len(oneByOne) == 0 || len(busy) > 0 {
		return together
	}
	return oneByOne[:1]
}

func readGroup(dir string, role api.Role) (Group, error) {
	var g Group
	if err := jsonfile.Read(groupFile(dir, role), &g); err != nil {
		return Group{}, fmt.Errorf("read the %s group: %w", role, err)
	}
	return g, nil
}

// lockName is the lock file in a supervisor's folder. Either the supervisor may change machines, or any number of
// devctl processes.
const lockName = "lock"

func openLock(dir string) (*os.File, error) {
	file, err := os.OpenFile(filepath.Join(dir, lockName), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the machines: %w", err)
	}
	return file, nil
}

// lockExclusively waits until no devctl process and no other keeper works on the stack.
func lockExclusively(ctx context.Context, dir string) (unlock func(), err error) {
	file, err := openLock(dir)
	if err != nil {
		return nil, err
	}
	return filelock.Take(ctx, file, "the machines", nil)
}

// Hold stops the supervisor from changing machines until in is closed. It writes to out when it has the lock.
func Hold(dir string, in io.Reader, out io.Writer) error {
	file, err := openLock(dir)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := filelock.Share(file); err != nil {
		return fmt.Errorf("lock the machines: %w", err)
	}
	if _, err := io.WriteString(out, held); err != nil {
		return fmt.Errorf("report that the machines are locked: %w", err)
	}
	if _, err := io.Copy(io.Discard, in); err != nil {
		return fmt.Errorf("wait for the end of the lock: %w", err)
	}
	return nil
}
