// Package daemon implements devctld, which has one subcommand for each of its units. A subcommand reads the node's
// environment and calls the package that does the work. The package is small, which keeps the daemon's memory small.
package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	sd "github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/agent"
	"devctl/internal/agent/disks"
	"devctl/internal/agent/loopwatch"
	"devctl/internal/agent/oldlogs"
	"devctl/internal/agent/stoporder"
	"devctl/internal/base/failures"
	"devctl/internal/base/version"
	"devctl/internal/controller"
	"devctl/internal/etcd/etcdmember"
	"devctl/internal/etcd/owndisk"
	"devctl/internal/image/tunnel"
	"devctl/units"
)

var usage = `usage: devctld COMMAND

Runs on the nodes of a stack, as systemd units that come with the machine:

  setup         prepare the node, once per boot
  agent         join, beat, and run the assigned units
  image         load a container image from the stack's bucket (clouds)
  tidy          delete the images, snapshots and logs that a nearly full disk can spare
  keep-reserve FOLDER, release-reserve FOLDER
                create the reserve on the disk with a folder, or free its first half
  disk          mount the disk for volumes (data nodes on clouds)
  etcd-disk     mount the disk for etcd (a single main node on clouds)
  etcd-prepare  decide how etcd starts (main nodes)
  etcd-gate     pass clients on to etcd, and limit what each node sends (main nodes)
  controller    serve the API, and lead if elected (main nodes)
  endpoint      keep the stack's address at this node while it should be here (clouds)
  fence UNIT COMMAND...
                start a singleton, and confirm that no other node may run it (workers)
` + usageOfKinds() + `  ended UNIT    decide when systemd starts a unit again that has just ended
  stop-services stop the services in their order, if the node shuts down
  check-snippets
                wait until the units of the Butane snippets stay up
  old-logs JSON print the requested lines that the journal has deleted
  install LAYER apply the Ignition config on the standard input (servers)
  stand-down    stop a node that the stack has replaced, and keep its data (servers)
  uninstall [--yes]
                remove devctl and all data of its stack (servers)
  tunnel        give devctl a port on this machine (beside Docker in a virtual machine)
  version       print the version
`

// Exit codes.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

// Main runs one subcommand until it is done or gets SIGTERM or SIGINT. It returns the exit code.
func Main(args []string, stdout, stderr io.Writer) int {
	command, ofKind := commandOfKinds(args)
	wanted := 1
	switch {
	case ofKind:
		wanted = len(strings.Fields(command.Use))
	case len(args) > 0 && slices.Contains([]string{"ended", "old-logs", "install", "keep-reserve", "release-reserve"}, args[0]):
		wanted = 2
	case slices.Equal(args, []string{"uninstall", "--yes"}):
		wanted = 2
	case len(args) > 2 && args[0] == "fence":
		wanted = len(args)
	}
	if len(args) != wanted {
		_, _ = io.WriteString(stderr, usage)
		return exitUsage
	}

	var run func(context.Context, getter, *slog.Logger) error
	switch args[0] {
	case "setup":
		run = setup
	case "install":
		run = func(ctx context.Context, _ getter, _ *slog.Logger) error { return installLayer(ctx, args[1]) }
	case "stand-down":
		run = standDown
	case "uninstall":
		confirmed := len(args) > 1
		run = func(ctx context.Context, _ getter, _ *slog.Logger) error {
			return uninstallNode(ctx, confirmed, stdout)
		}
	case "agent":
		run = runAgent
	case "image":
		run = loadImage
	case "check-snippets":
		run = checkSnippets
	case "tidy":
		run = tidy
	case "keep-reserve":
		run = func(context.Context, getter, *slog.Logger) error { return disks.ReserveIn(args[1]).Keep() }
	case "release-reserve":
		run = func(context.Context, getter, *slog.Logger) error { return disks.ReserveIn(args[1]).Release() }
	case "disk":
		run = mountDisk
	case "etcd-disk":
		run = mountEtcdDisk
	case "etcd-prepare":
		run = prepareEtcd
	case "etcd-gate":
		run = gateEtcd
	case "controller":
		run = runController
	case "endpoint":
		run = runEndpoint
	case "fence":
		run = func(ctx context.Context, get getter, log *slog.Logger) error {
			return fence(ctx, args[1], args[2:], get, log)
		}
	case "ended":
		run = func(ctx context.Context, get getter, log *slog.Logger) error { return ended(ctx, args[1], get, log) }
	case "stop-services":
		run = func(ctx context.Context, get getter, log *slog.Logger) error {
			return stoporder.StopServices(ctx, newCall(nil, get, log))
		}
	case "old-logs":
		run = func(ctx context.Context, _ getter, _ *slog.Logger) error {
			var req api.LogsRequest
			if err := json.Unmarshal([]byte(args[1]), &req); err != nil {
				return err
			}
			return oldlogs.OfNode.Print(ctx, req, stdout)
		}
	case "tunnel":
		if err := tunnel.Serve(tunnel.Line{Reader: os.Stdin, WriteCloser: os.Stdout}); err != nil {
			_, _ = fmt.Fprintln(stderr, err)
			return exitFailed
		}
		return exitOK
	case "version":
		_, _ = fmt.Fprintln(stdout, version.Version)
		return exitOK
	default:
		if !ofKind {
			_, _ = fmt.Fprintf(stderr, "devctld: unknown command %q\n\n%s", args[0], usage)
			return exitUsage
		}
		run = func(ctx context.Context, get getter, log *slog.Logger) error {
			return command.Run(ctx, newCall(args[1:], get, log))
		}
	}

	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	log := newLogger(stderr)
	get, err := environment()
	if err == nil {
		err = run(ctx, get, log)
	}

	ignoresSignals := args[0] == "install" || args[0] == "uninstall" || args[0] == "stand-down"
	switch {
	case err == nil, ctx.Err() != nil && !ignoresSignals:
		return exitOK
	case errors.Is(err, agent.ErrJoined), errors.Is(err, errMainsMoved):
		log.Info("restarting", "reason", err)
		return exitOK
	}
	log.Error(args[0]+" failed", "error", err, failures.HasCondition)
	return exitFailed
}

