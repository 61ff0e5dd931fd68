package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"
)

// lockFolder returns where a backend has the locks of a stack.
func lockFolder(project, stack string) string {
	return path.Join(".pulumi", "locks", "organization", project, stack)
}

// parseLocks returns the holders of locks. contents are their files by name.
func parseLocks(stack string, contents map[string][]byte) (all []*LockedError, err error) {
	host, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("find locks: %w", err)
	}
	for _, file := range slices.Sorted(maps.Keys(contents)) {
		var lock struct {
			PID                int
			Username, Hostname string
			Timestamp          time.Time
		}
		if len(contents[file]) == 0 { // a full disk has refused it, so its run has never started
			all = append(all, &LockedError{Stack: stack, Lock: file, Gone: true})
			continue
		}
		// An unreadable lock still counts, but it does not say who holds it.
		if err := json.Unmarshal(contents[file], &lock); err != nil {
			return nil, fmt.Errorf("cannot read the lock of stack %q: %w; if no process uses the stack, remove %s", stack, err, file)
		}
		all = append(all, &LockedError{
			Stack: stack, PID: lock.PID, User: lock.Username, Host: lock.Hostname, Since: lock.Timestamp, Lock: file,
			Gone: lock.Hostname == host && !pulumiRuns(lock.PID),
		})
	}
	return all, nil
}

func (b files) locks(stack string) ([]*LockedError, error) {
	dir := filepath.Join(b.dir, lockFolder(b.project, stack))
	names, err := filepath.Glob(filepath.Join(globQuoted(dir), "*.json"))
	if err != nil {
		return nil, fmt.Errorf("find locks: %w", err)
	}
	contents := map[string][]byte{}
	for _, file := range names {
		data, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue // released in the meantime
		}
		if err != nil {
			return nil, fmt.Errorf("read lock: %w", err)
		}
		contents[file] = data
	}
	return parseLocks(stack, contents)
}

// breakLocks removes the locks of dead processes. If another process holds a lock, it returns a *LockedError.
func (b files) breakLocks(stack string) error {
	all, err := b.locks(stack)
	for _, held := range all {
		if !held.Gone {
			return held
		}
		if err := os.Remove(held.Lock); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove the lock of a dead process: %w", err)
		}
	}
	return err
}

// locks returns all locks of a stack. Pulumi's CLI only names them if it tries an update.
func (s *Stack) locks(ctx context.Context, stack string) ([]*LockedError, error) {
	if own, isFiles := s.backend.(files); isFiles {
		return own.locks(stack)
	}
	if s.options.Bucket == nil {
		return nil, nil
	}
	contents, err := s.options.Bucket.ReadFolder(ctx, s.options.Backend, lockFolder(s.options.Project, stack))
	if err != nil {
		return nil, fmt.Errorf("find locks: %w", err)
	}
	return parseLocks(stack, contents)
}

// blockingLocks returns the locks that would stop an update of a stack.
func (s *Stack) blockingLocks(ctx context.Context, stack string) ([]*LockedError, error) {
	all, err := s.locks(ctx, stack)
	if _, isFiles := s.backend.(files); isFiles {
		all = slices.DeleteFunc(all, func(held *LockedError) bool { return held.Gone })
	}
	return all, err
}

// releaseLockOf removes the lock of a pulumi that this process has stopped at once. Another machine, such as the runner of the
// next CI job, could not tell that it has exited. If this fails, the next run names the lock.
func (s *Stack) releaseLockOf(ctx context.Context, pid int) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), bucketTimeout)
	defer cancel()

	all, _ := s.locks(ctx, s.options.Stack)
	_, isFiles := s.backend.(files)
	for _, held := range all {
		switch {
		case held.PID != pid || !held.Gone:
		case isFiles:
			_ = os.Remove(held.Lock)
		default:
			_ = s.options.Bucket.Delete(ctx, s.options.Backend, held.Lock)
		}
	}
}
