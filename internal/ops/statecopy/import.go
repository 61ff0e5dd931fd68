package statecopy

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers/statestore"
	"devctl/internal/ops"
)

// Fetched is the newest copy on the servers that respond.
type Fetched struct {
	Version Version
	// Doubt says why there may be a newer one, or is nil.
	Doubt error

	file     file
	contents contents
}

// Fetch reads the copy. It refuses while another command changes the stack.
func (c Copies) Fetch(ctx context.Context, locker statestore.Locker) (*Fetched, error) {
	lock, err := c.lock(ctx, locker)
	if err != nil {
		return nil, err
	}
	defer lock.Release()
	s, err := c.survey(ctx, lock.Servers, "")
	if err != nil {
		return nil, err
	}
	away := errors.Join(lock.Away, s.away)
	switch {
	case s.newest != nil:
	case len(s.running) > 0:
		return nil, c.missing(s)
	case away != nil:
		return nil, fmt.Errorf("fetch the state of stack %q: %w", c.Stack, away)
	default:
		return nil, ops.WithNext(fmt.Errorf("the servers in the spec run no stack %q", c.Stack),
			"%s creates it, %s creates it from a backup", "up", "recover")
	}
	f := &Fetched{Version: s.newest.Version, file: *s.newest}
	if 2*(len(s.found)-len(s.damaged)) <= len(c.Servers) {
		f.Doubt = away
		if len(s.damaged) > 0 {
			f.Doubt = errors.Join(away, fmt.Errorf("%s: %w", strings.Join(s.damaged, ", "), errDamaged))
		}
	}
	return f, nil
}

// Decrypt must succeed before Import. Its error is a *LockedError if the cipher has another key.
func (f *Fetched) Decrypt(ctx context.Context, with driver.Cipher) (err error) {
	f.contents, err = f.file.open(ctx, with)
	return err
}

// State returns the exported state.
func (f *Fetched) State() []byte { return f.contents.State }

// ImportOptions decide what Import cannot.
type ImportOptions struct {
	Force       bool // drops the changes that only this machine has
	KeepSecrets bool // keeps this machine's imported secrets, also with Force; its next copy has them
}

// Imported says what Import has replaced.
type Imported struct{ State, Secrets bool }

// Import gives this machine the state, the imported secrets and the backups' keys. Without Force, it loses no change
// that only this machine has.
func (c Copies) Import(ctx context.Context, f *Fetched, o ImportOptions) (Imported, error) {
	if o.KeepSecrets && f.Version.Secrets != "" {
		if err := c.checkHasSecrets(); err != nil {
			return Imported{}, err
		}
	}

	replace := Imported{State: true, Secrets: !o.KeepSecrets}
	if !o.Force {
		var err error
		if replace, err = c.planImport(ctx, f, o.KeepSecrets); err != nil {
			return Imported{}, err
		}
	}
	if !replace.State {
		return replace, c.BackupKeys.AddAll(f.contents.BackupKeys)
	}
	if replace.Secrets {
		if err := c.State.ImportSecrets(f.contents.Secrets); err != nil {
			return Imported{}, err
		}
	}
	if err := c.State.Import(ctx, f.contents.State, false); err != nil {
		return Imported{}, err
	}
	return replace, c.accept(f.contents)
}

// checkHasSecrets refuses to keep an empty set of secrets. Its next copy would delete those of all colleagues.
func (c Copies) checkHasSecrets() error {
	own, err := c.State.Secrets()
	if err != nil || len(own) > 0 {
		return err
	}
	const text = "import into stack %q: this machine has no imported secrets, so --keep-secrets would delete " +
		"those of your colleagues; nothing was changed"
	return ops.WithNext(fmt.Errorf(text, c.Stack), "%s takes theirs", ImportCommand)
}

