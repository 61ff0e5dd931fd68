package driver

import (
	"context"

	"devctl/stacks"
)

// Setup describes what an account needs before a stack is created. All of it outlives the stack.
type Setup struct {
	Project    string
	Spec       *stacks.Spec
	BackupDays int
	CI         *Jobs // nil: no role for CI
}

// Jobs are the jobs of one repository that may sign in with OpenID Connect.
type Jobs struct {
	Issuer     string   // host
	Repository string   // path
	Subjects   []string // patterns, in which * stands for any text
	Ref        string   // the claim "ref" of their tokens, if the subjects lack the branch
	Risks      []string // who else may get these subjects
}

// SetupAccount is an Account that can be prepared for a stack.
type SetupAccount interface {
	// PlanSetup returns the steps for backups and CI. It changes nothing.
	PlanSetup(ctx context.Context, s Setup) ([]Step, error)
	// Expiry returns the rule that deletes the old backups of a stack.
	Expiry(spec *stacks.Spec) Expiry
}

// Expiry is the rule that devctl has given to a bucket, as far as it applies to one stack. The user's own rules stay
// as they are.
type Expiry interface {
	// Suspend keeps the stack's backups, however old they get.
	Suspend(ctx context.Context) error
	Suspended(ctx context.Context) (bool, error)
	// Resume deletes all backups that are older than days, from then on.
	Resume(ctx context.Context, days int) error
}

// Step prepares one thing. If it is interrupted, the next plan has a step that completes it.
type Step struct {
	Action    Action                      `json:"action"`
	What      string                      `json:"what"`
	Details   string                      `json:"details"`
	Warnings  []string                    `json:"warnings,omitempty"`
	Variables []string                    `json:"variables,omitempty"` // for CI, as NAME=value
	Run       func(context.Context) error `json:"-"`                   // nil for Keep
}

// Action is what a Step does.
type Action string

// The actions.
const (
	Create Action = "create"
	Update Action = "update"
	Keep   Action = "keep"
)
