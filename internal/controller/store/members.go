package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/version"
	"devctl/internal/kinds/kind"
)

// Member is what one etcd member reports about itself.
type Member struct {
	ID      uint64
	Name    string
	URL     string // where clients reach it
	Learner bool
	Answers bool
	Healthy bool // it answers, votes, and knows a leader
	Leader  bool
	Full    bool // etcd rejects writes, because a member's database has reached its maximum size
	// These are sizes of its database in bytes: of the file, of the part in use, and the maximum.
	Size, Used, Quota int64
}

// probeTimeout is the time limit for one request to one etcd member.
const probeTimeout = time.Second

// Members asks each etcd member separately whether it serves. This needs no quorum, so it works even if etcd does not.
func (db *Store) Members(ctx context.Context) ([]Member, error) {
	listCtx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	list, err := db.Etcd.MemberList(listCtx, clientv3.WithSerializable())
	if err != nil {
		return nil, fmt.Errorf("list etcd members: %w", err)
	}

	members := make([]Member, len(list.Members))
	var g errgroup.Group
	for i, listed := range list.Members {
		members[i] = Member{ID: listed.ID, Name: listed.Name, Learner: listed.IsLearner}
		if members[i].Name == "" && len(listed.PeerURLs) > 0 { // added, but not started yet
			members[i].Name = db.mainAt(listed.PeerURLs[0])
		}
		if len(listed.ClientURLs) == 0 {
			continue
		}

		members[i].URL = listed.ClientURLs[0]
		g.Go(func() error {
			db.probe(ctx, &members[i])
			return nil
		})
	}
	return members, g.Wait()
}

// probe asks a member for its status, and adds the response to it.
func (db *Store) probe(ctx context.Context, member *Member) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	status, err := db.probes.Status(ctx, db.Etcd, member.URL)
	if err != nil {
		return
	}

	member.Answers = true
	member.Healthy = !member.Learner && status.Leader != 0 && len(status.Errors) == 0
	member.Leader = status.Leader == member.ID
	member.Full = slices.ContainsFunc(status.Errors, func(alarm string) bool {
		return strings.Contains(alarm, pb.AlarmType_NOSPACE.String())
	})
	member.Size = status.DbSize
	member.Used = status.DbSizeInUse
	member.Quota = status.DbSizeQuota
}

// mainAt returns the name of the main node that a URL belongs to, or the URL itself.
func (db *Store) mainAt(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return address
	}
	main, _ := lists.Find(db.Mains, func(m api.Peer) bool { return m.Address == u.Hostname() })
	return cmp.Or(main.Name, address)
}

// Votes returns how many members have a vote, and how many of them are healthy.
func Votes(members []Member) (voters, healthy int) {
	for _, m := range members {
		voters, healthy = voters+kind.Bit(!m.Learner), healthy+kind.Bit(m.Healthy)
	}
	return voters, healthy
}

const noQuorumHint = "Nothing can be changed or fail over, and databases may refuse writes. Start the missing main nodes, " +
	"or check `devctl logs etcd`. If their data is lost, run `devctl etcd snapshot restore --latest`."

// Unavailable returns the error for requests while etcd does not respond. It says which members do.
func (db *Store) Unavailable(ctx context.Context, cause error) error {
	if newer, ok := errors.AsType[*version.NewerError](cause); ok { // another controller may be new enough
		return &api.Error{Status: http.StatusServiceUnavailable, Message: db.Self.Name + " is too old: " + newer.Error()}
	}
	out := &api.Error{Status: http.StatusServiceUnavailable, Hint: noQuorumHint}
	members, err := db.Members(ctx)
	if err != nil {
		out.Message = fmt.Sprintf("no etcd member answers %s: %v", db.Self.Name, cause)
		return out
	}
	var up, down []string
	for _, m := range members {
		if m.Answers {
			up = append(up, m.Name)
		} else {
			down = append(down, m.Name)
		}
	}
	if voters, healthy := Votes(members); healthy > voters/2 {
		out.Message = fmt.Sprintf("etcd did not answer %s: %v", db.Self.Name, cause)
		out.Hint = "Try again."
		return out
	}
	out.Code = api.ErrorNoQuorum
	out.Message = fmt.Sprintf("etcd has no quorum; members that respond: %s; members that do not: %s", Listed(up), Listed(down))
	return out
}

// Listed sorts names, and joins them for a message.
func Listed(names []string) string {
	slices.Sort(names)
	return cmp.Or(strings.Join(names, ", "), "none")
}
