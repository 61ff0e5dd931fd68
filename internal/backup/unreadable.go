package backup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Unreadable is the error of a list that lacks some backups or snapshots, because their descriptions are damaged.
// It has their names. The list has all others.
type Unreadable []string

func (u Unreadable) Error() string {
	return fmt.Sprintf("the description of %s is damaged", strings.Join(u, ", "))
}

// SplitUnreadable returns the names that a usable list lacks, or else its error.
func SplitUnreadable(err error) (Unreadable, error) {
	if names, usable := err.(Unreadable); usable { // one that is wrapped comes with other failures
		return names, nil
	}
	return nil, err
}

// NewerThan returns those that were taken after the named one. A name starts with its time.
func (u Unreadable) NewerThan(name string) Unreadable {
	return slices.DeleteFunc(slices.Clone(u), func(other string) bool { return other <= name })
}

// UnreadableOnAll returns the damaged descriptions of which no machine has a readable copy, or nil. failures are the
// errors of the machines' lists.
func UnreadableOnAll(failures []error, readable func(name string) bool) error {
	var all Unreadable
	for _, err := range failures {
		names, _ := errors.AsType[Unreadable](err)
		all = append(all, names...)
	}
	all = slices.DeleteFunc(all, readable)
	if len(all) == 0 {
		return nil
	}
	slices.Sort(all)
	return slices.Compact(all)
}
