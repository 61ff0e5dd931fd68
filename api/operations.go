package api

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"devctl/internal/base/lists"
)

// Activity is what an Operation does.
type Activity string

// The activities.
const (
	ActivityBackup       Activity = "backup"
	ActivityVerification Activity = "verification"
	ActivityDeletion     Activity = "deletion"
	ActivityRestore      Activity = "restore"
	ActivityImport       Activity = "import"
	ActivitySave         Activity = "save" // before a database's new image
	ActivityMove         Activity = "move"
	ActivityTurn         Activity = "turn" // a node may go down
)

// DropTimeout is how long a Drop may take until it deletes, replaces or moves its data.
const DropTimeout = 24 * time.Hour

// Operation is long work that has not ended.
type Operation struct {
	Action Activity `json:"action"`
	// Subject names its data or its node, such as "Redis server cache".
	Subject string `json:"subject"`
	// Holder is who has asked for it, such as "alice on laptop". It is empty for the controllers, and if that is unknown.
	Holder   string    `json:"holder,omitempty"`
	Step     string    `json:"step"`
	Begun    time.Time `json:"begun,omitzero"`
	Deadline time.Time `json:"deadline,omitzero"`
	// Next names the command that finishes or cancels it. It is empty if it can only end by itself.
	Next string `json:"next,omitempty"`
}

// String names it, as in "the move of volume uploads by alice on laptop".
func (o Operation) String() string {
	text := fmt.Sprintf("the %s of %s", o.Action, o.Subject)
	if o.Holder != "" {
		text += " by " + o.Holder
	}
	return text
}

const cancelHint = "`devctl backup cancel` cancels it"

// Operations returns the unfinished drops, restores, backups and verifications.
func (b BackupStatus) Operations() (all []Operation) {
	for _, d := range b.Drops {
		if d.Running() || d.Closes() || d.Reopening {
			all = append(all, d.Operation())
		}
	}

	if t := b.Restore; t.Running() && !t.Replace { // otherwise it has a drop
		all = append(all, Operation{Action: ActivityRestore, Subject: DropCluster.Named("").Title(), Step: t.Progress(), Begun: t.Begun})
	}
	if t := b.Backup; t.Running() {
		step := cmp.Or(t.Step, "copying")
		if t.Keys < t.Of {
			step = t.Progress()
		}
		all = append(all, Operation{Action: ActivityBackup, Subject: WholeStack.Title(), Step: step, Begun: t.Begun, Next: cancelHint})
	}
	if t := b.Verify; t.Running() {
		all = append(all, Operation{Action: ActivityVerification, Subject: "backup " + t.Backup, Step: "reading", Begun: t.Begun})
	}
	return all
}

// Operation describes a drop that has work left.
func (d Drop) Operation() Operation {
	o := Operation{Action: d.Does(), Subject: d.Title(), Holder: d.Holder, Step: string(d.Step), Begun: d.Begun}
	if d.Group != nil {
		o.Subject = DropVolume.Named(strings.Join(d.Group.Names, ", ")).Title()
	}

	switch {
	case d.Step == DropInterrupted && d.NoBackup:
		o.Next = d.again() + " finishes it, and `devctl backup cancel` opens the data as it is"
	case d.Step == DropInterrupted:
		o.Next = "the controllers keep trying to undo it, and `devctl backup cancel` opens the data as it is"
	case d.Step == DropDone && d.Closes():
		o.Step = "closed"
		o.Next = "`devctl destroy` finishes it, and " + cancelHint
	case !d.Running():
		o.Step = "cleaning up"
	case d.Cancellable():
		o.Deadline = d.Begun.Add(DropTimeout)
		o.Next = cancelHint
	}
	return o
}

// Cancellable reports whether a user can still end it.
func (d Drop) Cancellable() bool {
	return (d.Running() || d.Closes()) && d.Step != DropDeleting && d.Step != DropSwitching && d.Step != DropUndoing
}

// ToCancel returns the drops that a cancel ends. It only opens half-replaced data if nothing else runs, not even a backup.
func ToCancel(all []Drop, backupRuns bool) []Drop {
	all = lists.Filter(all, Drop.Cancellable)
	if others := lists.Filter(all, func(d Drop) bool { return d.Step != DropInterrupted }); len(others) > 0 || backupRuns {
		return others
	}
	return all
}
