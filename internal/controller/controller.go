// Package controller is the daemon of main nodes. Every controller serves the HTTPS API from the data in etcd. One of
// them is elected as the leader. It turns the deployment and the reports of the nodes into assignments, runs the
// keepers of the kinds, and writes events for users.
//
// A controller changes something only after an answer from etcd's quorum. A leader that was replaced cannot write,
// because every write is conditional on its election.
package controller

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/controller/imagerelay"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/pki"
)

// Config is what a controller needs to start.
type Config struct {
	Identity api.Identity
	Mains    []api.Peer // all main nodes, including this one
	// EtcdEndpoints are the URLs of etcd on the main nodes; empty for the usual port on every main node.
	EtcdEndpoints []string
	// Listen is the host:port of the API; empty for the usual port on this node's address.
	Listen string
	// CADir contains ca.crt and ca.key. CertDir contains controller.crt and controller.key.
	CADir   string
	CertDir string
	// Lifetime is that of the certificates that nodes get; zero means the usual one.
	Lifetime time.Duration
	// Snapshots is where the leader stores snapshots of etcd; nil for nowhere.
	Snapshots Snapshots
	// Backups returns where the leader stores backups. If Backups or its result is nil, there are none.
	Backups func(api.BackupSpec) backup.Place
	// Bucket replaces both where machines have no permissions of their own, if the deployment has a folder for backups.
	Bucket KeyedBucket
	// Images is the bucket with the images of services; nil if there is none.
	Images imagerelay.Open
	// Workers is the group of elastic workers; nil if the controllers do not manage their number.
	Workers Workers
	// Machines are all machines of the stack; nil if the controllers cannot replace them.
	Machines Machines
	// Fleet takes the place of Workers where the controllers need a token for machines; nil elsewhere.
	Fleet OpenFleet
	// Spares starts and stops spare nodes; nil if the controllers cannot.
	Spares Spares
	// Ready is called once the API is served; may be nil.
	Ready func()
	Log   *slog.Logger

	scaleInterval time.Duration // zero means the usual one
}

// controller is what the API and the leader share. Except for seen, its fields do not change after the start.
type controller struct {
	self      api.Identity
	mains     []api.Peer
	authority pki.Pair
	lifetime  time.Duration // of the certificates that nodes get
	etcd      *clientv3.Client
	probes    discovery.Probes
	clientTLS *tls.Config // for etcd
	agents    http.RoundTripper
	snapshots Snapshots
	bucket    KeyedBucket
	backups   func(api.BackupSpec) backup.Place
	workers   Workers
	machines  Machines
	fleet     OpenFleet
	spares    Spares
	images    imagerelay.Relay
	keepers   []kind.Keeper
	leading   atomic.Bool
	seen      lastLook
	joining   sync.Mutex // lets workers take turns at JoinedKey; otherwise, all but one would have to try again

	scaleInterval time.Duration

	planned     atomic.Pointer[lastPlan]
	assignments atomic.Pointer[map[string]*storedAssignment] // by key, as last read
	log         *slog.Logger
}

// Run serves the API and takes part in the election until ctx ends, then returns nil. It returns an error only if it
// cannot start, for example because a certificate is missing or the address is in use.
func Run(ctx context.Context, c Config) error {
	listen := c.Listen
	if listen == "" {
		listen = net.JoinHostPort(c.Identity.Address, strconv.Itoa(api.ControllerPort))
	}
	l, err := net.Listen("tcp", listen)
	if err != nil {
		return fmt.Errorf("listen for the controller API: %w", err)
	}
	return run(ctx, c, l, func(port int) (net.Listener, error) {
		return net.Listen("tcp", net.JoinHostPort(c.Identity.Address, strconv.Itoa(port)))
	}, kinds.Keepers)
}

