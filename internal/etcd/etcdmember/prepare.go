// Package etcdmember decides how the etcd of a main node starts. It starts with its own data, as a founder of a new
// cluster, or as a learner of the existing cluster. It never creates a second cluster. A member whose disk is empty
// never votes under the name of a member that had data.
package etcdmember

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/etcd/discovery"
)

// askTimeout is the time limit for one request to other members.
const askTimeout = 2 * time.Second

// knockTimeout is the time limit for opening a connection. When all main nodes start for the first time, none accepts
// connections yet. Without this limit, each of them would wait for the whole askTimeout.
const knockTimeout = 300 * time.Millisecond

// aheadTimeout is how long founders wait for the first of them. A starting etcd accepts connections before it answers
// them. In between it asks the others, one second each. So founders that start together wait for each other (etcd v3.7,
// getClusterFromRemotePeers). Once one of them serves its peers, which needs no quorum, the others start at once.
const aheadTimeout = 3 * time.Second

// Member is the etcd of a main node, as the others reach it.
type Member struct {
	Name   string
	Client string // URL
	Peer   string // URL
}

// Members returns the etcd members of the main nodes.
func Members(mains []api.Peer) []Member {
	clients := discovery.Endpoints(mains)
	out := make([]Member, len(mains))
	for i, m := range mains {
		peer := "https://" + net.JoinHostPort(m.Address, strconv.Itoa(api.EtcdPeerPort))
		out[i] = Member{Name: m.Name, Client: clients[i], Peer: peer}
	}
	return out
}

// Config describes the member of this machine and its cluster.
type Config struct {
	Name    string   // one of Members
	Members []Member // all main nodes
	// Found allows the member to create a new cluster with all Members. It is set on the first machines of a stack, and on
	// no machine that replaces one.
	Found   bool
	DataDir string
	EnvFile string // where Prepare writes etcd's environment
	// TLS identifies this machine as etcd's root user. With authentication on, only root may change members.
	TLS *tls.Config
	// PeerTLS identifies this machine as a member to other members.
	PeerTLS *tls.Config
	Log     *slog.Logger
}

func (c Config) self() (Member, []Member, error) {
	i := slices.IndexFunc(c.Members, func(m Member) bool { return m.Name == c.Name })
	if i < 0 {
		return Member{}, nil, fmt.Errorf("%q is not among the main nodes %v", c.Name, c.Members)
	}
	return c.Members[i], slices.Delete(slices.Clone(c.Members), i, i+1), nil
}

// Prepare prepares the data directory and writes etcd's environment. This contains ETCD_INITIAL_CLUSTER and
// ETCD_INITIAL_CLUSTER_STATE, or nothing if the data is enough. If the member has to join, Prepare waits until a quorum
// of the others has accepted it, or ctx ends.
func Prepare(ctx context.Context, c Config) error {
	self, others, err := c.self()
	if err != nil {
		return err
	}
	has, err := HasData(c.DataDir)
	if err != nil {
		return err
	}
	if has {
		removed, err := c.wasRemoved(ctx, self, others)
		if err != nil {
			c.Log.Info("no quorum of the other members responds, starting with the local data", "error", err)
		}
		if !removed {
			return c.writeEnv("", "")
		}
		c.Log.Warn("the cluster has removed this member, deleting its old data")
	}
	// Without a write-ahead log, what is left comes from a start that failed.
	if err := os.RemoveAll(filepath.Join(c.DataDir, "member")); err != nil {
		return fmt.Errorf("delete etcd's old data: %w", err)
	}
	if c.Found && !has {
		if !c.clusterExists(ctx, self, others) {
			return c.writeEnv(foundersOf(c.Members), "new")
		}
		c.Log.Info("joining the existing cluster")
	}
	if len(others) == 0 {
		return errors.New("the only main node has lost its data: `devctl etcd snapshot restore --latest` brings it back")
	}
	members, err := c.join(ctx, self, others)
	if err != nil {
		return err
	}
	return c.writeEnv(c.clusterOf(self, members), "existing")
}

// HasData reports whether a member has run on the data directory. Like etcd itself, it only looks for the write-ahead
// log: a start that failed leaves a database without one.
func HasData(dataDir string) (bool, error) {
	entries, err := os.ReadDir(filepath.Join(dataDir, "member", "wal"))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("look for etcd's data: %w", err)
	}
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return filepath.Ext(e.Name()) == ".wal" }), nil
}

// wasRemoved asks a quorum, once, whether this member still belongs to the cluster at this address. Without an answer,
// the data must be kept.
func (c Config) wasRemoved(ctx context.Context, self Member, others []Member) (bool, error) {
	if len(others) == 0 {
		return false, nil
	}
	cli, err := c.dial(others)
	if err != nil {
		return false, err
	}
	defer func() { _ = cli.Close() }()
	members, err := list(ctx, cli)
	if err != nil {
		return false, err
	}
	m := find(members, self)
	return m == nil || !slices.Contains(m.PeerURLs, self.Peer), nil
}

// clusterExists asks the other founders whether the cluster already exists. It does if they know this member as
// anything but a founder that has not started. If none of them responds in time, it does not exist.
func (c Config) clusterExists(ctx context.Context, self Member, others []Member) bool {
	waiting, cancel := context.WithTimeout(ctx, aheadTimeout)
	defer cancel()
	transport := &http.Transport{TLSClientConfig: c.PeerTLS, DialContext: (&net.Dialer{Timeout: knockTimeout}).DialContext}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, Timeout: askTimeout}
	retry := backoff.Backoff{Min: 20 * time.Millisecond, Max: 100 * time.Millisecond}
	for {
		if exists, answered := c.askPeers(ctx, client, self, others); answered {
			return exists
		}
		if self == c.Members[0] || retry.Wait(waiting) != nil {
			return false
		}
	}
}

