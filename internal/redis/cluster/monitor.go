package cluster

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"devctl/api"
	"devctl/internal/base/atomicfile"
	"devctl/internal/redis"
)

// A member with a complete copy of its shard may serve copies to others (openCommand). Redis forgets this permission
// when it stops. A member that starts again with less data must not get it back, because its replicas would copy the
// loss.
//
// So the member's own node notes which files hold the complete copy, and compares them at the next start. This needs no
// controller.

// noteFile is the name of the note in a member's folder.
const noteFile = "whole"

// stored identifies the files that a member loads when it starts. Redis writes them once and then replaces them. It
// never changes them.
type stored struct {
	sequence int    // of the log; grows by one each time that Redis rewrites it, and is 1 in an empty folder
	base     string // base file of the log; later writes are in the next file
	copy     string // the last copy from a primary; the log is older until Redis rewrites it
}

// includes reports whether the files still hold everything that they held at the time of the note. Only the log was
// written since.
func (s stored) includes(note stored) bool {
	return s.copy == note.copy && (s.base == note.base || s.sequence > note.sequence)
}

func (s stored) String() string { return fmt.Sprintf("%d\n%s\n%s\n", s.sequence, s.base, s.copy) }

// readNote reads a note that String has formatted. Without a file it returns a note that no member's files include.
func readNote(path string) (stored, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return stored{copy: "nothing"}, nil
	}
	if err != nil {
		return stored{}, err
	}
	lines := strings.Split(string(text), "\n")
	if len(lines) != 4 {
		return stored{}, fmt.Errorf("read %s: it has %d lines, want 4", path, len(lines))
	}
	sequence, err := strconv.Atoi(lines[0])
	return stored{sequence, lines[1], lines[2]}, err
}

// storedIn identifies the files in a member's folder. log is the file that Redis appends to.
func storedIn(folder string) (s stored, log string, err error) {
	files, err := redis.ReadManifest(folder)
	if err != nil {
		return stored{}, "", err
	}
	s.sequence = files.Sequence
	if files.Base != "" {
		if s.base, err = identify(files.Base); err != nil {
			return stored{}, "", err
		}
	}
	if s.copy, err = identify(filepath.Join(folder, "dump.rdb")); errors.Is(err, fs.ErrNotExist) {
		err = nil // it never got a copy
	}
	return s, files.Log, err
}

