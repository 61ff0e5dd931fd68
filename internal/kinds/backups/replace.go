package backups

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

const (
	// holdTime is how long a drop outlives the request that writes its data.
	holdTime = time.Minute
	// openTimeout is how long that request waits until clients can connect again.
	openTimeout = 30 * time.Second
)

var errNoRenewal = errors.New("its controller has lost etcd")

// Replacement is a restore or an import that overwrites data.
type Replacement struct {
	api.DropSubject
	Holder   string
	From     string // the backup; empty for an import
	NoBackup bool
	Atomic   bool // a failure leaves the data as it was, and the change ends even if the client leaves
	// Continues and More are for files that come in several requests: an earlier one has sent keys, and a later one follows.
	Continues, More bool
}

// Replacing returns the Replacement of a request. from is empty for an import.
func Replacing(r *http.Request, subject api.DropSubject, from string) Replacement {
	return Replacement{DropSubject: subject, Holder: kind.Caller(r), From: from, NoBackup: r.URL.Query().Get("save") == "false"}
}

// Replace calls overwrite once the leader has closed the data, saved it, and checked that copy. Then it opens the data again. If
// overwrite fails, the leader brings the saved data back first.
func Replace(ctx context.Context, c kind.Controller, what Replacement, overwrite func(context.Context) error) error {
	drop, err := beginReplacing(ctx, c, what)
	if err != nil {
		return c.Explain(ctx, err)
	}

	held, release := hold(context.WithoutCancel(ctx), c, drop)
	outliveRequest := context.AfterFunc(ctx, release)
	err = awaitSaved(held, c, drop)
	if what.Atomic {
		outliveRequest()
	} else if err == nil {
		err = changeDrop(held, c.Store, drop, func(stored *api.Drop) { stored.Partial = true })
	}
	if err == nil {
		err = overwrite(held)
	}
	if err != nil && held.Err() != nil && !errors.As(err, new(*api.Error)) {
		err = kind.Refuse(http.StatusConflict, "", "%s has stopped: %v", drop.Operation(), context.Cause(held))
	}
	release()

	if err == nil && what.More {
		return c.Explain(ctx, changeDrop(ctx, c.Store, drop, func(stored *api.Drop) { stored.Between = true }))
	}
	return endReplacing(ctx, c, drop, err)
}

// RefuseUnsaved returns the answer to a restore that cannot save what it would replace.
func RefuseUnsaved(subject api.DropSubject, why string) error {
	return kind.Refuse(http.StatusConflict, "Try again. --no-backup replaces the data without a backup.",
		"nothing was replaced, because %s cannot be backed up first: %s", subject.Title(), why)
}

// beginReplacing stores the drop. It waits until an earlier replacement has ended or is undone, because clients repeat requests.
func beginReplacing(ctx context.Context, c kind.Controller, what Replacement) (api.Drop, error) {
	drop := api.Drop{DropSubject: what.DropSubject, Holder: what.Holder, From: what.From, NoBackup: what.NoBackup, Restore: true, Replaced: true}
	if what.From == "" {
		drop.Action = api.ActivityImport
	}

	for {
		s, err := c.Look(ctx)
		if err != nil {
			return drop, err
		}

		earlier, _ := lists.Find(kind.Backups.In(s.Values).Drops, about(drop))
		switch {
		case earlier.Between && isUnderWay(earlier) && earlier.From == what.From && earlier.Holder == what.Holder:
			return earlier, changeDrop(ctx, c.Store, earlier, func(stored *api.Drop) {
				stored.Between = false
				stored.Expires = s.Time.Add(holdTime)
			})
		case what.Continues:
			return drop, kind.Refuse(http.StatusConflict, "Run the command again.", "the restore of %s has been interrupted", drop.Title())
		case earlier.Expires.IsZero() || !earlier.Running() || earlier.Step == api.DropInterrupted:
			drop.Expires = s.Time.Add(holdTime)
			return Start(ctx, c.Store, drop, s.Time)
		}

		if err := backoff.Sleep(ctx, dropPause); err != nil {
			return drop, err
		}
	}
}

// hold keeps a drop from expiring. The context ends if the drop does or is cancelled, and well before it would expire.
func hold(ctx context.Context, c kind.Controller, d api.Drop) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	expiry := time.AfterFunc(holdTime/2, func() { cancel(errNoRenewal) })

	go func() {
		defer expiry.Stop()
		var renewed time.Time
		for range backoff.Ticks(ctx, pause) {
			asked := time.Now()
			s, err := c.Look(ctx)
			if err != nil {
				continue
			}

			all := kind.Backups.In(s.Values).Drops
			if at := indexOf(all, d); at < 0 || all[at].Problem != "" {
				cancel(errCancelled)
			} else if asked.Sub(renewed) > holdTime/6 &&
				changeDrop(ctx, c.Store, d, func(stored *api.Drop) { stored.Expires = s.Time.Add(holdTime) }) == nil {
				renewed = asked
				expiry.Reset(holdTime*3/4 - time.Since(asked))
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// awaitSaved waits until the leader allows the writes.
func awaitSaved(ctx context.Context, c kind.Controller, d api.Drop) error {
	for {
		ended := ctx.Err() != nil // a failure of the drop also ends ctx
		switch now, err := lookUp(context.WithoutCancel(ctx), c, d); {
		case err == nil && now.Problem != "" && !now.NoBackup && now.Problem != errCancelled.Error():
			return RefuseUnsaved(d.DropSubject, now.Problem)
		case ended:
			return kind.Refuse(http.StatusConflict, "", "nothing was replaced in %s: %v", d.Title(), context.Cause(ctx))
		case err == nil && now.Step == api.DropRestoring && now.Problem == "":
			return nil
		}
		_ = backoff.Sleep(ctx, dropPause) // the next round says why it has ended
	}
}

// endReplacing ends the drop, also if the client has left, and waits until the data takes clients again. It returns the
// request's answer.
func endReplacing(ctx context.Context, c kind.Controller, d api.Drop, failure error) error {
	err := insist(context.WithoutCancel(ctx), c, holdTime/2, func(kind.State) error {
		err := changeDrop(context.WithoutCancel(ctx), c.Store, d, func(stored *api.Drop) { end(stored, failure) })
		if errors.Is(err, errOvertaken) {
			return nil
		}
		return err
	})
	if err != nil {
		return cmp.Or(failure, kind.Refuse(http.StatusConflict, "`devctl status` shows its state.", "cannot end %s: %v", d.Operation(), err))
	}

	var now api.Drop
	err = insist(ctx, c, openTimeout, func(s kind.State) error {
		now, _ = lists.Find(kind.Backups.In(s.Values).Drops, func(other api.Drop) bool { return indexOf([]api.Drop{other}, d) == 0 })
		if now.Step != "" && (now.Running() && now.Step != api.DropInterrupted || now.Reopening) {
			return errors.New("it refuses clients")
		}
		return checkClosed(s, d) // the proxies have its port again
	})
	if err != nil && ctx.Err() == nil {
		c.Log.Warn("data is still closed after its restore", "subject", d.Title(), "error", err)
	}

	if failure == nil && now.Problem != "" { // it has expired at the last moment, and is undone
		return kind.Refuse(http.StatusConflict, "Run the command again.", "%s has failed: %s", d.Operation(), now.Problem)
	}
	return failure
}