// askPeers asks every other main node whether its etcd knows this member as anything but a founder that has not
// started. It uses the peer port, where etcd answers even without a quorum.
func (c Config) askPeers(ctx context.Context, client *http.Client, self Member, others []Member) (exists, answered bool) {
	answers := make(chan []*pb.Member, len(others))
	for _, other := range others {
		go func() {
			members, err := peerMembers(ctx, client, other)
			if err != nil {
				c.Log.Debug("no answer", "member", other.Name, "error", err)
			}
			answers <- members
		}()
	}
	for range others {
		members := <-answers
		if len(members) == 0 {
			continue // it does not respond yet
		}
		m := find(members, self)
		exists = exists || m == nil || m.IsLearner || len(m.ClientURLs) > 0
		answered = true
	}
	return exists, answered
}

// peerMembers asks a member for the members of the cluster, as etcd itself does when it starts.
func peerMembers(ctx context.Context, client *http.Client, m Member) ([]*pb.Member, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, m.Peer+"/members", nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("GET %s: %s", request.URL, response.Status)
	}
	var members []*pb.Member // the response uses the same field names
	if err := json.NewDecoder(io.LimitReader(response.Body, maxMembers)).Decode(&members); err != nil {
		return nil, fmt.Errorf("GET %s: %w", request.URL, err)
	}
	return members, nil
}

// maxMembers is the maximum size of a response, in bytes.
const maxMembers = 1 << 20

// join adds this member to the cluster of the others, and returns the cluster's members.
func (c Config) join(ctx context.Context, self Member, others []Member) ([]*pb.Member, error) {
	cli, err := c.dial(others)
	if err != nil {
		return nil, err
	}
	defer func() { _ = cli.Close() }()
	retry := backoff.Backoff{Min: 200 * time.Millisecond, Max: 5 * time.Second}
	for {
		members, err := c.enter(ctx, cli, self)
		if err == nil {
			return members, nil
		}
		// There may be no quorum yet, another learner first, or a member that is being replaced. The next attempt starts with
		// the state that the cluster has then.
		c.Log.Warn("cannot join the etcd cluster yet, retrying", "error", err)
		if err := retry.Wait(ctx); err != nil {
			return nil, fmt.Errorf("join the etcd cluster: %w", err)
		}
	}
}

// enter makes one attempt: it removes the old member in this machine's place, and adds a learner.
func (c Config) enter(ctx context.Context, cli *clientv3.Client, self Member) ([]*pb.Member, error) {
	members, err := list(ctx, cli)
	if err != nil {
		return nil, err
	}
	if m := find(members, self); m != nil {
		if len(m.ClientURLs) == 0 && slices.Equal(m.PeerURLs, []string{self.Peer}) {
			return members, nil // added earlier, but never started
		}
		// It has run, and its data is gone. Its vote must not come from an empty disk. Remove it before adding the new one,
		// because adding would raise the quorum while one member is missing.
		c.Log.Info("removing the old member of this node", "member", m.Name, "id", strconv.FormatUint(m.ID, 16))
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		if _, err := cli.MemberRemove(ctx, m.ID); err != nil {
			return nil, fmt.Errorf("remove stale member %q: %w", m.Name, err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	resp, err := cli.MemberAddAsLearner(ctx, []string{self.Peer})
	if err != nil {
		return nil, fmt.Errorf("add learner %s: %w", self.Peer, err)
	}
	c.Log.Info("joined as learner", "id", strconv.FormatUint(resp.Member.ID, 16))
	return resp.Members, nil
}

func (c Config) dial(members []Member) (*clientv3.Client, error) {
	urls := lists.Map(members, func(m Member) string { return m.Client })
	return discovery.Dial(urls, c.TLS)
}

// list asks a quorum for the members.
func list(ctx context.Context, cli *clientv3.Client) ([]*pb.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	resp, err := cli.MemberList(ctx)
	if err != nil {
		return nil, fmt.Errorf("list etcd members: %w", err)
	}
	return resp.Members, nil
}

// find returns the member with self's address or name. A learner that has not started yet has no name.
func find(members []*pb.Member, self Member) *pb.Member {
	for _, m := range members {
		if m.Name == self.Name || slices.Contains(m.PeerURLs, self.Peer) {
			return m
		}
	}
	return nil
}

// foundersOf returns ETCD_INITIAL_CLUSTER for a new cluster.
func foundersOf(members []Member) string {
	parts := lists.Map(members, func(m Member) string { return m.Name + "=" + m.Peer })
	return strings.Join(parts, ",")
}

// clusterOf returns ETCD_INITIAL_CLUSTER for a member that joins. etcd compares it with what the others report.
func (c Config) clusterOf(self Member, members []*pb.Member) string {
	var parts []string
	for _, m := range members {
		name := m.Name
		for _, known := range c.Members {
			if slices.Contains(m.PeerURLs, known.Peer) {
				name = known.Name
			}
		}
		if slices.Contains(m.PeerURLs, self.Peer) {
			name = self.Name
		}
		for _, u := range m.PeerURLs {
			parts = append(parts, name+"="+u)
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}

func (c Config) writeEnv(cluster, state string) error {
	var text string
	if state != "" {
		text = "ETCD_INITIAL_CLUSTER=" + cluster + "\nETCD_INITIAL_CLUSTER_STATE=" + state + "\n"
	}
	return atomicfile.Write(c.EnvFile, []byte(text), 0o644)
}