// identify returns a name for the file that no other file ever has.
func identify(path string) (string, error) {
	var file unix.Stat_t
	if err := unix.Stat(path, &file); err != nil {
		return "", &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return fmt.Sprintf("%s %d %d %d.%09d", filepath.Base(path), file.Ino, file.Size, file.Mtim.Sec, file.Mtim.Nsec), nil
}

// Local is a member that runs on this machine.
type Local struct {
	Address string // host:port
	Folder  string // with its data

	// Connections stay open, because a new one costs more than the questions.
	own, primary redis.Client

	copy    progress
	watch   primaryWatch
	fit     setting // its copy was complete and recent when the other members last reached its primary
	elects  setting // it may take over by itself
	hosts   setting // it sends clients to the hosts that members announce
	admits  setting // replicas can log in
	served  time.Time
	checked time.Time // when load balancers could last check it
	flushed time.Time
	flushes atomic.Bool
}

// Close closes its connections.
func (l *Local) Close() {
	l.own.Close()
	l.primary.Close()
}

// setting is what the node last told a member. Redis forgets it when it stops.
type setting struct {
	run string // ID of the member's process at that time
	on  bool
}

// change tells the member to turn a setting on or off, unless it knows.
func (s *setting) change(ctx context.Context, c *redis.Client, o observation, on bool, how redis.Command) error {
	if *s == (setting{o.run, on}) {
		return nil
	}
	if _, err := c.Do(ctx, how); err != nil {
		return err
	}
	*s = setting{o.run, on}
	return nil
}

// recent is the maximum age of a copy for a replica that takes over by itself. The controllers decide about older
// copies.
const recent = 5 * time.Second

// Check returns the member's current status, without its shard. It lets the member serve copies once it has a complete
// one. While that copy is also recent, it lets the member take over from a primary that has failed.
//
// Check fails after one second without an answer. If it returns both an instance and an error, the error is only about
// the copy.
func (l *Local) Check(ctx context.Context, creds redis.Credentials) (api.RedisInstance, error) {
	_, portText, err := net.SplitHostPort(l.Address)
	if err != nil {
		return api.RedisInstance{}, fmt.Errorf("inspect Redis: %w", err)
	}
	port, err := strconv.Atoi(portText)
	if err != nil {
		return api.RedisInstance{}, fmt.Errorf("inspect Redis at %s: port %q is not a number", l.Address, portText)
	}

	client := l.own.Reuse(l.Address, creds)
	before, log, filesErr := storedIn(l.Folder)
	seen, err := observe(ctx, client)
	if err != nil {
		return api.RedisInstance{}, fmt.Errorf("inspect Redis at %s: %w", l.Address, err)
	}
	l.flush(log, time.Now())

	instance := api.RedisInstance{
		Port:   port,
		NodeID: seen.self.id,
		Role:   "primary",
		State:  seen.state,
		Offset: seen.offset,
		Used:   seen.used,
		Data:   seen.data,
		Slots:  countSlots(seen.self.slots),
		Copy:   api.CopyUnknown,
		Direct: l.hosts != setting{seen.run, true},

		SharedPort: seen.self.host != "" && seen.self.port == port,
	}
	if !seen.self.primary {
		instance.Role = "replica"
		instance.PrimaryID = seen.self.primaryID
		instance.LinkUp = seen.linkUp
	}

	err = filesErr
	if err == nil {
		instance.Copy, err = checkCopy(ctx, client, seen, l.Folder, before)
	}
	if err != nil {
		return instance, fmt.Errorf("compare the copy of Redis at %s with its files: %w", l.Address, err)
	}

	if !seen.self.primary {
		whole := instance.Copy == api.CopyDisk || instance.Copy == api.CopyMemory
		if err := l.judge(ctx, client, seen, whole, time.Now()); err != nil {
			return instance, fmt.Errorf("find out how old the copy of Redis at %s is: %w", l.Address, err)
		}
	}

	now := time.Now()
	showErr := l.show(ctx, client, seen)
	admitErr := l.admit(ctx, client, seen, instance.Copy != api.CopyNone, now)
	diversionErr := l.endDiversion(ctx, client, now)
	if err := errors.Join(showErr, admitErr, diversionErr); err != nil {
		return instance, fmt.Errorf("change the settings of Redis at %s: %w", l.Address, err)
	}
	return instance, nil
}

// show lets the member send clients to the hosts that the members announce, as soon as all of them announce one. Redis itself would
// send clients nowhere if it does not know the host of a shard. It also lets the member list the shards once it knows them.
func (l *Local) show(ctx context.Context, client *redis.Client, seen observation) error {
	all := seen.self.host != "" && !slices.ContainsFunc(seen.nodes, func(n node) bool { return len(n.slots) > 0 && n.host == "" })
	kind := "ip"
	if all {
		kind = "hostname"
	}
	err := l.hosts.change(ctx, client, seen, all, redis.Command{"CONFIG", "SET", endpointType, kind})

	if err == nil && seen.readyForDiscovery() {
		_, err = client.Do(ctx, allowDiscovery()...)
	}
	return err
}

// admitTime is how long replicas may ask a member for a copy that it does not have.
const admitTime = 5 * time.Second

// admit keeps replicas from logging in while the member has no complete copy for them. Redis repeats a rejected request for a copy
// hundreds of times a second, but a rejected login only once.
func (l *Local) admit(ctx context.Context, client *redis.Client, seen observation, serves bool, now time.Time) error {
	if serves || l.admits.run != seen.run {
		l.served = now
	}
	on := now.Sub(l.served) < admitTime
	rule := "off"
	if on {
		rule = "on"
	}
	return l.admits.change(ctx, client, seen, on, redis.Command{"ACL", "SETUSER", api.RedisUserReplication, rule})
}

// judge lets a replica take over by itself if its copy is complete and recent, and its primary is not just busy. Redis
// is not strict enough: it takes any data from the primary for a recent copy, even the first piece of what the replica
// missed.
func (l *Local) judge(ctx context.Context, client *redis.Client, seen observation, whole bool, now time.Time) error {
	if seen.alone() { // cut off: the state of the primary is unknown
		l.fit = setting{}
		return l.permit(ctx, client, seen, false)
	}

	// Other members only tell what they last heard from the primary. After this machine hung, that may be old.
	missed := seen.misses(seen.self.primaryID)
	offset, responds := l.watch.ask(ctx, l.primary.Reuse(seen.primary(), client.Credentials()), now)
	if responds && seen.linkUp && !missed {
		l.copy.look(now, offset, seen.offset)
	}

	age := now.Sub(l.copy.synced) - l.watch.idle // a busy primary takes no writes
	fit := age < recent
	if missed { // decide by how recent its copy was before
		fit = l.fit == (setting{seen.run, true}) && age < 2*recent
	}
	l.fit = setting{seen.run, whole && fit}
	return l.permit(ctx, client, seen, l.fit.on && l.watch.mayBeReplaced(missed, now))
}

// permit allows or forbids the replica to take over by itself.
func (l *Local) permit(ctx context.Context, client *redis.Client, seen observation, allow bool) error {
	return l.elects.change(ctx, client, seen, allow, allowElection(allow))
}

// misses reports whether the member does not hear from the ID.
func (seen observation) misses(id string) bool {
	return slices.ContainsFunc(seen.nodes, func(n node) bool { return n.id == id && n.failing })
}

// alone reports whether the member hears from no primary on another machine.
func (seen observation) alone() bool {
	host, _, _ := net.SplitHostPort(seen.self.address)
	return !slices.ContainsFunc(seen.nodes, func(n node) bool {
		other, _, _ := net.SplitHostPort(n.address)
		return len(n.slots) > 0 && other != host && !n.failing
	})
}

// primary returns the address of a replica's primary.
func (seen observation) primary() string {
	return seen.node(seen.self.primaryID).address
}

// checkCopy lets the member serve copies if it has a complete one, and notes which files hold it. It returns where the
// copy is (api.CopyDisk …). before are the files just before the member was observed.
func checkCopy(ctx context.Context, client *redis.Client, seen observation, folder string, before stored) (string, error) {
	path := filepath.Join(folder, noteFile)
	note, err := readNote(path)
	if err != nil {
		return api.CopyUnknown, err
	}

	same := before.includes(note)
	if !seen.open && seen.logs && (same || seen.copied()) {
		if _, err := client.Do(ctx, openCommand()); err != nil {
			return api.CopyUnknown, err
		}
		seen.open = true
	}

	switch {
	case !seen.open:
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return api.CopyUnknown, err
		}
		return api.CopyNone, nil
	case before == note, same && !seen.logged: // nothing changed, or Redis is rewriting the log of the same copy
		return api.CopyDisk, nil
	case !seen.logged:
		return api.CopyMemory, nil
	}

	// The files hold the member's data if they were the same before and after it was observed.
	if after, _, err := storedIn(folder); err != nil || after != before {
		return api.CopyMemory, err
	}
	if err := atomicfile.Write(path, []byte(before.String()), 0o600); err != nil {
		return api.CopyMemory, err
	}
	return api.CopyDisk, nil
}

// copied reports whether the member got a complete copy since it started. Only members with a complete copy serve
// copies, and only replicas with one take over.
func (o observation) copied() bool { return o.linkUp || o.self.primary && o.tookOver }

// flush writes the log to the disk once a second, in case the machine loses power. Redis could do it (appendfsync
// everysec). But meanwhile it would keep new writes in memory and confirm them to clients. A killed process would lose
// them.
func (l *Local) flush(log string, now time.Time) {
	if log == "" || now.Sub(l.flushed) < time.Second || !l.flushes.CompareAndSwap(false, true) {
		return
	}
	l.flushed = now
	go func() { // a slow disk must not make the member look dead
		defer l.flushes.Store(false)
		if f, err := os.Open(log); err == nil { // otherwise Redis has just started a new log
			_ = f.Sync() // retried in the next second
			_ = f.Close()
		}
	}()
}
