package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"reflect"
	"slices"

	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
	"devctl/internal/base/version"
)

// ErrDamaged means that a file is not what was stored. Another copy of it may be.
var ErrDamaged = errors.New("damaged")

// Replica is the folder of backups on one machine.
type Replica interface {
	Reader
	// List describes its backups. With an error, it may still return some.
	List(ctx context.Context) ([]Info, error)
	// Check fails unless it has a file as the description says.
	Check(ctx context.Context, info Info, number int) error
}

// Replicas reads the folders of several machines as one. Each may be away, lack a file, or have a damaged one.
// It prefers the earlier ones.
type Replicas []Replica

// List describes the backups on all machines that answer, newest first. It only fails for the others if it finds none,
// because "there is no backup" must be true. With the error Unreadable, it has all other backups.
func (all Replicas) List(ctx context.Context) ([]Info, error) {
	listed, failures := all.list(ctx)
	for _, err := range failures {
		if _, newer := errors.AsType[*version.NewerError](err); newer { // an older backup must not pass for the latest
			return listed, err
		}
	}
	if len(listed) == 0 {
		return nil, errors.Join(failures...)
	}
	readable := func(name string) bool {
		return slices.ContainsFunc(listed, func(i Info) bool { return i.Name == name })
	}
	return listed, cmp.Or(ctx.Err(), UnreadableOnAll(failures, readable))
}

func (all Replicas) list(ctx context.Context) (listed []Info, failures []error) {
	found, failures := AskAll(all, func(r Replica) ([]Info, error) { return r.List(ctx) })
	copies := map[string][]Info{}
	for _, info := range slices.Concat(found...) {
		copies[info.Name] = append(copies[info.Name], info)
	}
	for _, infos := range copies {
		listed = append(listed, all.choose(ctx, infos))
	}
	Sort(listed)
	return listed, failures
}

// Find implements Reader.
func (all Replicas) Find(ctx context.Context, name string) (Info, error) {
	found, failures := AskAll(all, func(r Replica) (Info, error) { return r.Find(ctx, name) })
	found = lists.Filter(found, func(i Info) bool { return i.Name == name })
	if !slices.Contains(failures, nil) || len(found) == 0 {
		return Info{}, whyNone(failures)
	}
	return all.choose(ctx, found), nil
}

// choose returns the intact one among the descriptions of a backup. They have no checksum, so it takes the most common
// one whose files exist.
func (all Replicas) choose(ctx context.Context, copies []Info) Info {
	variants := ByVotes(copies, sameData)
	if len(variants) > 1 {
		if info, found := lists.Find(variants, func(i Info) bool { return all.hasFiles(ctx, i) }); found {
			return info
		}
	}
	return variants[0]
}

// sameData compares what a restore reads. An older machine drops the fields that it does not know.
func sameData(a, b Info) bool {
	data := func(i Info) Info {
		return Info{
			Shards: i.Shards, Servers: i.Servers, Archives: i.Archives, Volumes: i.Volumes, Postgres: i.Postgres,
			Secrets: i.Secrets,
		}
	}
	return reflect.DeepEqual(data(a), data(b))
}

func (all Replicas) hasFiles(ctx context.Context, info Info) bool {
	for number := range info.Files() {
		if FromAny(all, func(r Replica) error { return r.Check(ctx, info, number) }) != nil {
			return false
		}
	}
	return true
}

// Open implements Reader. It checks a copy first, because a reader only notices damage after it has used the data.
func (all Replicas) Open(ctx context.Context, info Info, number int) (file io.ReadCloser, err error) {
	if len(all) == 1 { // there is no choice
		return all[0].Open(ctx, info, number)
	}
	err = FromAny(all, func(r Replica) (err error) {
		if err := r.Check(ctx, info, number); err != nil {
			return err
		}
		file, err = r.Open(ctx, info, number)
		return err
	})
	return file, err
}

// read calls use with one copy of a file after the other, until it succeeds. The last read of a damaged one fails.
func (all Replicas) read(ctx context.Context, info Info, number int, use func(io.Reader) error) error {
	return FromAny(all, func(r Replica) error { return readChecked(ctx, r, info, number, use) })
}

func readChecked(ctx context.Context, from Reader, info Info, number int, use func(io.Reader) error) error {
	file, err := from.Open(ctx, info, number)
	if err != nil {
		return err
	}
	defer file.Close()
	return use(hashedReader{file, sha256.New(), info.Files()[number].SHA256})
}

// checkFile implements Replica.Check by reading the file.
func checkFile(ctx context.Context, from Reader, info Info, number int) error {
	return readChecked(ctx, from, info, number, func(file io.Reader) error {
		_, err := io.Copy(io.Discard, file)
		return err
	})
}

// Entries implements LogReader. It needs one answer.
func (all Replicas) Entries(ctx context.Context, server string) ([]wal.Entry, error) {
	entries, failures := all.entries(ctx, server)
	if len(failures) == len(all) {
		return nil, errors.Join(failures...)
	}
	return entries, ctx.Err()
}

// entries returns each one once, sorted by name, and the errors of the machines that have not answered.
func (all Replicas) entries(ctx context.Context, server string) ([]wal.Entry, []error) {
	found, failures := AskAll(all, func(r Replica) ([]wal.Entry, error) { return r.Entries(ctx, server) })
	names := lists.Union(lists.Map(slices.Concat(found...), wal.Entry.Name))
	return wal.Select(names, ""), lists.Filter(failures, func(err error) bool { return err != nil })
}

// ReadEntries implements LogReader. If use returns ErrDamaged, it gets another copy of that entry.
// It stays with one machine for as long as it can, because each change may cost a login.
func (all Replicas) ReadEntries(ctx context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) error {
	var failures []error // for entries[0]
	for turn := 0; len(entries) > 0; turn++ {
		if len(failures) == len(all) {
			return whyNone(failures)
		}
		var refusal error
		err := all[turn%len(all)].ReadEntries(ctx, entries, func(e wal.Entry, content []byte) error {
			if refusal = use(e, content); refusal != nil {
				return refusal
			}
			entries = entries[1:]
			failures = nil
			return nil
		})
		if refusal != nil && !errors.Is(refusal, ErrDamaged) {
			return refusal
		}
		failures = append(failures, err)
	}
	return nil
}
