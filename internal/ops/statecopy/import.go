package statecopy

import (
	"context"
	"errors"
	"fmt"
	"os"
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

// Import gives this machine the state, the imported secrets and the backups' keys. Without force, it loses no change
// that only this machine has. It reports false if the machine already had all of it.
func (c Copies) Import(ctx context.Context, f *Fetched, force bool) (imported bool, err error) {
	if !force {
		needed, err := c.checkImport(ctx, f)
		if err != nil {
			return false, err
		}
		if !needed {
			return false, c.BackupKeys.AddAll(f.contents.BackupKeys)
		}
	}
	if err := c.State.ImportSecrets(f.contents.Secrets); err != nil {
		return false, err
	}
	if err := c.State.Import(ctx, f.contents.State, false); err != nil {
		return false, err
	}
	return true, c.accept(f.contents)
}

func (c Copies) checkImport(ctx context.Context, f *Fetched) (needed bool, err error) {
	own, err := c.digests(ctx)
	if err != nil {
		return false, ops.WithNext(err, "--force replaces the state without reading it")
	}
	if own.StackID == "" {
		return true, nil
	}
	known, err := c.history()
	if err != nil || known.includes(f.Version) {
		return false, err
	}
	last := known.last()
	losesState := own.State != last.State && own.State != f.Version.State
	losesSecrets := own.Secrets != last.Secrets && own.Secrets != f.Version.Secrets
	if len(known) == 0 { // it has never seen a copy, so only the times can tell
		losesSecrets = false
		if losesState && own.StackID == f.Version.StackID {
			losesState, err = c.State.IsNewer(ctx, f.contents.State)
		}
	}
	if losesState || losesSecrets {
		err = fmt.Errorf("import into stack %q: this machine has changes that the servers' copy lacks; nothing was changed", c.Stack)
		return false, ops.WithNext(err, "%s saves your state; then %s replaces it", "stack export FILE", ImportCommand+" --force")
	}
	return true, err
}

// adopt takes the rest of a copy whose state this machine has.
func (c Copies) adopt(ctx context.Context, f file, own Digests) error {
	all, err := f.open(ctx, c.Cipher)
	if err != nil {
		return err
	}
	if own.Secrets != f.Version.Secrets {
		known, err := c.history()
		if err != nil {
			return err
		}
		if neverCopied := len(known) == 0 && own.Secrets != ""; neverCopied { // the next copy gets them
			return c.accept(all)
		}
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
// Otherwise, the next command compares the two.
func (c Copies) Replaced(ctx context.Context, force bool) error {
	if err := os.RemoveAll(c.HistoryFile); err != nil || !force {
		return err
	}
	own, err := c.digests(ctx)
	if err != nil {
		return err
	}
	s, err := c.survey(ctx, c.Servers, own.StackID)
	if err != nil || s.newest == nil {
		return err
	}
	return c.setHistory(history{s.newest.Version})
}
