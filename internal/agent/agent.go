// Package agent runs on every node. It joins the cluster, sends heartbeats, lets systemd run the units that are
// assigned to the node, and reports their state. While etcd does not respond, the last assigned units keep running.
package agent

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/agent/oldlogs"
	"devctl/internal/agent/oomwatch"
	"devctl/internal/agent/readiness"
	"devctl/internal/base/liveness"
	"devctl/internal/base/wake"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/etcdmember"
	"devctl/internal/image/integrity"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
	"devctl/units"
)

// stateFile is where the agent stores its own state.
const stateFile = units.DeployedFile

// ErrJoined ends Run when etcd no longer knew the node and the node has joined again. The next start continues from
// there.
var ErrJoined = errors.New("the node has joined again")

// errDenied means that etcd no longer knows the node. The node was away for too long and its user was deleted, or the
// cluster was reset to a time before the node joined.
var errDenied = errors.New("etcd no longer knows this node")

// Config is what a node knows about itself before it contacts other nodes.
type Config struct {
	Identity api.Identity
	Platform api.Platform // empty for local
	ID       string       // of the machine: container ID or instance ID
	Ignition string       // hash of the Ignition config that created the machine
	Version  string       // of devctld
	Mains    []api.Peer
	Lifetime time.Duration // of the certificates that a main node issues for itself; zero means the usual one
	Log      *slog.Logger
	// Ready is called once, after the first heartbeat that etcd accepted.
	Ready func()
	// Alive, unless nil, is called every few seconds while the agent does not hang. It needs no etcd.
	Alive func()
	// Idle, unless nil, is called from time to time when the agent has checked everything and has nothing to do.
	Idle func()
	// Busy, unless nil, is called when it has work again.
	Busy func()
}

