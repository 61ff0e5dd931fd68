package owner

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Commit identifies the commit from which the project was deployed, as HASH@SECONDS. It is empty if that is unknown.
// The time tells the order of two commits where a clone lacks the history.
type Commit string

var validCommit = regexp.MustCompile(`^[0-9a-f]{40,64}@\d{1,12}$`)

// NewCommit returns the commit with a hash and a time. It is empty without a hash.
func NewCommit(hash string, committed time.Time) Commit {
	return ParseCommit(fmt.Sprint(hash, "@", committed.Unix()))
}

// ParseCommit returns the empty commit for any other text.
func ParseCommit(text string) Commit {
	if !validCommit.MatchString(text) {
		return ""
	}
	return Commit(text)
}

// Hash returns git's name of the commit.
func (c Commit) Hash() string {
	hash, _, _ := strings.Cut(string(c), "@")
	return hash
}

// Time returns when it was committed.
func (c Commit) Time() time.Time {
	_, text, _ := strings.Cut(string(c), "@")
	seconds, _ := strconv.ParseInt(text, 10, 64) // 0 for the empty commit
	return time.Unix(seconds, 0)
}

// Short returns the commit as users know it.
func (c Commit) Short() string { return fmt.Sprintf("%.8s", c.Hash()) }

// Order says where a checkout stands in relation to another commit.
type Order int

// The orders.
const (
	Unordered Order = iota // one of the two is unknown, or that commit may be in the history that a shallow clone lacks
	Contains               // it has that commit in its history, or its changes after a squash or a rebase
	Behind                 // that commit descends from the checkout's
	Earlier                // git cannot connect the two, and the checkout's commit is not the later one
	Diverged               // each has commits that the other lacks
	Replaces               // as Diverged, but all that the checkout lacks was committed in its own clone
)
