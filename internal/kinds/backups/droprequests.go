package backups

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// keptDrops is how many ended drops stay in the status, for the clients that wait for them.
const keptDrops = 20

// Deletion is a user's request to delete a server or a volume.
type Deletion struct {
	api.DropSubject
	Created time.Time
	// Worthless is set if it has no data that belongs into backups.
	Worthless bool
	// Replaced is as in api.Drop.
	Replaced bool
	// Now marks a server as deleted. If it is nil, only the leader can delete the data.
	Now func() error
}

// SkipsBackup reports whether a request to delete something gives up its data.
func SkipsBackup(r *http.Request) bool { return r.URL.Query().Get("backup") == "false" }

// Delete answers a request to delete a server or a volume. It leaves that to the leader, which saves the data first,
// unless there is none or the request says so.
func Delete(c kind.Controller, w http.ResponseWriter, r *http.Request, s kind.State, what Deletion) error {
	drop := api.Drop{DropSubject: what.DropSubject, Created: what.Created, Replaced: what.Replaced}
	drop.NoBackup = what.Worthless || SkipsBackup(r)
	if !drop.NoBackup || what.Now == nil {
		return Begin(c, w, r, s, drop)
	}

	if _, _, err := admit(kind.Backups.In(s.Values).Drops, drop); err != nil {
		return err
	}
	if err := what.Now(); err != nil {
		return err
	}
	c.Record(r, "%s deleted", what.Title())

	drop.Begun = s.Time
	drop.Step = api.DropDone
	if slices.ContainsFunc(kind.Backups.In(s.Values).Drops, about(drop)) { // an earlier one would keep its name closed
		if err := Note(r.Context(), c.Store, func(b *api.BackupStatus) { putDrop(b, drop) }); err != nil {
			return c.Unavailable(r.Context(), err)
		}
	}
	return httpbody.OK(w, drop)
}

// postDrop lets the leader close the stack, and take its last backup.
func (k keeper) postDrop(w http.ResponseWriter, r *http.Request, s kind.State) error {
	if asked := r.URL.Query().Get("kind"); api.DropKind(asked) != api.DropStack {
		return kind.Refuse(http.StatusBadRequest, "", "cannot close %.40q: the kind must be %q", asked, api.DropStack)
	}
	if s.Deployment == nil {
		return kind.Refuse(http.StatusConflict, "Run `devctl up` first.", "nothing is deployed yet")
	}

	drop := api.Drop{DropSubject: api.WholeStack, Full: r.URL.Query().Get("full") == "true"}
	b := kind.Backups.In(s.Values)
	drop.Unused = s.NeverWorked && b.Last == nil && b.Imported.IsZero()
	return Begin(k.Controller, w, r, s, drop)
}

// Begin answers a request for a drop that the leader does alone.
func Begin(c kind.Controller, w http.ResponseWriter, r *http.Request, s kind.State, drop api.Drop) error {
	if drop.Does() == api.ActivityDeletion && !drop.NoBackup {
		if err := checkSavable(c, s, drop); err != nil { // the leader would first interrupt the clients
			return err
		}
	}

	drop.Holder = kind.Caller(r)
	stored, err := Start(r.Context(), c.Store, drop, s.Time)
	if err != nil {
		return c.Explain(r.Context(), err)
	}

	c.Record(r, "%s of %s requested", drop.Does(), drop.Title())
	return httpbody.OK(w, stored)
}

func checkSavable(c kind.Controller, s kind.State, drop api.Drop) error {
	if err := kind.CheckRecovered(s.Deployment); err != nil {
		return err
	}
	if c.Backups(s.Deployment) == nil {
		return backup.ErrNoPlace
	}
	if err := checkResponding(s, drop); err != nil {
		return &api.Error{Status: http.StatusFailedDependency, Message: err.Error()}
	}
	return nil
}

// Start stores a drop for the leader, and returns it. If the same one is running, it returns that, because clients repeat requests.
func Start(ctx context.Context, store kind.Store, drop api.Drop, now time.Time) (stored api.Drop, _ error) {
	drop.Begun = now
	drop.Step = api.DropWaiting
	err := kind.Backups.Update(ctx, store, func(b *api.BackupStatus) (err error) {
		var isNew bool
		if stored, isNew, err = admit(b.Drops, drop); isNew {
			putDrop(b, stored)
		}
		return err
	})
	return stored, err
}

