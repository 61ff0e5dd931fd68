package localcloud

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/container"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/ignition"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/image/docker"
	"devctl/units"
)

// Group is the desired state of the machines of one role. The supervisor gets it as JSON.
type Group struct {
	Stack   string
	Role    api.Role
	Nodes   []api.Identity // one per machine, in slot order
	Spares  []api.Identity // more slots, which only have a machine while the controllers want one
	Network string         // name of the Docker network
	Image   string         // node image
	Store   string         // artifacts volume
	Config  string         // the role's public Ignition config
	Secrets string         // the role's secret Ignition config
	Units   []string       // must be active before a node counts as ready
}

// readyUnits returns Units, and the check of the snippets if the machines have one.
func (g Group) readyUnits() []string {
	if !ignition.HasUnit([]byte(g.Config), units.SnippetsName) {
		return g.Units
	}
	return append(slices.Clip(g.Units), units.SnippetsName)
}

// Fingerprint returns a hash of everything that defines the machine, except whether its etcd starts or joins a cluster.
// If the fingerprint changes, the machine must be replaced.
func (g Group) Fingerprint(node api.Identity) string {
	// Encoding these types cannot fail.
	parts, _ := json.Marshal([]any{node, g.Network, g.Image, g.Store, g.Config, g.Secrets})
	return api.HashOf(string(parts))[:12]
}

// Converge changes the machines of a group to their desired state. It returns the existing machines, even with an
// error.
//
// New nodes boot at the same time. Nodes with an outdated configuration are replaced one by one. Others are not
// changed. formed means that the group was complete before: new main nodes then join the existing etcd cluster.
//
// After Stop, it finishes the current nodes, including their health checks, and returns an error for the remaining
// ones. It does not wait long for the first nodes of a stack, because they may wait for others that will not be
// created.
func (c *Cloud) Converge(ctx context.Context, g Group, formed bool, log func(string)) ([]Node, error) {
	release, err := c.hold(ctx, g.Stack)
	if err != nil {
		return nil, err
	}
	defer release()
	have, err := c.Nodes(ctx, g.Stack, g.Role)
	if err != nil {
		return nil, err
	}
	// If a main node was ever ready, it had a quorum. The cluster therefore exists, whatever the last run's state says.
	formed = formed || anyReady(have)
	restoring := g.Role == api.RoleMain && len(have) == 0 && c.EtcdData != nil
	if formed && !restoring {
		if err := c.checkNotLost(ctx, g, have); err != nil {
			return have, err
		}
	}
	if formed {
		if have, err = c.wake(ctx, g, have, log); err != nil {
			return have, err
		}
		if err := c.tell(ctx, g); err != nil {
			return have, err
		}
		on, err := wantedSpares(ctx, g)
		if err != nil {
			return have, err
		}
		g = g.withSpares(on, have)
	}
	if restoring {
		err = c.restoreMains(ctx, g, log)
	} else {
		err = c.converge(ctx, g, plan(g, have), formed, log)
	}
	if err == nil {
		err = c.removeVolumes(ctx, g.Stack, g.Role)
	}
	have, listErr := c.Nodes(context.WithoutCancel(ctx), g.Stack, g.Role)
	return have, errors.Join(err, listErr)
}

// wake starts a stopped group with its old configuration, and returns its machines. Nodes are only replaced while the others work.
func (c *Cloud) wake(ctx context.Context, g Group, have []Node, log func(string)) ([]Node, error) {
	outdated := func(s step) bool { return s.kind == replace }
	if slices.ContainsFunc(have, func(n Node) bool { return n.Running }) || !slices.ContainsFunc(plan(g, have), outdated) {
		return have, nil
	}
	steps := slices.DeleteFunc(repairs(g, have), func(s step) bool { return s.kind != start })
	if err := c.applyTogether(ctx, g, steps, true, log); err != nil {
		log(err.Error()) // the new configuration may repair it
	}
	return c.Nodes(ctx, g.Stack, g.Role)
}

// tell sends the group to the supervisor before the group changes. If this process then dies, the supervisor brings
// back missing nodes.
func (c *Cloud) tell(ctx context.Context, g Group) error {
	s, err := c.findHelper(ctx, g.Stack, roleSupervisor)
	if err != nil || s == nil {
		return err
	}
	return c.handOver(ctx, s, g)
}

