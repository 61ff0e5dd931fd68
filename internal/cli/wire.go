package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/clouds/provider"
	"devctl/internal/engine"
	"devctl/internal/image/bundle"
	"devctl/internal/image/registry"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/host"
	"devctl/internal/ops/remote"
	"devctl/internal/ops/updates"
	"devctl/internal/pki"
	"devctl/stacks"
)

// realDeps returns the dependencies of the real devctl.
func realDeps(s Streams) *deps {
	d := &deps{
		streams: s, program: programName(os.Args), getenv: os.Getenv, environ: os.Environ, now: time.Now, after: time.After,
		slots: clouds.OpenSlots, exec: localcloud.Exec, ssh: remote.Exec, preflight: localcloud.Preflight, credentials: clouds.CheckCredentials,
		leftovers: localcloud.Leftovers, sweep: localcloud.RemoveStack, purge: localcloud.PurgeCache, supervised: localcloud.Supervised,
		withData: localcloud.WorkersWithData,
	}
	d.dial = d.dialControllers
	d.images = sync.OnceValues(func() (*images.Set, error) {
		_, spec, err := d.files()
		if err != nil {
			return nil, err
		}
		if err := host.CheckPlatform(spec.Provider); err != nil {
			return nil, err
		}
		bin := host.BinDir(d.getenv)
		dir := host.NodeDir(bin, spec.Provider)
		set, err := images.Load(os.DirFS(dir), spec.Packages)
		if err != nil {
			return nil, fmt.Errorf("read the programs for nodes in %s: %w; %s", dir, err, engine.Reinstall(bin))
		}
		return set, nil
	})
	d.artifacts = func(ctx context.Context, set *images.Set, log func(string)) error {
		docker, err := localcloud.Connect()
		if err != nil {
			return err
		}
		defer docker.Close()
		return docker.EnsureArtifacts(ctx, set, log)
	}
	d.open = func(ctx context.Context, stack string, spec *stacks.Spec, allowed []string) (environment, error) {
		return d.openStack(ctx, stack, spec, allowed, "", nil)
	}
	d.revive = func(ctx context.Context, spec *stacks.Spec, data ops.EtcdData) (environment, error) {
		return d.openStack(ctx, spec.Stack, spec, nil, "**NodeGroup::"+string(api.RoleMain), data)
	}
	d.rotate = func(ctx context.Context, spec *stacks.Spec, resourceType string) (environment, error) {
		return d.openStack(ctx, spec.Stack, spec, nil, "**"+resourceType+"::*", nil)
	}
	d.hold = func(stack, command string) (func(), error) {
		o, err := d.engineOptions(engine.Options{Stack: stack})
		if err != nil {
			return nil, err
		}
		return engine.Hold(o, "devctl "+command)
	}
	d.account = func(ctx context.Context, spec *stacks.Spec, token string) (driver.Account, error) {
		return clouds.Driver(spec.Provider).Account(ctx, spec, token, d.accessKey)
	}
	d.sweeper = func(cloud, token string) driver.Sweeper { return clouds.Driver(cloud).Sweeper(token) }
	d.snapshots, d.backups = localSnapshots{}, localBackups{}
	d.read = func(ctx context.Context, stack string) (map[string]engine.Output, error) {
		s, err := d.engine(ctx, engine.Options{Stack: stack})
		if err != nil {
			return nil, err
		}
		return s.Outputs(ctx)
	}
	d.exists = func(stack string) bool {
		s, err := d.engine(context.Background(), engine.Options{Stack: stack})
		return err == nil && s.Exists()
	}
	registries := &registry.Client{}
	d.imageStore = func(provider string) (ops.ImageStore, error) {
		docker, err := localcloud.Connect()
		if err != nil {
			return nil, err
		}
		docker.Architecture = ops.Architecture(provider)
		return struct {
			*localcloud.Cloud
			*registry.Client
		}{docker, registries}, nil
	}
	d.buckets = func(ctx context.Context, cloud api.Platform, region string) (bundle.Client, error) {
		return clouds.Buckets(d.inSession(ctx), cloud, region, d.accessKey)
	}
	d.newest = updates.Public()
	d.list, d.state = d.listStacks, d.openState
	d.checks = func() []host.Check { return d.doctor().Checks() }
	return d
}

// programName returns how devctl was called, so that you can paste commands from messages.
func programName(args []string) string {
	if len(args) > 0 && strings.ContainsRune(args[0], filepath.Separator) {
		return quoted(args[0])
	}
	return "devctl"
}

// record returns the file with the last deployment of a stack from this machine.
func (d *deps) record(stack string) (string, error) {
	project, err := stacks.FindProject(d.global.dir)
	if err != nil {
		return "", err
	}
	home, err := host.DataDir(d.getenv)
	return filepath.Join(home, "deployments", project.Name, stack+".json"), err
}

// bundles returns the folder for images on their way to a bucket.
func (d *deps) bundles() (string, error) {
	home, err := host.DataDir(d.getenv)
	return filepath.Join(home, "bundles"), err
}

