// Package lists has the loops that package slices lacks. None changes its input, and an empty result is nil.
package lists

import (
	"cmp"
	"maps"
	"slices"
)

// Map returns what convert makes of each item.
func Map[T, U any](items []T, convert func(T) U) (out []U) {
	for _, item := range items {
		out = append(out, convert(item))
	}
	return out
}

// Filter returns the items that match.
func Filter[T any](items []T, matches func(T) bool) (out []T) {
	for _, item := range items {
		if matches(item) {
			out = append(out, item)
		}
	}
	return out
}

// Without returns the items that are not among the others.
func Without[T comparable](items, others []T) []T {
	return Filter(items, func(item T) bool { return !slices.Contains(others, item) })
}

// Union returns the items of all lists, sorted and without repeats.
func Union[T cmp.Ordered](all ...[]T) []T {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(all...))))
}

// Count returns how many items match.
func Count[T any](items []T, matches func(T) bool) (n int) {
	for _, item := range items {
		if matches(item) {
			n++
		}
	}
	return n
}

// Find returns the first item that matches.
func Find[T any](items []T, matches func(T) bool) (item T, found bool) {
	if i := slices.IndexFunc(items, matches); i >= 0 {
		return items[i], true
	}
	return item, false
}

// Keys returns the keys that either map has, sorted.
func Keys[K cmp.Ordered, V any](a, b map[K]V) []K {
	return Union(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b)))
}