func (c *Cloud) converge(ctx context.Context, g Group, steps []step, formed bool, log func(string)) (err error) {
	waits, end := c.rolls.begin(ctx)
	defer func() {
		if err != nil {
			end(fmt.Errorf("stopped because the %s nodes failed", g.Role))
			return
		}
		end(nil)
	}()
	together, oneByOne := schedule(g.Role, steps, formed)
	if err := c.applyTogether(ctx, g, together, formed, log); err != nil {
		return err
	}
	for i, s := range oneByOne {
		if c.Stopped() {
			return interrupted(oneByOne[i:], nil)
		}
		if formed && c.Vacate != nil && s.kind != create && !(s.kind == replace && g.singleMain()) {
			waits, cancel := c.impatient(waits, 0)
			err := wait(waits, c.Vacate, s.node)
			if cancel(); errors.Is(err, errGivenUp) {
				return interrupted(oneByOne[i:], nil)
			} else if err != nil {
				return fmt.Errorf("before changing node %s: %w", s.node.Name, err)
			}
			if err := c.outgrow(ctx, g, s); err != nil {
				return err
			}
		}
		if err := c.apply(ctx, g, s, formed, log, func() {}); err != nil {
			return err
		}
		if formed && c.Healthy != nil && s.kind != remove {
			if err := wait(waits, c.Healthy, s.node); err != nil {
				return fmt.Errorf("after changing node %s: %w", s.node.Name, err)
			}
		}
	}
	return nil
}

// wait calls until for a node. If the wait was cancelled, it returns the reason.
func wait(ctx context.Context, until func(context.Context, api.Identity) error, node api.Identity) error {
	err := until(ctx, node)
	if reason := context.Cause(ctx); reason != nil {
		return reason
	}
	return err
}

// applyTogether runs steps at the same time.
func (c *Cloud) applyTogether(ctx context.Context, g Group, steps []step, formed bool, log func(string)) error {
	var mu sync.Mutex
	var left, unready []step
	locked := func(line string) { mu.Lock(); defer mu.Unlock(); log(line) }
	leave := func(where *[]step, s step) { mu.Lock(); defer mu.Unlock(); *where = append(*where, s) }
	booting, ctx := errgroup.WithContext(ctx)
	for _, s := range steps {
		booting.Go(func() error {
			turn, err := c.boots.take(ctx, g.Role)
			if err != nil {
				return err
			}
			defer turn.done()
			if c.Stopped() {
				leave(&left, s)
				return nil
			}
			err = c.apply(ctx, g, s, formed, locked, turn.done)
			if errors.Is(err, errGivenUp) {
				leave(&unready, s)
				return nil
			}
			return err
		})
	}
	if err := booting.Wait(); err != nil {
		return err
	}
	return interrupted(left, unready)
}

// interrupted returns an error that names the steps that did not start, and the nodes that continue to boot. It returns
// nil if there are none.
func interrupted(left, unready []step) error {
	names := func(what string, steps []step) string {
		names := lists.Map(steps, func(s step) string { return s.node.Name })
		if slices.Sort(names); len(names) == 0 {
			return ""
		}
		return "; " + what + ": " + strings.Join(names, ", ")
	}
	if text := names("not started", left) + names("not ready yet", unready); text != "" {
		return errors.New("interrupted" + text)
	}
	return nil
}

// errGivenUp means that a wait for a node was cancelled.
var errGivenUp = errors.New("interrupted before it was ready")

// stopPatience is how long to wait for first nodes after Stop. It is longer than they need if all others exist.
const stopPatience = 15 * time.Second

// impatient returns a context that ends some time after Stop, with the cause errGivenUp.
func (c *Cloud) impatient(ctx context.Context, patience time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := c.Stop // the goroutine may outlive the call
	go func() {
		select {
		case <-ctx.Done():
			return
		case <-stop:
		}
		select {
		case <-ctx.Done():
		case <-time.After(patience):
			cancel(errGivenUp)
		}
	}()
	return ctx, func() { cancel(nil) }
}

// apply runs one step. It calls settled like waitReady.
func (c *Cloud) apply(ctx context.Context, g Group, s step, formed bool, log func(string), settled func()) error {
	started := time.Now()
	name := s.node.Name
	switch s.kind {
	case remove:
		if err := c.retire(ctx, s.node, s.id); err != nil {
			return err
		}
		log(fmt.Sprintf("%s: removed", name))
		return nil
	case replace:
		log(fmt.Sprintf("%s: replacing", name))
	}
	id, err := c.begin(ctx, g, s, formed)
	if err != nil {
		return err
	}
	waiting := ctx
	if !formed {
		var cancel context.CancelFunc
		waiting, cancel = c.impatient(ctx, stopPatience)
		defer cancel()
	}
	if err := c.waitReady(waiting, name, id, g.readyUnits(), settled); err != nil {
		if context.Cause(waiting) == errGivenUp {
			return errGivenUp
		}
		return err
	}
	log(fmt.Sprintf("%s: ready in %s", name, docker.Seconds(started)))
	return nil
}

