package servers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"devctl/internal/base/lists"
)

// update is one run of Converge.
type update struct {
	*Cloud
	Group
	log   func(string)
	found map[string]report

	packedDaemon func() []byte

	mu    sync.Mutex
	state State
}

// Converge brings all servers that answer to their desired state. It returns how far it got, even with an error.
func (c *Cloud) Converge(ctx context.Context, g Group, last State, log func(string)) (State, error) {
	defer c.reports.Clear()
	u := &update{Cloud: c, Group: g, log: log, found: c.inspectAll(ctx, g.Servers)}
	u.packedDaemon = sync.OnceValue(func() []byte { return compress(c.Daemon.Data) })
	u.state = State{Installed: slices.Clone(last.Installed), Applied: map[string]string{}, Formed: last.Formed}
	maps.Copy(u.state.Applied, last.Applied)
	u.state.Lost = slices.Clone(last.Lost)
	for _, r := range u.found { // a killed update has not saved its state
		u.state.Formed = u.state.Formed || r.applied.Node != ""
	}
	err := u.run(ctx)
	return u.state, err
}

func (u *update) run(ctx context.Context) error {
	present := lists.Filter(u.Servers, func(s Server) bool { return !u.found[s.Name].away() })
	away := leaving(present, u.Servers)
	if len(present) <= len(u.Servers)/2 {
		return fmt.Errorf("no server was changed, because SSH does not reach %s: %w", names(away), u.found[away[0].Name].err)
	}
	if err := u.checkImages(ctx, present); err != nil {
		return fmt.Errorf("no server was changed: %w", err)
	}

	added := lists.Filter(present, func(s Server) bool { return u.found[s.Name].applied.Node == "" })
	if len(added) > 0 && u.PackImages != nil {
		stop := u.packAhead(ctx)
		defer stop()
	}

	// A new server may fail here, so no old one goes before.
	if err := together(ctx, added, u.installPackages); err != nil {
		return err
	}
	if err := together(ctx, added, u.tryMachine); err != nil {
		return err
	}
	if err := u.oneByOne(ctx, leaving(u.Servers, u.state.Installed), u.remove); err != nil {
		return err
	}

	u.Group.lost = u.state.Lost
	if err := together(ctx, present, u.checkPorts); err != nil {
		return err
	}
	if err := together(ctx, present, u.prepare); err != nil {
		return err
	}
	if err := u.tryLinks(ctx, added, present); err != nil {
		return err
	}
	if err := together(ctx, present, u.sendImages); err != nil {
		return err
	}

	if !u.state.Formed || u.Restoring { // the first members of etcd wait for each other
		err := together(ctx, added, u.start)
		u.state.Formed = u.state.Formed || err == nil
		return err
	}

	return u.startEach(ctx, present)
}

// startEach starts or restarts the servers of a running stack, one at a time.
func (u *update) startEach(ctx context.Context, present []Server) error {
	var halfway, added, outdated []Server
	for _, s := range present {
		switch u.found[s.Name].applied.Node {
		case "":
			added = append(added, s)
		case u.Wanted().Node:
			u.finished(s)
		case unfinished:
			halfway = append(halfway, s)
		default:
			outdated = append(outdated, s)
		}
	}

	// A server that an earlier update has left halfway comes first, because the others must wait for it. It often
	// works, so it restarts with the same care.
	if err := u.oneByOne(ctx, halfway, u.upgrade); err != nil {
		return err
	}
	if err := u.oneByOne(ctx, added, u.add); err != nil {
		return err
	}
	return u.oneByOne(ctx, outdated, u.upgrade)
}

// add starts a new server. It may vote already if an earlier update has failed there. Next to only one other member,
// no moment is safer than another.
func (u *update) add(ctx context.Context, s Server) error {
	members := lists.Count(u.Servers, func(other Server) bool {
		r := u.found[other.Name]
		return r.away() || r.applied.Node != ""
	})
	if members > 1 && u.found[s.Name].runs(u.StackID, s) {
		if err := u.await(ctx, u.AwaitTurn, s); err != nil {
			return err
		}
	}
	return u.start(ctx, s)
}

// prepare claims a server, and gives it its network. This interrupts nothing.
func (u *update) prepare(ctx context.Context, s Server) error {
	has, wanted := u.found[s.Name].applied, u.Wanted()
	if err := claim(ctx, u.StackID, s); err != nil {
		return err
	}
	u.mu.Lock()
	u.state.Installed = append(slices.DeleteFunc(u.state.Installed, s.is), s)
	u.mu.Unlock()
	if has.Node == "" {
		if err := u.uploadDaemon(ctx, s); err != nil {
			return err
		}
	}
	if has.Network == wanted.Network {
		return nil
	}
	u.log(s.Name + ": setting up the network and the firewall")
	return track(ctx, s, partNetwork, wanted.Network, func() error { return connect(ctx, u.Group, s) })
}