// run serves the API on l. listen opens the ports of the keepers' pages.
func run(ctx context.Context, c Config, l net.Listener, listen func(port int) (net.Listener, error), keepers func(kind.Controller) []kind.Keeper) error {
	defer l.Close()
	authority, err := pki.Load(c.CADir, "ca")
	if err != nil {
		return err
	}
	serverTLS, err := pki.StoredServerTLS(authority.Cert, c.CertDir, "controller")
	if err != nil {
		return err
	}
	clientTLS, err := pki.StoredClientTLS(authority.Cert, c.CertDir, "controller")
	if err != nil {
		return err
	}
	endpoints := c.EtcdEndpoints
	if len(endpoints) == 0 {
		endpoints = discovery.Endpoints(c.Mains)
	}
	etcd, err := discovery.Dial(endpoints, clientTLS)
	if err != nil {
		return err
	}
	defer etcd.Close()
	con := &controller{
		self: c.Identity, mains: c.Mains, authority: authority, lifetime: c.Lifetime, etcd: etcd, clientTLS: clientTLS, snapshots: c.Snapshots,
		backups: c.Backups, bucket: c.Bucket, workers: c.Workers, machines: c.Machines, spares: c.Spares, log: c.Log, scaleInterval: c.scaleInterval,
		agents: &http.Transport{TLSClientConfig: clientTLS, ResponseHeaderTimeout: requestTimeout, IdleConnTimeout: time.Minute},
	}
	defer con.probes.Close()
	if c.Fleet != nil {
		con.fleet, con.workers = c.Fleet, fleetWorkers{con}
	}
	con.keepers = keepers(con.forKeepers())
	con.images = imagerelay.Relay{Controller: con.forKeepers(), Open: c.Images, RoleOf: con.roleOf}
	pages := map[net.Listener]http.Handler{}
	for port, page := range con.pages() {
		l, err := listen(port)
		if err != nil {
			return fmt.Errorf("listen for a web page: %w", err)
		}
		defer l.Close()
		if page.secure {
			l = con.secure(ctx, l, serverTLS)
		}
		pages[l] = page
	}

	g, gctx := errgroup.WithContext(ctx)
	g.Go(func() error { return con.serve(gctx, l, http.HandlerFunc(con.serveHTTP), serverTLS) })
	for l, page := range pages {
		g.Go(func() error { return con.serve(gctx, l, page, nil) })
	}
	g.Go(func() error { return con.campaign(gctx) })
	g.Go(func() error { return con.enroll(gctx) })
	g.Go(func() error { return discovery.Reap(gctx, etcd, c.Log) })
	g.Go(func() error { return con.keepEtcd(gctx) })
	if c.Ready != nil {
		c.Ready() // the listener accepts connections; without a quorum, the API reports that
	}
	if err := g.Wait(); ctx.Err() == nil {
		return err
	}
	return nil
}

// member is what one etcd member reports about itself.
type member struct {
	id      uint64
	name    string
	url     string // where clients reach it
	learner bool
	answers bool
	healthy bool // it answers, votes, and knows a leader
	leader  bool
	full    bool // etcd rejects writes, because a member's database has reached its maximum size
	// These are sizes of its database in bytes: of the file, of the part in use, and the maximum.
	size, used, quota int64
}

// probeTimeout is the time limit for one request to one etcd member.
const probeTimeout = time.Second

// members asks each etcd member separately whether it serves. This needs no quorum, so it works even if etcd does not.
func (c *controller) members(ctx context.Context) ([]member, error) {
	listCtx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	list, err := c.etcd.MemberList(listCtx, clientv3.WithSerializable())
	if err != nil {
		return nil, fmt.Errorf("list etcd members: %w", err)
	}
	out := make([]member, len(list.Members))
	var g errgroup.Group
	for i, m := range list.Members {
		out[i] = member{id: m.ID, name: m.Name, learner: m.IsLearner}
		if out[i].name == "" && len(m.PeerURLs) > 0 { // added, but not started yet
			out[i].name = c.mainAt(m.PeerURLs[0])
		}
		if len(m.ClientURLs) == 0 {
			continue
		}
		out[i].url = m.ClientURLs[0]
		g.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, probeTimeout)
			defer cancel()
			st, err := c.probes.Status(ctx, c.etcd, out[i].url)
			if err == nil {
				out[i].answers = true
				out[i].healthy = !m.IsLearner && st.Leader != 0 && len(st.Errors) == 0
				out[i].leader = st.Leader == m.ID
				out[i].full = slices.ContainsFunc(st.Errors, func(e string) bool { return strings.Contains(e, pb.AlarmType_NOSPACE.String()) })
				out[i].size, out[i].used, out[i].quota = st.DbSize, st.DbSizeInUse, st.DbSizeQuota
			}
			return nil
		})
	}
	return out, g.Wait()
}

// mainAt returns the name of the main node that a URL belongs to, or the URL itself.
func (c *controller) mainAt(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return address
	}
	for _, m := range c.mains {
		if m.Address == u.Hostname() {
			return m.Name
		}
	}
	return address
}
