package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/controller"
	"devctl/internal/etcd/etcdmember"
	"devctl/internal/pki"
)

// memberPort is where etcd listens behind its gate. The agents use it, because the gate would take them all for one node.
const memberPort = 2378

var log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))

// cluster are the main nodes, and all that runs until close.
type cluster struct {
	ctx   context.Context
	stop  context.CancelFunc
	group *errgroup.Group

	dir    string
	prefix string // of all addresses
	ca     pki.Pair
	mains  []api.Identity
	root   *tls.Config // for etcd and the API
	admin  *api.Client

	members, controllers []int // process IDs
}

func newCluster(ctx context.Context) (c *cluster, err error) {
	c = &cluster{prefix: fmt.Sprint("127.", 100+os.Getpid()%100)}
	for i := range 3 {
		c.mains = append(c.mains, api.Identity{Stack: stack, Name: fmt.Sprint("main-", i+1), Role: api.RoleMain, Zone: fmt.Sprint(i), Address: fmt.Sprint(c.prefix, ".0.", 11+i)})
	}
	if c.ca, err = pki.NewAuthority(stack, time.Now()); err != nil {
		return nil, err
	}
	if c.root, err = c.clientTLS("root", "devctl:admin"); err != nil {
		return nil, err
	}
	if c.dir, err = os.MkdirTemp("", "devctl-fleet-"); err != nil {
		return nil, err
	}
	ctx, c.stop = context.WithCancel(ctx)
	c.group, c.ctx = errgroup.WithContext(ctx)
	c.admin = api.NewClient(c.endpoints("", api.ControllerPort), c.root)
	return c, nil
}

// keep runs something in the background. If it ends early, everything ends.
func (c *cluster) keep(name string, run func() error) {
	c.group.Go(func() error {
		if err := run(); c.ctx.Err() == nil {
			return fmt.Errorf("%s has ended: %v", name, err)
		}
		return nil
	})
}

func (c *cluster) close() error {
	c.stop()
	return errors.Join(c.group.Wait(), os.RemoveAll(c.dir))
}

func (c *cluster) endpoints(scheme string, port int) (out []string) {
	for _, m := range c.mains {
		out = append(out, fmt.Sprint(scheme, m.Address, ":", port))
	}
	return out
}

func (c *cluster) clientTLS(name, organization string) (*tls.Config, error) {
	pair, err := c.ca.Issue(pki.Profile{CommonName: name, Organization: organization, Client: true}, time.Now())
	if err != nil {
		return nil, err
	}
	return pki.ClientTLS(c.ca.Cert, pair)
}

// start starts etcd, its gate and a controller for each main node.
func (c *cluster) start() error {
	source := netip.MustParseAddr("127.0.0.1") // of all connections
	addresses, peerURLs := []string{source.String()}, c.endpoints("https://", api.EtcdPeerPort)
	var peers []api.Peer
	var initial []string
	for i, m := range c.mains {
		addresses, peers, initial = append(addresses, m.Address), append(peers, api.Peer{Name: m.Name, Address: m.Address}), append(initial, m.Name+"="+peerURLs[i])
	}
	pair, err := c.ca.Issue(pki.Profile{CommonName: "root", Addresses: addresses, Server: true, Client: true}, time.Now())
	if err != nil {
		return err
	}
	if err := errors.Join(c.ca.Store(c.dir, "ca"), pair.Store(c.dir, "controller")); err != nil {
		return err
	}
	for i, m := range c.mains {
		gate, member := c.endpoints("", api.EtcdClientPort)[i], c.endpoints("", memberPort)[i]
		args := []string{
			"--name=" + m.Name, "--data-dir=" + filepath.Join(c.dir, m.Name), "--log-level=fatal", "--initial-cluster=" + strings.Join(initial, ","),
			"--listen-peer-urls=" + peerURLs[i], "--initial-advertise-peer-urls=" + peerURLs[i],
			"--listen-client-urls=https://" + member, "--advertise-client-urls=https://" + gate,
			"--enable-grpc-gateway=false", fmt.Sprint("--max-txn-ops=", api.EtcdMaxChanges), "--auto-compaction-retention=5m",
		}
		for _, side := range []string{"--", "--peer-"} {
			args = append(args, side+"client-cert-auth", side+"trusted-ca-file="+c.dir+"/ca.crt", side+"cert-file="+c.dir+"/controller.crt", side+"key-file="+c.dir+"/controller.key")
		}
		l, err := net.Listen("tcp", gate)
		if err != nil {
			return err
		}
		c.keep("a gate", func() error {
			return (&etcdmember.Gate{Member: member, Mains: []netip.Addr{source}, Log: slog.New(slog.DiscardHandler)}).Serve(c.ctx, l)
		})
		config, _ := json.Marshal(settings{m, peers, c.dir}) // it is plain data
		if err := errors.Join(c.spawn(&c.members, "bin/etcd", args...), c.spawn(&c.controllers, os.Args[0], "-controller", string(config), "-profiles", *profiles)); err != nil {
			return err
		}
	}
	return nil
}

// spawn starts a program, and adds its ID to pids. It gets no environment, which could tune Go's runtime.
func (c *cluster) spawn(pids *[]int, program string, args ...string) error {
	cmd := exec.CommandContext(c.ctx, program, args...)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = []string{}, os.Stderr, 10*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		return err
	}
	*pids = append(*pids, cmd.Process.Pid)
	c.keep(program, cmd.Wait)
	return nil
}

// settings are those of a controller's process.
type settings struct {
	Self  api.Identity
	Mains []api.Peer
	Dir   string
}

// control runs a controller. devctld would read its certificates from the folders of a node.
func control(ctx context.Context) error {
	var s settings
	if err := json.Unmarshal([]byte(*config), &s); err != nil {
		return err
	}
	if *profiles != "" {
		file, err := os.Create(filepath.Join(*profiles, s.Self.Name+".pprof"))
		if err != nil {
			return err
		}
		defer file.Close()
		if err := pprof.StartCPUProfile(file); err != nil {
			return err
		}
		context.AfterFunc(ctx, pprof.StopCPUProfile) // without etcd, the controller may be slow to stop
		defer pprof.StopCPUProfile()
	}
	return controller.Run(ctx, controller.Config{Identity: s.Self, Mains: s.Mains, CADir: s.Dir, CertDir: s.Dir, Log: log.With("controller", s.Self.Name)})
}
