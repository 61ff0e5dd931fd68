package mainfiles

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/mainlink"
	"devctl/internal/backup"
	"devctl/internal/base/backoff"
	"devctl/internal/base/diskuse"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/kinds/kind"
)

// keptOnDisks reports whether the main nodes keep the stack's backups and snapshots, and not a bucket.
func keptOnDisks(s state.State) bool { return s.Deployment != nil && s.Deployment.Backups.Folder == "" }

// ruleOf returns which backups stay on the main nodes.
func ruleOf(s state.State) backup.Rule {
	rule := backup.RuleOf(s.Deployment.Backups)
	rule.Since = kind.Backups.In(s.Values).PrunedBefore
	return rule
}

func (f Files) backups(w http.ResponseWriter, r *http.Request) error {
	s, err := f.Look(r.Context())
	if err != nil {
		return f.Unavailable(r.Context(), err)
	}
	if !keptOnDisks(s) { // there is no rule for the folder
		return kind.Refuse(http.StatusConflict, "", "the stack does not keep its backups on %s", f.Self.Name)
	}
	store := backup.Handler(f.Backups, ruleOf(s))
	http.StripPrefix(mainlink.Backups, store).ServeHTTP(w, r)
	return nil
}

// BackupPlace returns the folders of all main nodes as one place.
func (f Files) BackupPlace(api.BackupSpec) backup.Place {
	peers := func(ctx context.Context) ([]backup.Remote, error) {
		s, err := f.Look(ctx)
		if err != nil {
			return nil, fmt.Errorf("find the other servers with backups: %w", err)
		}
		live, _ := s.Around()
		return lists.Map(f.peers(live, mainlink.Backups), f.backupsAt), nil
	}
	own := f.backupsAt(mainlink.URL(f.Self.Address, mainlink.Backups))
	return backup.Mirror{Own: own, Peers: peers, Damaged: f.Damaged}
}

func (f Files) backupsAt(url string) backup.Remote {
	return backup.Remote{URL: url, Transport: f.Transport}
}

const (
	// peersLook is how often a node looks for other main nodes, and for the leader's snapshots.
	peersLook = 10 * time.Second
	// catchUpEvery is long, because the leader sends new backups to all running nodes.
	catchUpEvery = 5 * time.Minute
	// catchUpTimeout ends a transfer that hangs. The next round continues with the same backup.
	catchUpTimeout = 2 * time.Hour
	// checkAllEvery is how often a node reads all its backups, because a failing disk changes no file's time.
	checkAllEvery = 24 * time.Hour
	// repairAgain is the pause after a repair has failed.
	repairAgain = time.Hour
)

// checks says which files the next repair reads.
type checks struct {
	since  time.Time // those written after this
	allDue time.Time // from then on, all
}

// KeepBackups gives this node the backups that it has missed, and repairs its damaged ones, until ctx ends.
// It starts when it or another node joins. It also deletes those that a user has given up.
func (f Files) KeepBackups(ctx context.Context) error {
	retry := backoff.Backoff{Min: peersLook, Max: catchUpEvery}
	next := checks{since: time.Now().Add(-catchUpEvery), allDue: time.Now().Add(repairAgain)} // not during a boot
	var asked []string
	var due, pruned time.Time

	for {
		s, err := f.Look(ctx)
		if err == nil && keptOnDisks(s) && !ruleOf(s).Since.Equal(pruned) {
			pruned = ruleOf(s).Since
			if err := f.Backups.PruneAgain(ruleOf(s)); err != nil { // the next backup tries again
				f.Log.Warn("cannot delete the older backups", "error", err)
			}
		}

		live, _ := s.Around()
		peers := f.peers(live, mainlink.Backups)
		isDue := time.Now().After(due) || !slices.Equal(peers, asked)
		if err == nil && keptOnDisks(s) && len(peers) > 0 && isDue {
			pause := catchUpEvery
			if err := f.catchUp(ctx, ruleOf(s), peers, &next); err == nil {
				retry.Reset()
			} else if ctx.Err() == nil {
				pause = retry.Next()
				f.Log.Warn("cannot copy all backups to this node, retrying", "error", err)
			}
			asked = peers
			due = time.Now().Add(pause)
		}

		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(peersLook):
		case <-f.Damaged:
			due = time.Time{}
			next.allDue = time.Time{}
		}
	}
}

func (f Files) catchUp(ctx context.Context, rule backup.Rule, peers []string, next *checks) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	cipher, err := f.logCipher(ctx)
	if err != nil {
		return fmt.Errorf("read the key for backups: %w", err)
	}
	work := backup.CatchUp{
		Dir: f.Backups, Rule: rule, Peers: backup.ReplicasAt(lists.Map(peers, f.backupsAt)),
		Cipher: cipher, Room: f.room,
	}
	f.repair(ctx, work, next) // first, because a damaged description would stop the rest
	return work.Run(ctx)
}

func (f Files) repair(ctx context.Context, work backup.CatchUp, next *checks) {
	begun := time.Now()
	since := next.since
	if begun.After(next.allDue) {
		since = time.Time{}
		next.allDue = begun.Add(checkAllEvery)
	}
	next.since = begun.Add(-time.Second) // the times of files are coarse
	repaired, err := work.Repair(ctx, since)
	for _, path := range repaired {
		f.Log.Warn("replaced a damaged file of a backup with another server's copy", "file", path)
	}
	if err == nil {
		return
	}
	f.Log.Warn("cannot repair all backups on this node, retrying", "error", err)
	if again := time.Now().Add(repairAgain); again.Before(next.allDue) {
		next.allDue = again
	}
}

// logCipher returns a zero one if the stack has no key yet.
func (f Files) logCipher(ctx context.Context) (backup.LogCipher, error) {
	key, err := f.Secret(ctx, api.SecretBackupKey)
	if errors.Is(err, kind.ErrNoSecret) {
		return backup.LogCipher{}, nil
	}
	if err != nil {
		return backup.LogCipher{}, err
	}
	return backup.NewLogCipher(key)
}

// room keeps old backups from filling a disk that the databases share: a twentieth of it must stay free.
func (f Files) room(size int64) error {
	dir := string(f.Backups)
	total, free := diskuse.Space(dir)
	for total == 0 && dir != filepath.Dir(dir) { // the first backup creates the folder
		dir = filepath.Dir(dir)
		total, free = diskuse.Space(dir)
	}
	if size > free-total/20 {
		return fmt.Errorf("the disk of %s is nearly full", f.Backups)
	}
	return nil
}
