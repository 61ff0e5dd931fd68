package engine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

// keptCopies is the number of runs whose copies of the state stay in the backend.
const keptCopies = 20

// parallelDeletes limits the requests to a bucket.
const parallelDeletes = 8

// pruneCopies deletes Pulumi's copies of the stack's state, except those of the last runs. Each run adds one to the
// history. Pulumi's own CLI and older releases of devctl also add one to the backups.
func (s *Stack) pruneCopies(ctx context.Context, keep int) error {
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout) // the next run continues
	defer cancel()

	for _, kind := range []string{"backups", "history"} {
		folder := path.Join(".pulumi", kind, s.options.Project, s.options.Stack)
		if err := s.pruneFolder(ctx, folder, keep); err != nil {
			return fmt.Errorf("delete old copies of the state in %s: %w", folder, err)
		}
	}
	return nil
}

func (s *Stack) pruneFolder(ctx context.Context, folder string, keep int) error {
	o := s.options
	if own, isFiles := s.backend.(files); isFiles {
		return own.pruneFolder(folder, o.Stack, keep)
	}
	if o.Bucket == nil {
		return nil
	}

	all, err := o.Bucket.List(ctx, o.Backend, folder)
	if err != nil {
		return err
	}
	deleting, ctx := errgroup.WithContext(ctx)
	deleting.SetLimit(parallelDeletes)
	for _, url := range oldCopies(all, o.Stack, keep) {
		if ctx.Err() != nil {
			break
		}
		deleting.Go(func() error { return o.Bucket.Delete(ctx, o.Backend, url) })
	}
	return deleting.Wait()
}

func (b files) pruneFolder(folder, stack string, keep int) error {
	all, _ := filepath.Glob(filepath.Join(globQuoted(b.dir), folder, "*")) // the pattern is valid
	for _, file := range oldCopies(all, stack, keep) {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// copySuffix matches what follows the stack's name in the name of a copy. It starts with the time in nanoseconds.
var copySuffix = regexp.MustCompile(`^[-.](\d{19})\.(?:history\.|checkpoint\.)?json`)

// oldCopies returns the files that belong to none of the last runs. It leaves out files that Pulumi has not named.
func oldCopies(all []string, stack string, keep int) (old []string) {
	byTime := map[string][]string{}
	for _, file := range all {
		suffix, ofStack := strings.CutPrefix(path.Base(file), stack)
		if match := copySuffix.FindStringSubmatch(suffix); ofStack && match != nil {
			byTime[match[1]] = append(byTime[match[1]], file)
		}
	}

	times := slices.Sorted(maps.Keys(byTime))
	for _, written := range times[:max(0, len(times)-keep)] {
		old = append(old, byTime[written]...)
	}
	return old
}