// admit returns the drop that a request leads to. It refuses one for data that another drop has. Drops for other data wait in
// the runner.
func admit(all []api.Drop, next api.Drop) (_ api.Drop, isNew bool, _ error) {
	for _, earlier := range all {
		same := about(next)(earlier)
		isDeletion := next.Does() == api.ActivityDeletion
		isStuck := earlier.Step == api.DropInterrupted

		switch {
		case !earlier.Running():
			if same && next.Does() == api.ActivityMove && earlier.Reopening && leftBy(earlier) == next.Group.To {
				next.Group.Claimed = slices.Equal(earlier.Group.Names, next.Group.Names)
			}
		case !overlap(earlier.Subjects(), next.Subjects()):
		case same && isDeletion && next.NoBackup && (isStuck || earlier.Does() == api.ActivityDeletion): // the user gives the data up
		case same && isStuck && earlier.NoBackup && !next.Expires.IsZero(): // a backup would only have the mix
			next.NoBackup = true
			next.Partial = true
		case same && repeats(next, earlier):
			return earlier, false, nil
		default:
			return earlier, false, kind.RefuseDuring(earlier.Operation())
		}

		if same && earlier.Closes() { // it must not open in between
			next.Step = api.DropClosing
		}
	}
	return next, true, nil
}

// repeats reports whether two drops of the same data do the same. Those that a request writes never do.
func repeats(next, earlier api.Drop) bool {
	return next.Does() == earlier.Does() && next.Expires.IsZero() && (next.Group == nil || next.Group.To == earlier.Group.To)
}

// about returns a test for the drops with the same subject.
func about(d api.Drop) func(api.Drop) bool {
	return func(other api.Drop) bool { return other.DropSubject == d.DropSubject }
}

// putDrop replaces the drop of a subject, and forgets old ones that have ended.
func putDrop(b *api.BackupStatus, d api.Drop) {
	for i, old := range b.Drops {
		// The copy that a move has left must still go, and its node may be away for long.
		if node := leftBy(old); about(d)(old) && old.Reopening && node != "" && (d.Group == nil || d.Group.To != node) {
			b.Drops[i].Name += " on " + node
		}
	}
	b.Drops = append(slices.DeleteFunc(b.Drops, about(d)), d)

	surplus := len(b.Drops) - keptDrops
	b.Drops = slices.DeleteFunc(b.Drops, func(old api.Drop) bool {
		if surplus <= 0 || old.Running() || old.Closes() || old.Reopening {
			return false
		}
		surplus--
		return true
	})
}

// cancelDrops ends the drops that have not passed their last step. It reports whether there were any.
func cancelDrops(b *api.BackupStatus) bool {
	chosen := api.ToCancel(b.Drops, b.Backup.Running())
	for _, d := range chosen {
		switch stored := &b.Drops[indexOf(b.Drops, d)]; {
		case d.Step == api.DropInterrupted:
			open(stored)
		case d.Step == api.DropRestoring && !d.Between: // its holder must stop writing first
			stored.Problem = errCancelled.Error()
		default:
			end(stored, errCancelled)
		}
	}
	return len(chosen) > 0
}

func getDrops(w http.ResponseWriter, _ *http.Request, s kind.State) error {
	return httpbody.OK(w, append([]api.Drop{}, kind.Backups.In(s.Values).Drops...))
}

// dropConditions names what is closed.
func dropConditions(all []api.Drop) (out api.Conditions) {
	for _, d := range all {
		switch {
		case d.Kind == api.DropStack && d.Closes():
			c := api.CodeStackClosed.Of("", "`devctl destroy` has stopped the services and closed the databases for the last backup")
			out = append(out, c.WithNext("`devctl destroy` continues, and `devctl backup cancel` starts them again"))
		case d.Step == api.DropInterrupted:
			c := api.CodeHalfReplaced.Of(d.Name, "%s is half replaced, and takes no clients: %s", d.Title(), d.Problem)
			out = append(out, c.WithNext("%s", d.Operation().Next))
		case d.Closes():
			out = append(out, api.CodeDropping.Of("", "%s takes no clients until its %s has ended", d.Title(), d.Does()))
		}
	}
	return out
}

// dropLines turns the ends of drops into events.
func dropLines(v kind.View) (out kind.Status) {
	for _, d := range kind.Backups.In(v.Values).Drops {
		event := api.Event{Level: kind.Info}
		switch what := fmt.Sprintf("the %s of %s", d.Does(), d.Title()); {
		case d.Step == api.DropFailed:
			event.Level = kind.Warning
			event.Message = what + " has failed: " + d.Problem
		case d.Closes():
			event.Message = fmt.Sprintf("%s is closed for its %s", d.Title(), d.Does())
		case d.Running():
			continue
		default:
			event.Message = what + " is complete"
		}
		out.Lines = append(out.Lines, kind.Line{About: fmt.Sprintf("drop/%s/%s", d.Kind, d.Name), Event: event})
	}
	return out
}
