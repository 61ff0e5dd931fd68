package controller

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/backoff"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// Snapshots is where snapshots of etcd are stored. This place outlives the machine.
type Snapshots interface {
	// Add stores the snapshot that r contains and that was started at the given time. It stores all of it or nothing.
	Add(ctx context.Context, begun time.Time, revision int64, r io.Reader) (snapshot.Info, error)
}

const (
	snapshotEvery   = 15 * time.Minute // between two snapshots if nothing changes
	snapshotPause   = 10 * time.Second // minimum time between two snapshots
	snapshotLook    = 2 * time.Second  // between two checks whether one is due
	snapshotTimeout = 2 * time.Minute  // for one snapshot
)

// keepSnapshots takes a snapshot whenever one is due, until ctx ends.
func (l *leader) keepSnapshots(ctx context.Context) error {
	if l.snapshots == nil && l.bucket == nil {
		return nil // no place outlives this machine
	}
	// Snapshots are named by time, and the latest one counts. So first find out whether this clock is right.
	if err := backoff.Sleep(ctx, clocksKnown); err != nil {
		return err
	}
	var taken int64    // revision of this leader's last snapshot
	last := time.Now() // time of the last snapshot, or at first of the election
	var failure string // the last error, so that a lasting one is logged once
	noted := false     // whether the status has the last result, and not an older one
	for range backoff.Ticks(ctx, snapshotLook) {
		revision, err := l.snapshotIfDue(ctx, taken, last)
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err != nil && err.Error() != failure:
			failure, noted = err.Error(), false
			l.log.Warn("cannot take an etcd snapshot, retrying", "error", err)
		case err == nil && revision > 0:
			taken, last, failure, noted = revision, time.Now(), "", false
		case err == nil && failure != "":
			failure, noted = "", false // the check whether one is due had failed; it works again, and none is due
		}
		if !noted {
			// If etcd does not take it, the next check tries again.
			noted = kind.Backups.Update(ctx, storeIn(l.etcd, l.elected), func(b *api.BackupStatus) error {
				if b.SnapshotProblem = failure; taken > 0 {
					b.Snapshot = last
				}
				return nil
			}) == nil
		}
	}
	return context.Cause(ctx)
}

// restorable is a place for snapshots that takes the latest keys at once.
type restorable interface {
	SetLatest(snapshot.Latest) error
}

// latestPattern returns a regular expression for the keys that a restore must not take from a snapshot. See kind.Latest.
func latestPattern(keepers []kind.Keeper) string {
	var keys []string
	for _, k := range keepers {
		keys = append(keys, k.Key.String(), discovery.VolumeKey("("+k.Latest.Volumes+")"), discovery.AssignmentKey(".*", "("+k.Latest.Units+")"))
		if k.Latest.Dropped != "" { // saveLatest has no values for them
			keys = append(keys, k.Latest.Dropped)
		}
		for _, name := range k.Secrets {
			keys = append(keys, discovery.SecretKey(name))
		}
	}
	return "^(" + strings.Join(keys, "|") + ")$"
}

// saveLatest stores these keys next to the snapshots, if they have changed.
func (l *leader) saveLatest(s state) error {
	keepers := slices.DeleteFunc(slices.Clone(l.keepers), func(k kind.Keeper) bool {
		return k.Latest == nil || slices.ContainsFunc(k.Secrets, func(name string) bool { return s.secrets[name] == "" })
	})
	l.wanted.Store(s.deployment)
	_, snapshots := l.places(s.deployment)
	if snapshots == nil || len(keepers) == 0 {
		return nil
	}
	place, local := snapshots.(restorable)
	if !local {
		place = &l.outbox
	}
	version := map[string]string{}
	for _, k := range keepers {
		text, _ := json.Marshal(s.values[k.Key.String()]) // it was stored as JSON
		version[k.Key.String()] = string(text)
		for _, name := range k.Secrets {
			version[discovery.SecretKey(name)] = s.secrets[name]
		}
	}
	for name, location := range s.volumes {
		version[discovery.VolumeKey(name)] = location
	}
	for _, a := range s.assignments {
		version[discovery.AssignmentKey(a.Node, a.Unit)] = a.Hash
	}
	if maps.Equal(version, l.saved) {
		return nil
	}
	pattern, keys := regexp.MustCompile(latestPattern(keepers)), maps.Clone(version)
	maps.DeleteFunc(keys, func(key, _ string) bool { return !pattern.MatchString(key) })
	contents := api.Contents{}
	for _, a := range s.assignments {
		key := discovery.AssignmentKey(a.Node, a.Unit)
		if _, wanted := keys[key]; wanted {
			a.Summaries = true
			keys[key] = encode(s.forEtcd(a, contents))
		}
	}
	for hash, content := range contents {
		keys[discovery.SharedKey(hash)] = discovery.EncodeContent(content)
	}
	if err := place.SetLatest(snapshot.Latest{Pattern: pattern.String(), Values: keys}); err != nil {
		return fmt.Errorf("store the latest keys next to the snapshots: %w", err)
	}
	l.saved = version
	return nil
}