// newLogger returns a logger for the journal, which adds the time itself. The node's agent also gets its failures.
func newLogger(w io.Writer) *slog.Logger {
	journal := slog.NewTextHandler(w, &slog.HandlerOptions{
		ReplaceAttr: func(groups []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey && len(groups) == 0 {
				return slog.Attr{}
			}
			return a
		},
	})
	return slog.New(failures.NewHandler(journal, loopwatch.OfNode.Report))
}

// notify tells systemd that the service is ready. Outside systemd it does nothing.
func notify(log *slog.Logger, status string) {
	if _, err := sd.SdNotify(false, sd.SdNotifyReady+"\nSTATUS="+status); err != nil {
		log.Warn("cannot tell systemd that the service is ready", "error", err)
	}
}

// shrink reduces the memory of the process before a long wait.
func shrink(log *slog.Logger) {
	if err := settle(); err != nil {
		log.Warn("cannot free memory", "error", err)
	}
}

func runAgent(ctx context.Context, get getter, log *slog.Logger) error {
	n, err := parseNode(get)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return followRegistry(ctx, get, api.PlatformEnvFile, log) })
	g.Go(func() error {
		return agent.Run(ctx, agent.Config{
			Identity: n.Identity, Platform: n.Platform, ID: n.ID, Ignition: n.Ignition, Version: version.Version, Mains: n.Mains, Lifetime: n.Lifetime, Log: log,
			Ready: func() { notify(log, "registered as "+n.Identity.Name) },
			Alive: func() { _, _ = sd.SdNotify(false, sd.SdNotifyWatchdog) }, // if it fails for long, systemd restarts the agent
			Busy:  unsettle,
			Idle:  func() { shrink(log) },
		})
	})
	return g.Wait()
}

func runController(ctx context.Context, get getter, log *slog.Logger) error {
	n, err := parseNode(get)
	if err != nil {
		return err
	}
	config := controller.Config{
		Identity: n.Identity, Mains: n.Mains, CADir: api.PKIDir, CertDir: api.NodePKIDir, Lifetime: n.Lifetime, Log: log,
		Ready: func() { notify(log, "serving") },
	}
	if n.Platform.Facts().Installed { // devctl connects to the public address
		config.Listen = fmt.Sprint(":", api.ControllerPort)
	}
	if err := equip(&config, get); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return followFile(ctx, get, api.PlatformEnvFile) })
	g.Go(func() error { return controller.Run(ctx, config) })
	return g.Wait()
}

func prepareEtcd(ctx context.Context, get getter, log *slog.Logger) error {
	n, err := parseNode(get)
	if err != nil {
		return err
	}
	if n.Identity.Works {
		if err := owndisk.Mount(ctx, api.EtcdDataDir, owndisk.Size, log); err != nil {
			return fmt.Errorf("give etcd its own file system: %w", err)
		}
	}
	// Act as etcd's root user: where authentication is on, the member's own certificate may not change members.
	tls, err := clientTLS(api.NodePKIDir, "controller")
	if err != nil {
		return err
	}
	peerTLS, err := clientTLS(filepath.Join(api.NodePKIDir, api.EtcdPKIFolder), "etcd")
	if err != nil {
		return err
	}
	return etcdmember.Prepare(ctx, etcdmember.Config{
		Name: n.Identity.Name, Members: etcdmember.Members(n.Mains), Found: n.FoundEtcd,
		DataDir: api.EtcdDataDir, EnvFile: units.EtcdEnvFile, TLS: tls, PeerTLS: peerTLS, Log: log,
	})
}