// planImport returns what the copy must replace, or refuses to lose a change.
func (c Copies) planImport(ctx context.Context, f *Fetched, keepSecrets bool) (Imported, error) {
	own, err := c.digests(ctx)
	if err != nil {
		return Imported{}, ops.WithNext(err, "--force replaces the state without reading it")
	}
	if own.StackID == "" {
		return Imported{State: true, Secrets: !keepSecrets}, nil
	}
	known, err := c.history()
	if err != nil || known.includes(f.Version) {
		return Imported{}, err
	}
	base := known.base(f.contents.History)
	newer := newerSecrets(own, base, f.Version)
	if keepSecrets {
		newer = thisMachine
	}
	losesState := own.State != base.State && own.State != f.Version.State
	if losesState && base.State == "" && own.StackID == f.Version.StackID { // only the times can tell
		if losesState, err = c.State.IsNewer(ctx, f.contents.State); err != nil {
			return Imported{}, err
		}
	}
	switch {
	case losesState:
		return Imported{}, c.refuseLoss(newer)
	case newer == neither:
		return Imported{}, c.refuseSecrets(f.Version)
	}
	return Imported{State: true, Secrets: newer == theCopy}, nil
}

// refuseLoss says how to give up a state that has changes of its own.
func (c Copies) refuseLoss(secrets newerSide) error {
	const text = "import into stack %q: this machine has changes that the servers' copy lacks; nothing was changed"
	next := "%s saves your state; then %s replaces it"
	if secrets != theCopy {
		next += ", and also your imported secrets unless you add --keep-secrets"
	}
	return ops.WithNext(fmt.Errorf(text, c.Stack), next, "stack export FILE", ImportCommand+" --force")
}

// review opens a copy that this machine will continue from, and reports whether its imported secrets must replace the
// machine's. It refuses if either may be newer.
func (c Copies) review(ctx context.Context, f file, own Digests) (all contents, takeSecrets bool, err error) {
	all, err = f.open(ctx, c.Cipher)
	if errors.As(err, new(*LockedError)) {
		err = ops.WithNext(err, "if the stack has a new passphrase, %s asks for it", ImportCommand)
	}
	if err != nil {
		return all, false, err
	}
	known, err := c.history()
	if err != nil {
		return all, false, err
	}
	newer := newerSecrets(own, known.base(all.History), f.Version)
	if newer == neither {
		return all, false, c.refuseSecrets(f.Version)
	}
	return all, newer == theCopy && own.Secrets != f.Version.Secrets, nil
}

// adopt takes all of a copy except its state.
func (c Copies) adopt(ctx context.Context, f file, own Digests) error {
	all, takeSecrets, err := c.review(ctx, f, own)
	if err != nil {
		return err
	}
	if takeSecrets {
		if err := c.State.ImportSecrets(all.Secrets); err != nil {
			return err
		}
	}
	return c.accept(all)
}

// accept notes that this machine continues from a copy.
func (c Copies) accept(all contents) error {
	if err := c.BackupKeys.AddAll(all.BackupKeys); err != nil {
		return err
	}
	return c.setHistory(all.History)
}

// Replaced notes that the state now comes from a file. With force, it counts as newer than the servers' copy.
// Otherwise, the next command compares the two. A file has no imported secrets, so force does not make them newer.
func (c Copies) Replaced(ctx context.Context, force bool) error {
	known, _ := c.history() // without it, devctl only asks more often
	if err := c.setHistory(known.withoutStates()); err != nil {
		return err
	}
	own, err := c.digests(ctx)
	if err != nil {
		return err
	}
	if own.Secrets == "" { // the stack may have been deleted here, which is not a change of its secrets
		if err := c.setHistory(nil); err != nil {
			return err
		}
	}
	if !force {
		return nil
	}
	s, err := c.survey(ctx, c.Servers, own.StackID)
	if err != nil || s.newest == nil {
		return err
	}
	if newest := s.newest.Version; newest.StackID != own.StackID || newest.Secrets == own.Secrets {
		return c.setHistory(history{newest})
	}
	return c.adopt(ctx, *s.newest, own)
}
