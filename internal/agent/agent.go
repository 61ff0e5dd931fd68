// Package agent runs on every node. It joins the cluster, sends heartbeats, lets systemd run the units that are
// assigned to the node, and reports their state. While etcd does not respond, the last assigned units keep running.
package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/agent/disks"
	"devctl/internal/agent/loopwatch"
	"devctl/internal/agent/oldlogs"
	"devctl/internal/agent/oomwatch"
	"devctl/internal/agent/readiness"
	"devctl/internal/agent/stopkills"
	"devctl/internal/agent/stoporder"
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

// agent has what the parts of a running agent share.
type agent struct {
	Config
	ca         string // the stack's authorities
	etcd       *clientv3.Client
	systemd    *systemd
	board      *board
	uptimes    *uptimes
	kinds      []kind.Agent
	newSecrets wake.Signal
}

// Run runs the agent until ctx ends or the node had to join again. The error says which.
func Run(ctx context.Context, config Config) error {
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

	certificates := renewalOf(config, ca, board.setCertificates)
	if _, _, err := certificates.first(); err != nil { // this node is new
		if _, err := certificates.once(ctx); err != nil {
			return err
		}
	}
	clientTLS, err := pki.StoredClientTLS(ca, api.NodePKIDir, "node")
	if err != nil {
		return err
	}

	etcd, err := discovery.Dial(discovery.Endpoints(config.Mains), clientTLS)
	if err != nil {
		return err
	}
	defer func() { _ = etcd.Close() }()
	a := &agent{
		Config:     config,
		ca:         ca,
		etcd:       etcd,
		systemd:    &systemd{},
		board:      board,
		kinds:      kinds.Agents(),
		newSecrets: wake.New(),
	}
	a.uptimes = newUptimes(board.desiredOrApplied, a.systemd, config.Log)
	defer a.systemd.close()

	err = a.runParts(ctx, owned, certificates, clientTLS)
	if !errors.Is(err, errDenied) {
		return err
	}

	config.Log.Warn("joining again", "reason", err)
	if err := join(ctx, config, ca); err != nil {
		return err
	}
	return ErrJoined
}

// runParts runs all parts of the agent until one fails. Every part returns the cause when ctx ends.
func (a *agent) runParts(ctx context.Context, owned map[string]applied, certificates renewal, clientTLS *tls.Config) error {
	node := a.forKinds()
	g, ctx := errgroup.WithContext(ctx)

	// Stay a member of the cluster, and respond to the controllers.
	g.Go(func() error { return certificates.run(ctx) })
	loops := &loopwatch.Watch{Socket: loopwatch.OfNode, Log: a.Log}
	g.Go(func() error { return loops.Run(ctx) })
	g.Go(func() error { return beat(ctx, a.etcd, a.Config, a.board, loops) })
	g.Go(func() error {
		routes := routesOf(a.Config, node, a.systemd, a.board.desiredOrApplied, a.uptimes)
		return serve(ctx, a.Config, a.ca, routes)
	})
	if a.Identity.Role == api.RoleMain {
		g.Go(func() error { return promote(ctx, a.Config, a.ca) })
	}

	// Run the assigned units.
	if err := a.systemd.orderShutdown(ctx, node); err != nil {
		a.Log.Warn("a shutdown will stop services and their databases together", "error", err)
	}
	desired := make(chan assigned)
	g.Go(func() error { return a.followAssignments(ctx, desired) })
	g.Go(func() error { return a.newReconciler(node, owned).run(ctx, desired) })
	g.Go(func() error { return a.restartHung(ctx, clientTLS) })
	g.Go(func() error { return a.healthScheduler().Run(ctx) })

	// Look after the machine.
	if a.Platform.Facts().ImageArchives {
		images := &imageKeeper{
			unitDir: units.Dir, store: integrity.OfNode, restart: a.systemd.restart, log: a.Log, checked: map[string]time.Time{},
		}
		g.Go(func() error { return images.run(ctx, a.board.statuses) })
	}
	g.Go(func() error { return oldlogs.OfNode.Keep(ctx, a.Log) })
	g.Go(func() error { return oomwatch.OnNode(a.board.desiredOrApplied, a.board.reporter(), a.Log).Run(ctx) })
	// Each heartbeat reads them, so the one that ends a deployment has its kills.
	a.board.reporter()(kind.Report{Fill: func(r *api.NodeRecord) { r.StopKills = stopkills.OfNode.Recent(time.Now()) }})
	diskWatch := disks.OfNode(a.Platform, a.systemd.startDaemon, a.board.reporter(), a.Log)
	g.Go(func() error { return diskWatch.Run(ctx) })
	if a.Platform.Facts().CoreOS {
		g.Go(func() error { return followSSHKeys(ctx, a.etcd, a.Log, a.board.reporter()) })
	}

	// Let each kind of service do its work on this node.
	for _, k := range a.kinds {
		if slices.ContainsFunc(k.Roles, a.Identity.Has) {
			own := node
			own.Report = a.board.reporter()
			g.Go(func() error { return k.Run(ctx, own) })
		}
	}

	return g.Wait()
}