// snapshotIfDue takes a snapshot if one is due. It returns its revision, or 0 if it took none. taken is the revision of
// the last one, or 0.
func (l *leader) snapshotIfDue(ctx context.Context, taken int64, last time.Time) (int64, error) {
	_, place := l.places(l.wanted.Load())
	if place == nil {
		return 0, nil
	}
	if err := l.outbox.send(ctx, place); err != nil { // first: a restore prefers these keys to those in a snapshot
		return 0, err
	}
	changed, urgent, err := l.changedAt(ctx, taken)
	if err != nil || changed == 0 {
		return 0, err // before the first deployment there is nothing to lose
	}
	if !snapshotDue(time.Since(last), taken > 0, urgent > taken || changed > taken && l.settled.Load()) {
		return 0, nil
	}
	if l.bucket != nil { // without its key in the snapshot, a restored stack would create another one
		if _, err := l.backupKey(ctx); err != nil {
			return 0, err
		}
	}
	begun := l.now()
	ctx, cancel := context.WithTimeout(ctx, snapshotTimeout)
	defer cancel()
	var at int64
	err = l.snapshot(ctx, func(revision int64, r io.Reader) error {
		info, err := place.Add(ctx, begun, revision, r)
		if err == nil {
			at = revision
			l.log.Info("took a snapshot of etcd", "name", info.Name, "revision", revision, "bytes", info.Size)
		}
		return err
	})
	return at, err
}

// snapshotDue reports whether it is time for another snapshot. The age is the time since the last one, or since the
// election if there is none. The flag changed means that something has changed since, and that the change is complete.
// A snapshot during a change would restore a state that was only temporary.
func snapshotDue(age time.Duration, taken, changed bool) bool {
	return age >= snapshotEvery || changed && (!taken || age >= snapshotPause)
}

// changedAt returns the revision of the last change of the deployment or an assignment, and that of the last change of somebody's
// access or of a volume's place. Both are 0 if there is no deployment. It only looks at assignments that have changed after the
// revision since, and not at those of runs: a task may run every minute.
func (l *leader) changedAt(ctx context.Context, since int64) (changed, urgent int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	newer := []clientv3.OpOption{clientv3.WithMinModRev(since + 1), clientv3.WithPrefix(), clientv3.WithKeysOnly()}
	resp, err := l.etcd.Txn(ctx).Then(
		clientv3.OpGet(discovery.DeploymentKey, clientv3.WithKeysOnly()),
		clientv3.OpGet(discovery.AssignmentsPrefix, newer...),
		clientv3.OpGet(discovery.AccessKey, clientv3.WithKeysOnly()),
		clientv3.OpGet(discovery.RevokedKey, clientv3.WithKeysOnly()),
		clientv3.OpGet(discovery.VolumesPrefix, newer...),
	).Commit()
	if err != nil {
		return 0, 0, fmt.Errorf("ask for the last change: %w", err)
	}
	if len(resp.Responses[0].GetResponseRange().Kvs) == 0 {
		return 0, 0, nil
	}
	for _, r := range resp.Responses {
		for _, kv := range r.GetResponseRange().Kvs {
			key := string(kv.Key)
			switch unit := path.Base(key); {
			case key != discovery.DeploymentKey && !strings.HasPrefix(key, discovery.AssignmentsPrefix):
				urgent = max(urgent, kv.ModRevision)
			case !units.IsRun(unit) && !units.IsImage(unit):
				changed = max(changed, kv.ModRevision)
			}
		}
	}
	return changed, urgent, nil
}

// snapshot lets use read a snapshot that contains everything written up to revision. It prefers the etcd member on this
// machine. It first sends the member a request that the member can answer only when it has caught up.
func (c *controller) snapshot(ctx context.Context, use func(revision int64, r io.Reader) error) error {
	endpoints := slices.Clone(c.etcd.Endpoints())
	slices.SortStableFunc(endpoints, func(a, b string) int { return c.distance(a) - c.distance(b) })
	var errs []error
	for _, endpoint := range endpoints {
		used, err := c.snapshotOf(ctx, endpoint, use)
		if used || ctx.Err() != nil {
			return err
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// distance returns 0 for a URL on this machine, and 1 for any other.
func (c *controller) distance(endpoint string) int {
	if u, err := url.Parse(endpoint); err == nil && u.Hostname() == c.self.Address {
		return 0
	}
	return 1
}

func (c *controller) snapshotOf(ctx context.Context, endpoint string, use func(revision int64, r io.Reader) error) (used bool, err error) {
	cli, err := discovery.Dial([]string{endpoint}, c.clientTLS)
	if err != nil {
		return false, err
	}
	defer cli.Close()
	asking, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	resp, err := cli.Get(asking, discovery.DeploymentKey, clientv3.WithCountOnly())
	if err != nil {
		return false, fmt.Errorf("take a snapshot at %s: %w", endpoint, err)
	}
	snap, err := cli.SnapshotWithVersion(ctx)
	if err != nil {
		return false, fmt.Errorf("take a snapshot at %s: %w", endpoint, err)
	}
	defer snap.Snapshot.Close()
	if err := use(resp.Header.Revision, snap.Snapshot); err != nil {
		return true, fmt.Errorf("take a snapshot at %s: %w", endpoint, err)
	}
	return true, nil
}

// getSnapshot streams a snapshot while it is taken. The snapshot ends with its hash, so the client knows whether it is
// complete.
func (c *controller) getSnapshot(w http.ResponseWriter, r *http.Request) error {
	begun := false
	err := c.snapshot(r.Context(), func(revision int64, r io.Reader) error {
		begun = true
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set(api.SnapshotRevisionHeader, strconv.FormatInt(revision, 10))
		_, err := io.Copy(httpbody.Writer(w), r)
		return err
	})
	switch {
	case err == nil:
		return nil
	case begun:
		c.log.Warn("snapshot transfer failed", "error", err)
		panic(http.ErrAbortHandler) // the response has started, and must not look complete
	default:
		return c.unavailable(r.Context(), err)
	}
}
