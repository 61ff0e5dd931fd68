package statecopy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"devctl/internal/clouds/servers/statestore"
	"devctl/internal/ops"
)

// Held is a stack that one command may change.
type Held struct {
	// Unsure says why too few servers have answered. Then another machine may have changed the stack, or be changing it.
	Unsure error
	// HasState is set if this machine had a state.
	HasState bool

	copies Copies
	lock   *statestore.Lock
	seen   survey
	first  bool // Save has written the stack's first copy
	stale  bool // the servers' copy has a former passphrase
}

// Hold locks the servers, and refuses a missing or older state.
func (c Copies) Hold(ctx context.Context, locker statestore.Locker) (_ *Held, err error) {
	lock, err := c.lock(ctx, locker)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			lock.Release()
		}
	}()
	own, err := c.digests(ctx)
	if err != nil {
		return nil, err
	}
	h := &Held{copies: c, lock: lock, HasState: own.StackID != ""}
	if h.seen, err = c.survey(ctx, lock.Servers, own.StackID); err != nil {
		return nil, err
	}
	if 2*len(h.seen.found) <= len(c.Servers) {
		h.Unsure = errors.Join(lock.Away, h.seen.away)
	}
	behind, err := c.compare(h.seen, own)
	if behind {
		err = c.adopt(ctx, *h.seen.newest, own)
	}
	if err != nil {
		return nil, err
	}
	return h, nil
}

func (c Copies) lock(ctx context.Context, locker statestore.Locker) (*statestore.Lock, error) {
	lock, err := locker.Lock(ctx, c.Servers)
	if busy, is := errors.AsType[*statestore.BusyError](err); is {
		return nil, ops.WithNext(fmt.Errorf("stack %q is being changed by %w", c.Stack, busy),
			"wait for it; if its machine is lost, the lock ends within a minute")
	}
	return lock, err
}

// Release unlocks the servers.
func (h *Held) Release() { h.lock.Release() }

// WroteFirst reports whether the servers had no copy before.
func (h *Held) WroteFirst() bool { return h.first }

// Reencrypt saves a new version with copies that have another passphrase. A machine with the former one cannot open it, and
// so cannot replace it.
func (h *Held) Reencrypt(ctx context.Context, with Copies) error {
	h.copies = with
	h.stale = true
	return h.Save(ctx)
}

// Save gives each server a copy of this machine's state, unless it has it. It writes nothing if Unsure is set, because
// that state may be an older one.
func (h *Held) Save(ctx context.Context) error {
	if h.Unsure != nil {
		return nil
	}
	c := h.copies
	own, err := c.digests(ctx)
	if err != nil || own.StackID == "" {
		return err
	}
	known, err := c.history()
	if err != nil {
		return err
	}
	if last := known.last(); last.Digests != own || h.stale {
		next := Version{Digests: own, Serial: 1, Time: c.Now().UTC().Truncate(time.Second), By: c.Who}
		if last.StackID == own.StackID {
			next.Serial = last.Serial + 1
		}
		known = known.with(next)
		if err := c.setHistory(known); err != nil { // first, or this machine could take its own copy for another's
			return err
		}
		h.stale = false
	}
	var lacking []*statestore.Found
	for n, found := range h.seen.found {
		if f, err := parseFile(found.Data); err != nil || !f.Version.is(known.last()) {
			lacking = append(lacking, &h.seen.found[n])
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	data, err := c.pack(ctx, known)
	if err != nil {
		return err
	}
	return h.write(ctx, lacking, own.StackID, data)
}

func (h *Held) write(ctx context.Context, to []*statestore.Found, stackID string, data []byte) error {
	written, failures := make([]bool, len(to)), make([]error, len(to))
	var writing sync.WaitGroup
	for n, server := range to {
		writing.Go(func() { written[n], failures[n] = server.Replace(ctx, stackID, data) })
	}
	writing.Wait()
	if h.seen.newest == nil && slices.Contains(written, true) {
		h.first = true
	}
	return errors.Join(failures...)
}

// pack returns the file for the last version of a history.
func (c Copies) pack(ctx context.Context, known history) (data []byte, err error) {
	all := contents{Header: header{format, c.Project, c.Stack, known.last()}, History: known}
	if all.State, err = c.State.Export(ctx); err != nil {
		return nil, err
	}
	if all.Secrets, err = c.State.ExportSecrets(); err != nil {
		return nil, err
	}
	if all.BackupKeys, err = c.BackupKeys.All(); err != nil {
		return nil, err
	}
	return all.seal(ctx, c.Cipher)
}