// engineOptions sets the options that are the same for all stacks.
func (d *deps) engineOptions(o engine.Options) (engine.Options, error) {
	project, err := stacks.FindProject(d.global.dir)
	if err != nil {
		return o, err
	}
	home, err := host.DataDir(d.getenv)
	if err != nil {
		return o, err
	}
	if found := host.CheckHome(home); found.Verdict == host.VerdictFail {
		return o, ops.WithNext(fmt.Errorf("use the data folder: %s", found.Detail), found.Fix)
	}
	o.Project, o.Description, o.Home, o.BinDir = project.Name, project.Description, home, host.BinDir(d.getenv)
	return backendOf(project, o)
}

func (d *deps) engine(ctx context.Context, o engine.Options) (*engine.Stack, error) {
	o, err := d.engineOptions(o)
	if err != nil {
		return nil, err
	}
	if o.Env, err = d.signIn(ctx, o); err != nil {
		return nil, err
	}
	return engine.Open(ctx, o)
}

// openedStack is a stack with the provider for its resources.
type openedStack struct {
	*engine.Stack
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

// closeGrace is how long a stopped provider has to clean up.
const closeGrace = 10 * time.Second

// openStack implements deps.open, deps.revive and deps.rotate. The last two only change the resources that match only, see
// engine.Options. data is for deps.revive.
func (d *deps) openStack(ctx context.Context, stack string, spec *stacks.Spec, allowed []string, only string, data ops.EtcdData) (_ environment, err error) {
	cloud, err := localcloud.Connect()
	if err != nil {
		return nil, err
	}
	// After the first Ctrl-C (ctx) the provider finishes its current work and starts nothing new. The second one stops
	// it.
	cloud.Stop = ctx.Done()
	serving, stopServing := context.WithCancel(d.hard)
	var served <-chan struct{}
	stop := func() {
		stopServing()
		if served != nil {
			select {
			case <-served:
			case <-d.after(closeGrace):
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
		Stack: stack, Refresh: spec != nil, Kill: d.hard.Done(), Download: true,
		PassphraseCreated: d.tellPassphrase, Only: only,
	}
	cloud.EtcdData = data
	dir, err := d.bundles()
	if err != nil {
		return nil, err
	}
	bundles := &bundle.Store{Dir: dir, Buckets: d.buckets}
	work := provider.Options{Cloud: cloud, Bundles: bundles}
	made := make(chan *stacks.Outputs, 1)
	if spec != nil {
		if err = compose.Publish(spec, d.environ()); err != nil {
			return nil, err
		}
		if work.Images, err = d.images(); err != nil {
			return nil, err
		}
		if spec.Provider == stacks.ProviderLocal {
			bin := host.BinDir(d.getenv)
			if cloud.Supervisor, err = os.ReadFile(filepath.Join(bin, localcloud.SupervisorBinary)); err != nil {
				return nil, ops.WithNext(fmt.Errorf("read the supervisor of local machines: %w", err), engine.Reinstall(bin))
			}
		}
		bundles.Images = work.Images.Refs()
		bundles.Save = func(ctx context.Context, image string, w io.Writer, log func(string)) error {
			shipped := os.DirFS(filepath.Join(host.NodeDir(host.BinDir(d.getenv), spec.Provider), "images"))
			if found, err := bundle.CopyShipped(shipped, image, w); err != nil || found {
				return err
			}
			return cloud.SaveService(ctx, work.Images, image, w, log)
		}
		if err = ops.CompleteSpec(ctx, func() (*engine.Stack, error) { return d.engine(ctx, engine.Options{Stack: stack}) }, spec, allowed); err != nil {
			return nil, err
		}
		o.Program = stacks.Program(spec, d.cloudOf(spec, work.Images, allowed), work.Images.Etcd(), func(out *stacks.Outputs) {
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
	opened, err := d.engine(ctx, o)
	if err != nil {
		return nil, err
	}
	if spec != nil && opened.Exists() {
		// Read the outputs only before a machine is replaced. Most runs replace none, and each read starts a process.
		before := sync.OnceValues(func() (*stacks.Outputs, error) { return readOutputs(serving, d, stack) })
		cloud.Spare = gate(d, before, func(s ops.Stack, ctx context.Context, node api.Identity) (api.Status, error) {
			return s.Vacate(ctx, spec, node)
		})
		cloud.Healthy = gate(d, before, ops.Stack.WaitHealthy)
	}
	supervise := func(ctx context.Context) error {
		supervised := cloud.Supervise(ctx, stack)
		return cmp.Or(cloud.StoreBackups(ctx, stack, spec.BackupSchedule()), supervised)
	}
	return &openedStack{Stack: opened, made: made, supervise: supervise, close: stop}, nil
}

// caller says who runs which command. Events contain it.
func (d *deps) caller() string {
	name, host := "somebody", "an unknown machine"
	if who, err := user.Current(); err == nil {
		name = who.Username
	}
	if known, err := os.Hostname(); err == nil {
		host = known
	}
	return fmt.Sprintf("%s on %s, %s", name, host, d.running)
}

// dialControllers connects with the certificate in the outputs. It is the stack's admin, unless it is from --access.
func (d *deps) dialControllers(o *stacks.Outputs) (cluster, error) {
	config, err := pki.ClientTLS(o.CACert, pki.Pair{Cert: o.AdminCert, Key: o.AdminKey})
	if err != nil {
		return nil, fmt.Errorf("read the stack's admin certificate: %w", err)
	}
	c := api.NewClient(o.Controllers, config)
	c.Caller = d.caller()
	return c, nil
}