// begin does everything that is left to make a node boot, and returns its container.
func (c *Cloud) begin(ctx context.Context, g Group, s step, formed bool) (id string, err error) {
	name, id := s.node.Name, s.id
	switch s.kind {
	case replace:
		if err := c.retire(ctx, s.node, id); err != nil {
			return "", err
		}
		fallthrough
	case create:
		etcd := ""
		if g.Role == api.RoleMain {
			etcd = ignition.EtcdNew
			if formed {
				etcd = ignition.EtcdJoin
			}
		}
		if id, err = c.createNode(ctx, g, s.node, etcd, nil); err != nil {
			return "", err
		}
		return id, c.startNode(ctx, name, id)
	case start:
		if !s.moving {
			err = c.startNode(ctx, name, id)
			if err == nil || docker.Silent(err) || ctx.Err() != nil || errdefs.IsConflict(err) { // a conflict: somebody removes it
				return id, err
			}
		}
		moved, moveErr := c.rehouse(ctx, g, s.node, id)
		if moveErr != nil {
			return "", errors.Join(err, moveErr)
		}
		return moved, c.startNode(ctx, name, moved)
	}
	return id, nil
}

func (c *Cloud) retire(ctx context.Context, node api.Identity, id string) error {
	if err := c.stopNode(ctx, node, id); err != nil {
		return err
	}
	return c.removeContainer(ctx, id)
}

// RemoveGroup removes all machines of a role with their data, whatever their state. With an empty role it removes all
// machines of the stack. It does nothing if there are none.
func (c *Cloud) RemoveGroup(ctx context.Context, stack string, role api.Role, log func(string)) error {
	// Remove the supervisor first, because it would create them again. The next complete `up` creates a new supervisor.
	if err := c.dismiss(ctx, stack, roleSupervisor); err != nil {
		return err
	}
	if role == "" {
		if err := c.dismiss(ctx, stack, roleBackups); err != nil {
			return err
		}
	}
	if role != api.RoleMain {
		c.leaving.RLock()
		defer c.leaving.RUnlock()
		return c.removeMachines(ctx, stack, role, log)
	}
	// The main nodes go last, so that an interrupted `destroy` leaves a stack that `up` can complete.
	if backoff.Sleep(ctx, gather) != nil {
		return ctx.Err()
	}
	c.leaving.Lock()
	defer c.leaving.Unlock()
	if err := c.endMains(ctx, stack); err != nil {
		return err
	}
	return c.removeMachines(ctx, stack, role, log)
}

// endMains stops all main nodes, before the first one is removed. If devctl is killed after that, the next `up` sees that
// they have ended, and replaces them. If they still ran, it would wait for an etcd cluster that has lost its quorum.
func (c *Cloud) endMains(ctx context.Context, stack string) error {
	nodes, err := c.Nodes(ctx, stack, api.RoleMain)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		err := c.Call(ctx, "stop node "+n.Name, func(ctx context.Context) error {
			if err := c.SetRestartPolicy(ctx, n.ID, container.RestartPolicyDisabled); err != nil {
				return err
			}
			return c.KillContainer(ctx, n.ID)
		})
		if err != nil && !errdefs.IsNotFound(err) && !errdefs.IsConflict(err) { // removed or stopped by another process
			return err
		}
	}
	return nil
}

func (c *Cloud) removeMachines(ctx context.Context, stack string, role api.Role, log func(string)) error {
	nodes, err := c.Nodes(ctx, stack, role)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if err := c.removeContainer(ctx, n.ID); err != nil {
			return err
		}
		log(fmt.Sprintf("%s: removed", n.Name))
	}
	if role == api.RoleMain {
		if err := c.removeEtcdVolume(ctx, stack); err != nil {
			return err
		}
	}
	return c.removeVolumes(ctx, stack, role)
}

// removeVolumes removes the volumes of deleted machines, for example after `docker rm` without -v.
func (c *Cloud) removeVolumes(ctx context.Context, stack string, role api.Role) error {
	found, err := c.Volumes(ctx, "list the volumes of stack "+stack, ofRole(stack, role))
	if err != nil {
		return err
	}
	return c.Call(ctx, "remove unused volumes of stack "+stack, func(ctx context.Context) error {
		for _, v := range found {
			if err := c.RemoveVolume(ctx, v.Name); err != nil && !errdefs.IsConflict(err) {
				return err
			}
		}
		return nil
	})
}
