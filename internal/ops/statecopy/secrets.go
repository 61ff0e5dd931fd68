package statecopy

import (
	"fmt"
	"time"

	"devctl/internal/ops"
)

// newerSide says whose imported secrets have all changes.
type newerSide int

const (
	theCopy newerSide = iota
	thisMachine
	neither // both have changed them, or there is no common copy to tell from
)

// newerSecrets compares a machine's imported secrets with those of a copy. base is the last copy that both come from,
// or a zero one. Times cannot decide: a colleague may import an old value after the new one was set.
func newerSecrets(own Digests, base, copied Version) newerSide {
	related := base.StackID == copied.StackID
	switch {
	case own.Secrets == copied.Secrets, own.Secrets == base.Secrets, own.Secrets == "" && !related:
		return theCopy
	case related && copied.Secrets == base.Secrets:
		return thisMachine
	}
	return neither
}

// refuseSecrets leaves the choice between two sets of imported secrets to the user.
func (c Copies) refuseSecrets(copied Version) error {
	const text = "the imported secrets of stack %q differ from the servers' copy, " +
		"and devctl cannot tell which are newer: that copy was saved at %s by %s"
	err := fmt.Errorf(text, c.Stack, copied.Time.Format(time.RFC3339), copied.By)
	return ops.WithNext(err, "%s takes the servers' secrets and state; %s keeps your secrets for all machines",
		ImportCommand+" --force", ImportCommand+" --keep-secrets")
}
