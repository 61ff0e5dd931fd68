package cli

import (
	"cmp"
	"context"
	"io"
	"os"
	"path/filepath"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/cli/session"
	"devctl/internal/cli/upcmd"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/clouds/provider"
	"devctl/internal/clouds/servers"
	"devctl/internal/engine"
	"devctl/internal/image/bundle"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/etcdrestore"
	"devctl/internal/ops/host"
	"devctl/internal/ops/machines"
	"devctl/internal/ops/provision"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// opener implements session.Opener with the real engine.
type opener struct{ d *session.Session }

func (o opener) Open(
	ctx context.Context, stack string, spec *stacks.Spec, allowed []string,
) (session.Environment, error) {
	return openStack(ctx, o.d, stack, spec, allowed, "", nil)
}

func (o opener) Renew(ctx context.Context, spec *stacks.Spec, node string) (session.Environment, error) {
	env, err := o.Open(ctx, spec.Stack, spec, []string{node})
	if err == nil && node != "" {
		env = replacing{env.(*openedStack), node}
	}
	return env, err
}

func (o opener) Revive(ctx context.Context, spec *stacks.Spec, data etcdrestore.EtcdData) (session.Environment, error) {
	if data == nil { // on clouds, the names of their machines and files start with the role
		return openStack(ctx, o.d, spec.Stack, spec, nil, lostMains, nil)
	}
	return openStack(ctx, o.d, spec.Stack, spec, nil, "**NodeGroup::"+string(api.RoleMain), data)
}

func (o opener) Rotate(ctx context.Context, spec *stacks.Spec, resourceType string) (session.Environment, error) {
	return openStack(ctx, o.d, spec.Stack, spec, nil, "**"+resourceType+"::*", nil)
}

// openedStack is a stack with the provider for its resources.
type openedStack struct {
	*engine.Stack
	servers   *servers.Cloud
	made      chan *stacks.Outputs
	supervise func(ctx context.Context) error
	close     func()
}

// Made sends the outputs of an update as soon as its program knows them.
func (s *openedStack) Made() <-chan *stacks.Outputs { return s.made }

// Supervise keeps the number of machines in the provider's groups.
func (s *openedStack) Supervise(ctx context.Context) error { return s.supervise(ctx) }

// Close stops the provider.
func (s *openedStack) Close() { s.close() }

// replacing is a stack whose update replaces the machine of a node.
type replacing struct {
	*openedStack
	node string
}

// Up runs that update.
func (r replacing) Up(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	return r.Replace(ctx, r.node, each)
}

// lostMains matches the resources that a restore of etcd over SSH creates first.
const lostMains = "**::main* **::" + api.DiskPrefix + "main*"

// closeGrace is how long a stopped provider has to clean up.
const closeGrace = 10 * time.Second

// openStack prepares a stack for a run. If only is set, the run changes just the resources that match it, see
// engine.Options. data is for Revive.
func openStack(ctx context.Context, d *session.Session, stack string, spec *stacks.Spec, allowed []string, only string, data etcdrestore.EtcdData) (_ session.Environment, err error) {
	cloud, err := localcloud.Connect()
	if err != nil {
		return nil, err
	}
	// After the first Ctrl-C (ctx) the provider finishes its current work and starts nothing new. The second one stops
	// it.
	cloud.Stop = ctx.Done()
	serving, stopServing := context.WithCancel(d.Hard)
	var served <-chan struct{}
	stop := func() {
		stopServing()
		if served != nil {
			select {
			case <-served:
			case <-d.After(closeGrace):
			}
		}
		_ = cloud.Close()
	}
	defer func() {
		if err != nil {
			stop()
		}
	}()
	o := engine.Options{
		Stack: stack, Refresh: spec != nil, Kill: d.Hard.Done(), Download: true,
		PassphraseCreated: d.TellPassphrase, Only: only,
	}
	cloud.EtcdData = data
	dir, err := d.Bundles()
	if err != nil {
		return nil, err
	}
	bundles := &bundle.Store{Dir: dir, Buckets: d.Buckets}
	own := newServers(ctx, d)
	own.Restoring = only == lostMains
	work := provider.Options{Cloud: cloud, Bundles: bundles, Servers: own}
	made := make(chan *stacks.Outputs, 1)
	if spec != nil {
		if err = compose.Publish(spec, d.Environ()); err != nil {
			return nil, err
		}
		if work.Images, err = d.Images(); err != nil {
			return nil, err
		}
		if d.Driver(spec.Provider).Host != nil {
			if cloud.Supervisor, err = readSupervisor(d); err != nil {
				return nil, err
			}
		}
		own.Daemon = work.Images.Daemon
		spec.Build = provision.BuildOf(work.Images)
		if only != "" { // the other machines keep their programs
			last, _ := session.ReadOutputs(ctx, d, stack) // the update reports an unreadable state
			spec.Build = cmp.Or(last, &stacks.Outputs{}).Build
		}
		bundles.Images = work.Images.Refs()
		shipped := os.DirFS(filepath.Join(host.NodeDir(host.BinDir(d.Getenv), spec.Provider), "images"))
		bundles.Save = func(ctx context.Context, image string, w io.Writer, log func(string)) error {
			if found, err := bundle.CopyShipped(shipped, image, w); err != nil || found {
				return err
			}
			return cloud.SaveService(ctx, work.Images, image, w, log)
		}
		sender := newSender(dir, shipped, cloud.Engine, work.Images)
		own.Images, own.PackImages = sendImages(sender), sender.Pack
		if err = stackstate.CompleteSpec(ctx, func() (*engine.Stack, error) { return d.Engine(ctx, engine.Options{Stack: stack}) }, spec, allowed); err != nil {
			return nil, err
		}
		o.Program = stacks.Program(spec, d.CloudOf(spec, work.Images, allowed), work.Images.Etcd(), func(out *stacks.Outputs) {
			select {
			case made <- out:
			default: // a preview of an existing stack sends them too
			}
		})
	}
	port, done, err := provider.Serve(serving, work)
	if err != nil {
		return nil, err
	}
	served = done
	o.Providers = map[string]int{provider.Name: port}
	opened, err := d.Engine(ctx, o)
	if err != nil {
		return nil, err
	}
	if err = survey(ctx, own, spec, opened); err != nil {
		return nil, err
	}
	if err = d.CheckHeld(spec); err != nil {
		return nil, err
	}
	if spec != nil && spec.HasHostsAndZone() {
		if err = opened.ReopenSecrets(ctx); err != nil { // for the cloud's token
			return nil, err
		}
		if err = d.LeftoversOf(stack, spec, opened).ChooseRecords(ctx); err != nil { // the program reads the spec when it runs
			return nil, err
		}
	}
	if spec != nil && opened.Exists() {
		// Read the outputs only before a machine is replaced. Most runs replace none, and each read starts a process.
		before := sync.OnceValues(func() (*stacks.Outputs, error) { return session.ReadOutputs(serving, d, stack) })
		cloud.Spare = upcmd.Gate(d, before, func(ctx context.Context, s ops.Stack, node api.Identity) (api.Status, error) {
			return machines.Vacate(ctx, s, spec, node)
		})
		cloud.Healthy = upcmd.Gate(d, before, machines.WaitHealthy)
		own.Vacate = cloud.Spare
		own.Spare, own.Joined = upcmd.Gate(d, before, machines.WaitReplaceable), upcmd.Gate(d, before, machines.WaitJoined)
	}
	supervise := func(ctx context.Context) error {
		supervised := cloud.Supervise(ctx, stack)
		return cmp.Or(cloud.StoreBackups(ctx, stack, spec.BackupSchedule()), supervised)
	}
	return &openedStack{Stack: opened, servers: own, made: made, supervise: supervise, close: stop}, nil
}