// Run runs the agent until ctx ends or the node had to join again. The error says which.
func Run(outer context.Context, c Config) error {
	text, err := os.ReadFile(filepath.Join(api.PKIDir, "ca.crt"))
	if err != nil {
		return fmt.Errorf("read the stack's authority: %w", err)
	}
	ca := string(text)
	owned, err := loadOwned(stateFile)
	if err != nil {
		return err
	}
	board := newBoard(owned)
	certificates := renewalOf(c, ca, board.setCertificates)
	if _, _, err := certificates.first(); err != nil { // this node is new
		if _, err := certificates.once(outer); err != nil {
			return err
		}
	}
	tls, err := pki.StoredClientTLS(ca, api.NodePKIDir, "node")
	if err != nil {
		return err
	}
	cli, err := discovery.Dial(discovery.Endpoints(c.Mains), tls)
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()
	sd := &systemd{}
	defer sd.close()

	secrets := func(ctx context.Context, name string) (string, error) {
		if name == api.SecretAuthorities {
			return ca, nil
		}
		value, _, found, err := discovery.GetRaw(ctx, cli, discovery.SecretKey(name))
		if err == nil && !found {
			err = fmt.Errorf("there is no secret %q", name)
		}
		return string(value), err
	}
	hooks := kinds.Agents()
	newSecrets := wake.New()
	node := kind.Node{
		Identity: c.Identity, Log: c.Log, Secret: secrets, Assigned: board.assigned, Pace: board.pace, Reload: sd.refresh,
		Platform: c.Platform, Launch: sd.launch,
		Records: func(ctx context.Context, changed func([]api.NodeRecord)) error {
			return discovery.FollowNodes(ctx, cli, c.Log, changed)
		},
		FollowSecrets: func(ctx context.Context, prefix string) error {
			return followSecrets(ctx, cli, prefix, c.Log, newSecrets.Send)
		},
		Placement: func(ctx context.Context, changed func(*api.Placement)) error {
			return followPlacement(ctx, cli, c.Log, changed)
		},
	}
	g, ctx := errgroup.WithContext(outer)
	g.Go(func() error { return certificates.run(ctx) })
	desired := make(chan assigned)
	g.Go(func() error {
		return discovery.FollowAssignments(ctx, cli, c.Identity.Name, c.Log, func(all map[string]api.Assignment, revision int64) {
			board.setDesired(all)
			select {
			case desired <- assigned{all, revision}:
			case <-ctx.Done():
			}
		})
	})
	g.Go(func() error {
		probes := func() map[string]liveness.Probe {
			return probesOf(c.Identity, tls, hooks, board.desiredOrApplied())
		}
		return liveness.Watcher{Probes: probes, ExpectsAnswer: sd.expectsAnswer, Restart: sd.restart, Log: c.Log}.Run(ctx)
	})
	g.Go(func() error {
		r := &reconciler{
			systemd: sd, secrets: secrets, device: func() (string, error) { return deviceOf(c.Identity.Address) }, journal: journal, log: c.Log, unitDir: units.Dir, stateFile: stateFile,
			owned: owned, base: baseUnits(c.Identity.Role, c.Platform), report: board.setUnits, pace: board.pace, idle: c.Idle, busy: c.Busy,
			kinds: hooks, node: node, newSecrets: newSecrets,
			readiness:  readiness.New(readiness.Machine{Crashes: readiness.OfNode, Address: c.Identity.Address}),
			forwarding: readiness.Forwarding{Ports: readiness.Machine{Address: c.Identity.Address}},
			checks:     &checks{address: c.Identity.Address, restart: sd.restart, expectsAnswer: sd.expectsAnswer, log: c.Log},
		}
		return r.run(ctx, desired)
	})
	if c.Platform.Facts().ImageArchives {
		images := &imageKeeper{
			unitDir: units.Dir, store: integrity.OfNode, restart: sd.restart, log: c.Log, checked: map[string]time.Time{},
		}
		g.Go(func() error { return images.run(ctx, board.statuses) })
	}
	g.Go(func() error { return oldlogs.OfNode.Keep(ctx, c.Log) })
	g.Go(func() error { return oomwatch.OnNode(board.desiredOrApplied, board.reporter(), c.Log).Run(ctx) })
	disks := diskWatch{places: diskPlaces(), tidy: sd.tidy, report: board.reporter(), log: c.Log}
	g.Go(func() error { return disks.run(ctx) })
	g.Go(func() error { return beat(ctx, cli, c, board) })
	g.Go(func() error { return serve(ctx, c, ca, routesOf(c, node, sd, board.desiredOrApplied)) })
	for _, k := range hooks {
		if slices.ContainsFunc(k.Roles, c.Identity.Has) {
			n := node
			n.Report = board.reporter()
			g.Go(func() error { return k.Run(ctx, n) })
		}
	}
	if c.Platform.Facts().CoreOS {
		g.Go(func() error { return followSSHKeys(ctx, cli, c.Log, board.reporter()) })
	}
	if c.Identity.Role == api.RoleMain {
		g.Go(func() error { return promote(ctx, c, ca) })
	}
	err = g.Wait() // every part returns the cause when the context ends
	if errors.Is(err, errDenied) {
		c.Log.Warn("joining again", "reason", err)
		if err := join(outer, c, ca); err != nil {
			return err
		}
		return ErrJoined
	}
	return err
}

// baseUnits returns the names of the units that came with the machine.
func baseUnits(role api.Role, platform api.Platform) []string {
	var names []string
	for _, u := range units.Node(role, units.NodeArgs{Platform: platform}) {
		names = append(names, u.Name)
	}
	return names
}

// promote keeps a main node's etcd member a voter. It acts as etcd's root user, with the controller's certificate.
func promote(ctx context.Context, c Config, ca string) error {
	tls, err := pki.StoredClientTLS(ca, api.NodePKIDir, "controller")
	if err != nil {
		return err
	}
	return etcdmember.Promote(ctx, etcdmember.Config{
		Name: c.Identity.Name, Members: etcdmember.Members(c.Mains), TLS: tls, Log: c.Log,
	})
}
