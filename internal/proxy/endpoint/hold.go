package endpoint

import (
	"context"
	"time"

	"devctl/internal/base/backoff"
)

// Hold keeps the address on this machine until ctx ends, and returns the cause. It retries after every failure, because
// no other node takes care of the address meanwhile. It does not give the address back: the next holder takes it.
func (k Keeper) Hold(ctx context.Context) error {
	defer k.release()

	t := tenure{Keeper: k, waitingSince: time.Now()}
	retry := backoff.Backoff{Min: lookInterval, Max: 5 * time.Second}
	var lastError string
	for {
		pause, err := t.step(ctx)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}

		if err == nil {
			retry.Reset()
			lastError = ""
		} else {
			if err.Error() != lastError {
				k.Log.Warn("cannot move the address to this machine yet, retrying", "address", k.Address, "error", err)
			}
			lastError = err.Error()
			pause = retry.Next()
		}

		if err := backoff.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// tenure is the state of one call of Hold.
type tenure struct {
	Keeper
	holds          bool      // the cloud has confirmed the address, and File says so
	movedOnce      bool      // the address has been here, or a move was accepted
	waitingSince   time.Time // for the address to arrive
	moveAcceptedAt time.Time
	failedChecks   int // of the load balancer, in a row
}

// step looks where the address is, and acts on it. It returns the time until the next step.
func (t *tenure) step(ctx context.Context) (time.Duration, error) {
	if t.Serves != nil && t.Serves(ctx) != nil {
		t.failedChecks++
	} else {
		t.failedChecks = 0
	}

	address, err := t.Cloud.Address(ctx)
	switch {
	case t.failedChecks >= maxFailedChecks:
		t.standDown()
		return lookInterval, err
	case err != nil: // no answer does not mean that the address is elsewhere
		return lookInterval, err
	case address == t.Address:
		return guardInterval, t.noteArrival()
	default:
		t.noteLoss()
		return lookInterval, t.requestMove(ctx)
	}
}

// standDown lets another machine take the address.
func (t *tenure) standDown() {
	if !t.holds {
		return
	}

	t.Log.Warn("this machine's load balancer does not work, another machine may take the address", "address", t.Address)
	t.release()
	t.holds = false
}

// noteArrival reports that the address is here, unless that is known.
func (t *tenure) noteArrival() error {
	t.movedOnce = true
	t.moveAcceptedAt = time.Time{}
	if t.holds {
		return nil
	}

	waited := time.Since(t.waitingSince).Round(time.Millisecond)
	t.Log.Info("this machine holds the address", "address", t.Address, "after", waited)
	err := Report(t.File, t.Address)
	t.holds = err == nil
	return err
}

// noteLoss reports that the address has left, if it was here.
func (t *tenure) noteLoss() {
	if !t.holds {
		return
	}

	t.Log.Warn("the address was moved away", "address", t.Address)
	t.release()
	t.holds = false
	t.waitingSince = time.Now()
	if t.Elsewhere != nil {
		t.moveAcceptedAt = t.waitingSince // the new holder needs time to report it
	}
}

// requestMove asks the cloud for the address, unless a move is under way or another machine may hold it.
func (t *tenure) requestMove(ctx context.Context) error {
	if time.Since(t.moveAcceptedAt) < moveTimeout {
		return nil
	}
	if t.movedOnce && t.Elsewhere != nil && t.Elsewhere() {
		return nil
	}

	if err := t.Cloud.Move(ctx); err != nil {
		return err
	}
	t.moveAcceptedAt = time.Now()
	t.movedOnce = true
	return nil
}