// forKinds returns what the kinds of services can use of the agent.
func (a *agent) forKinds() kind.Node {
	return kind.Node{
		Identity: a.Identity,
		Platform: a.Platform,
		Log:      a.Log,
		Secret:   a.secret,
		Assigned: a.board.assigned,
		Pace:     a.board.pace,
		Reload:   a.systemd.refresh,
		Launch:   a.systemd.launch,
		Records: func(ctx context.Context, changed func([]api.NodeRecord)) error {
			return discovery.FollowNodes(ctx, a.etcd, a.Log, changed)
		},
		FollowSecrets: func(ctx context.Context, prefix string) error {
			return followSecrets(ctx, a.etcd, prefix, a.Log, a.newSecrets.Send)
		},
		Placement: func(ctx context.Context, changed func(*api.Placement)) error {
			return followPlacement(ctx, a.etcd, a.Log, changed)
		},
	}
}

// secret returns the value of a secret that this node may read.
func (a *agent) secret(ctx context.Context, name string) (string, error) {
	if name == api.SecretAuthorities {
		return a.ca, nil
	}

	value, _, found, err := discovery.GetRaw(ctx, a.etcd, discovery.SecretKey(name))
	if err == nil && !found {
		err = fmt.Errorf("there is no secret %q", name)
	}
	return string(value), err
}

// followAssignments passes the node's assignments to the board and to the reconciler, until ctx ends.
func (a *agent) followAssignments(ctx context.Context, desired chan<- assigned) error {
	order := stoporder.Order{}
	changed := func(all map[string]api.Assignment, revision int64) {
		a.board.setDesired(all)
		if err := saveStopOrder(order, all); err != nil {
			a.Log.Warn("cannot save the order for a shutdown", "error", err)
		}

		select {
		case desired <- assigned{all, revision}:
		case <-ctx.Done():
		}
	}
	return discovery.FollowAssignments(ctx, a.etcd, a.Identity.Name, a.Log, changed)
}

func (a *agent) newReconciler(node kind.Node, owned map[string]applied) *reconciler {
	address := a.Identity.Address
	hidden := unitSecrets{}
	restart := a.uptimes.restarter("was restarted, because its health check failed")
	return &reconciler{
		systemd:    a.systemd,
		secrets:    a.secret,
		device:     func() (string, error) { return deviceOf(address) },
		journal:    journal,
		log:        a.Log,
		unitDir:    units.Dir,
		stateFile:  stateFile,
		pausesDir:  units.PausesDir,
		base:       baseUnits(a.Identity.Role, a.Platform),
		report:     a.board.setUnits,
		pace:       a.board.pace,
		idle:       a.Idle,
		busy:       a.Busy,
		kinds:      a.kinds,
		node:       node,
		checks:     &checks{address: address, restart: restart, expectsAnswer: a.systemd.expectsAnswer, log: a.Log},
		readiness:  readiness.New(maskedNode{readiness.Machine{Crashes: readiness.OfNode, Address: address}, hidden}),
		hidden:     hidden,
		forwarding: readiness.Forwarding{Ports: readiness.Machine{Address: address}},
		newSecrets: a.newSecrets,
		owned:      owned,
	}
}

// restartHung restarts the units that run but no longer respond, until ctx ends.
func (a *agent) restartHung(ctx context.Context, clientTLS *tls.Config) error {
	watcher := liveness.Watcher{
		Probes: func() map[string]liveness.Probe {
			return probesOf(a.Identity, clientTLS, a.kinds, a.board.desiredOrApplied())
		},
		ExpectsAnswer: a.systemd.expectsAnswer,
		Restart:       a.uptimes.restarter("was restarted, because it no longer responded"),
		Log:           a.Log,
	}
	return watcher.Run(ctx)
}

// baseUnits returns the names of the units that came with the machine.
func baseUnits(role api.Role, platform api.Platform) []string {
	var names []string
	for _, u := range units.Node(role, units.NodeArgs{Platform: platform}) {
		names = append(names, u.Name)
	}
	if _, err := os.Stat(units.SnippetUnitsFile); err == nil {
		names = append(names, units.SnippetsName)
	}
	return names
}

// promote keeps a main node's etcd member a voter. It acts as etcd's root user, with the controller's certificate.
func promote(ctx context.Context, config Config, ca string) error {
	clientTLS, err := pki.StoredClientTLS(ca, api.NodePKIDir, "controller")
	if err != nil {
		return err
	}
	return etcdmember.Promote(ctx, etcdmember.Config{
		Name: config.Identity.Name, Members: etcdmember.Members(config.Mains), TLS: clientTLS, Log: config.Log,
	})
}
