package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/etcd/leased"
)

// Reasons why no copy can be promoted.
var (
	ErrHasPrimary = errors.New("it has a primary")
	ErrNoSurvivor = errors.New("none of its members runs with data")
)

// Survivors returns the copies that run with data, the one with the latest commits first. The states of the copies in
// s must be current. It fails while a copy leads, even one that has lost etcd.
func (c Cluster) Survivors(s api.PostgresServer) ([]api.PostgresCopy, error) {
	if c.leader != "" {
		return nil, ErrHasPrimary
	}
	var found []api.PostgresCopy
	for _, one := range s.Copies {
		own := c.members[member(one.Number)]
		switch {
		case one.State == api.CopyDown, own.State != "running":
		case own.Role == "primary", own.Replication == "streaming":
			return nil, ErrHasPrimary
		case own.Position > 0:
			found = append(found, one)
		}
	}
	if len(found) == 0 {
		return nil, ErrNoSurvivor
	}
	slices.SortStableFunc(found, func(a, b api.PostgresCopy) int {
		first, second := c.members[member(a.Number)], c.members[member(b.Number)]
		return cmp.Or(cmp.Compare(second.Timeline, first.Timeline), cmp.Compare(second.Position, first.Position))
	})
	return found, nil
}

// LastCommit returns the time of the last commit that a replica has replayed. It is zero after a restart without any.
func (s Session) LastCommit(ctx context.Context) (time.Time, error) {
	rows, err := s.query(ctx, "SELECT floor(extract(epoch FROM pg_last_xact_replay_timestamp()))")
	if err != nil || rows[0][0] == "" {
		return time.Time{}, err
	}
	seconds, err := strconv.ParseInt(rows[0][0], 10, 64)
	return time.Unix(seconds, 0).UTC(), err
}

// Promote gives the free lock of a server to a copy, whatever commits it lacks. The copy then confirms commits alone
// until a replica is in sync. coming is for SettingsOf.
func Promote(ctx context.Context, etcd leased.Keys, s api.PostgresServer, number int, coming bool) error {
	name, keys := member(number), Keys(s)
	own, err := etcd.Peek(ctx, keys+membersKey+name)
	if err != nil {
		return err
	}
	if own.Value == nil {
		return ErrNoSurvivor
	}
	settings, _ := json.Marshal(SettingsOf(s, Cluster{}, coming)) // it is plain data
	free := leased.Entry{Key: keys + leaderKey}
	done, err := etcd.Write(ctx, []leased.Entry{free},
		leased.Entry{Key: keys + SettingsKey, Value: settings},
		leased.Entry{Key: keys + syncKey, Value: quorum{Leader: name}.value()}, // old copies must catch up before they vote
		leased.Entry{Key: free.Key, Value: []byte(name), Lease: own.Lease},
	)
	if err == nil && !done {
		return ErrHasPrimary
	}
	return err
}

// unknownLeader is the name of no copy.
const unknownLeader = "unknown"

// RestoredRoles returns the keys that take the place of a server's Roles after a restore of etcd. A primary that still
// runs takes its lock again. A replica only takes over if it has compared itself with a copy of each confirmed commit.
func RestoredRoles(s api.PostgresServer) map[string]string {
	if s.Async || len(s.Copies) < 2 || s.Founder > 0 {
		return nil
	}
	var voters []string
	for _, one := range s.Copies {
		voters = append(voters, member(one.Number))
	}
	others := max(1, len(voters)-2) // two copies have each commit, unless the primary of two was alone
	restored := quorum{Leader: unknownLeader, Others: others, Voters: strings.Join(voters, ",")}
	return map[string]string{Keys(s) + syncKey: string(restored.value())}
}

// WayToPrimary says what gives a server without a primary a new one. command returns the whole command for its
// arguments. It is called once for each command in the text, in their order.
func WayToPrimary(s api.PostgresServer, command func(args string) string) string {
	var down, full []string
	for _, one := range s.Copies {
		if one.DiskFull {
			full = append(full, one.Node)
		}
		if one.State == api.CopyDown {
			down = append(down, one.Node)
		}
	}

	logs := "logs " + s.Service()
	switch {
	case len(full) > 0 && (len(full) == len(s.Copies) || len(down) == len(s.Copies)):
		return fmt.Sprintf("the disk of %s is full; it starts again with all its data when there is room, see how: %s",
			strings.Join(full, ", "), command("status"))
	case s.Founder > 0:
		return "see why: " + command(logs)
	case len(down) == 0:
		return fmt.Sprintf("see why: %s; if no member takes over, run: %s",
			command(logs), command("postgres promote "+s.Name))
	case len(down) == len(s.Copies):
		return fmt.Sprintf("no member runs, see why: %s; if all their disks are lost, run: %s",
			command(logs), command("postgres restore "+s.Name+" --to latest"))
	}
	return fmt.Sprintf("no member runs on %s; if that lasts, promote the best survivor: %s",
		strings.Join(down, ", "), command("postgres promote "+s.Name))
}

// Devctl returns a command for WayToPrimary in a message of the controllers, which do not know the user's flags.
func Devctl(args string) string { return "devctl " + args }