// upgrade restarts the changed parts of a node, as soon as the others can do without it.
func (u *update) upgrade(ctx context.Context, s Server) error {
	if len(u.Servers) > 1 {
		if err := u.await(ctx, u.AwaitTurn, s); err != nil {
			return err
		}
	}
	if err := note(ctx, s, partNode, unfinished); err != nil {
		return err
	}
	return u.start(ctx, s)
}

// start installs the node's config, and waits until the node works.
func (u *update) start(ctx context.Context, s Server) error {
	u.log(s.Name + ": starting devctl")
	if isNew := u.found[s.Name].applied.Node == ""; !isNew { // prepare has given it to new servers
		if err := u.uploadDaemon(ctx, s); err != nil {
			return err
		}
	}
	if err := installNode(ctx, u.Group, s, u.state.Formed); err != nil {
		return err
	}
	if !u.state.Formed {
		loadAhead(ctx, s, u.Group.Images)
	}
	if err := u.awaitNode(ctx, s); err != nil {
		return err
	}
	if err := note(ctx, s, partNode, u.Wanted().Node); err != nil {
		return err
	}
	u.finished(s)
	u.log(s.Name + ": ready")
	return nil
}

// awaitNode waits until a node could take over from another one.
func (u *update) awaitNode(ctx context.Context, s Server) error {
	if u.Restoring {
		return nil
	}
	ctx, cancel := u.untilStop(ctx)
	defer cancel()

	if err := awaitUnits(ctx, s); err != nil {
		return err
	}
	if err := u.await(ctx, u.Joined, s); err != nil {
		return err
	}
	if err := awaitSnippets(ctx, s); err != nil {
		return err
	}

	if isAdded := u.state.Formed && u.found[s.Name].applied.Node == ""; !isAdded {
		return nil
	}
	loadAhead(ctx, s, u.Group.Images) // not earlier, because the next server waits for this one's etcd
	return u.awaitImages(ctx, s)
}

func (u *update) finished(s Server) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.state.Applied[s.Name] = u.Wanted().String()
}

// remove takes a server out of the stack. If it does not answer, the stack only forgets it.
func (u *update) remove(ctx context.Context, s Server) error {
	if err := u.await(ctx, u.Vacate, s); err != nil {
		return err
	}
	if err := u.release(ctx, u.StackID, s, u.log); err != nil {
		return err
	}
	if !u.inspect(ctx, s.SSH).runs(u.StackID, s) { // so release has not reached it
		u.state.Lost = withLost(u.state.Lost, s)
	}
	u.state.Installed = slices.DeleteFunc(u.state.Installed, s.is)
	delete(u.state.Applied, s.Name)
	return nil
}

// await waits, if there is a running stack to ask.
func (u *update) await(ctx context.Context, wait Wait, s Server) error {
	if wait == nil || !u.state.Formed || u.Restoring {
		return nil
	}
	ctx, cancel := u.untilStop(ctx)
	defer cancel()
	return wait(ctx, s.Identity)
}

var errInterrupted = errors.New("interrupted")

func (c *Cloud) untilStop(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-c.Stop:
			cancel(errInterrupted)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}

func (c *Cloud) oneByOne(ctx context.Context, servers []Server, do step) error {
	for i, s := range servers {
		select {
		case <-c.Stop:
			return fmt.Errorf("%w; not started: %s", errInterrupted, names(servers[i:]))
		default:
		}
		if err := do.on(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func together(ctx context.Context, servers []Server, do step) error {
	failures := make([]error, len(servers))
	var running sync.WaitGroup
	for i, s := range servers {
		running.Go(func() { failures[i] = do.on(ctx, s) })
	}
	running.Wait()
	return errors.Join(failures...)
}

// Refresh returns State.Applied as the servers report it. Those that do not answer keep their last value.
func (c *Cloud) Refresh(ctx context.Context, stackID string, last State) map[string]string {
	applied, installed := map[string]string{}, lists.Map(last.Installed, c.retarget)
	reports := c.inspectAll(ctx, installed)
	for _, s := range installed {
		switch r := reports[s.Name]; {
		case r.err != nil && last.Applied[s.Name] != "":
			applied[s.Name] = last.Applied[s.Name]
		case r.runs(stackID, s) && r.applied.Node != "":
			applied[s.Name] = r.applied.String()
		}
	}
	return applied
}
