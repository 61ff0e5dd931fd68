package backup

import (
	"errors"
	"io/fs"
	"slices"
	"sync"

	"devctl/internal/base/lists"
)

// AskAll asks all machines at once, because each wait for a dead one is long. The results are in their order.
func AskAll[M, T any](machines []M, ask func(M) (T, error)) ([]T, []error) {
	found := make([]T, len(machines))
	failures := make([]error, len(machines))
	var asking sync.WaitGroup
	for n, m := range machines {
		asking.Go(func() { found[n], failures[n] = ask(m) })
	}
	asking.Wait()
	return found, failures
}

// FromAny tries one machine after the other, until one succeeds.
func FromAny[M any](machines []M, try func(M) error) error {
	var failures []error
	for _, m := range machines {
		err := try(m)
		if err == nil {
			return nil
		}
		failures = append(failures, err)
	}
	return whyNone(failures)
}

// whyNone is only fs.ErrNotExist if all machines lack a file. One that fails in another way may have it.
func whyNone(failures []error) error {
	others := lists.Filter(failures, func(err error) bool { return !errors.Is(err, fs.ErrNotExist) })
	switch {
	case len(others) > 0:
		return errors.Join(others...)
	case len(failures) > 0:
		return failures[0]
	}
	return fs.ErrNotExist
}

// ByVotes returns each variant of a value once, the most common first. A tie keeps their order.
func ByVotes[T any](values []T, same func(a, b T) bool) (variants []T) {
	for _, value := range values {
		if !slices.ContainsFunc(variants, func(known T) bool { return same(known, value) }) {
			variants = append(variants, value)
		}
	}
	votes := func(variant T) int { return lists.Count(values, func(value T) bool { return same(variant, value) }) }
	slices.SortStableFunc(variants, func(a, b T) int { return votes(b) - votes(a) })
	return variants
}
