package postgres

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/internal/base/backoff"
)

// SwitchOver asks the primary on the node with this address to let a replica take over, and waits for Patroni's result.
func (a Admin) SwitchOver(ctx context.Context, client http.RoundTripper, address string, from, to int) error {
	body := fmt.Sprintf(`{"leader": %q, "candidate": %q}`, member(from), member(to))
	if err := a.post(ctx, client, address, "/switchover", body); err != nil {
		return fmt.Errorf("ask for a switchover: %w", err)
	}
	return nil
}

// Checkpoint writes now what a stop would have to write while clients wait.
func (s Session) Checkpoint(ctx context.Context) error {
	if err := s.exec(ctx, "CHECKPOINT"); err != nil {
		return fmt.Errorf("make a checkpoint: %w", err)
	}
	return nil
}

const (
	// walMargin is the room that FillSegment leaves for the clients' last commits.
	walMargin = 1 << 20
	// walPiece is small, because the clients' commits reach the replicas after it.
	walPiece = 256 << 10
)

const leftInSegment = `SELECT setting::int - (pg_current_wal_insert_lsn() - '0/0') % setting::int
	FROM pg_settings WHERE name = 'wal_segment_size'`

// FillSegment nearly fills the current file of the WAL with messages that change nothing. A primary that stops pads
// this file, and no replica takes over before it has received all of that.
func (s Session) FillSegment(ctx context.Context) error {
	for before := 1 << 30; ; {
		rows, err := s.query(ctx, leftInSegment)
		if err != nil {
			return fmt.Errorf("read the position in the WAL: %w", err)
		}
		left, _ := strconv.Atoi(rows[0][0]) // it is an integer
		if left <= walMargin || left > before {
			return nil
		}
		before = left
		if err := s.exec(ctx, fmt.Sprintf("SELECT pg_logical_emit_message(true, 'devctl', repeat(' ', %d))", walPiece)); err != nil {
			return fmt.Errorf("fill the WAL: %w", err)
		}
	}
}

// atWork finds the clients that run a transaction, or have just connected for one.
const atWork = `SELECT 1 FROM pg_stat_activity WHERE backend_type = 'client backend' AND usename <> current_user
	AND (state <> 'idle' AND xact_start > clock_timestamp() - interval '3 s' OR backend_start > clock_timestamp() - interval '100 ms')`

const pollPause = 20 * time.Millisecond

// AwaitQuiet waits for a limited time until no client is at work. It ignores long transactions.
func (s Session) AwaitQuiet(ctx context.Context, limit time.Duration) error {
	for begun := time.Now(); time.Since(begun) < limit; {
		rows, err := s.query(ctx, atWork)
		if err != nil {
			return fmt.Errorf("look for transactions: %w", err)
		}
		if len(rows) == 0 || backoff.Sleep(ctx, pollPause) != nil {
			break
		}
	}
	return context.Cause(ctx)
}

// AwaitStop returns when the copy has ended this session.
func (s Session) AwaitStop(ctx context.Context) error {
	for s.conn.WaitForNotification(ctx) == nil {
	}
	return context.Cause(ctx)
}

// AwaitPrimary returns the first of these addresses whose copy takes writes.
func (a Admin) AwaitPrimary(ctx context.Context, addresses []string) (string, error) {
	found := make(chan string, len(addresses))
	searching, stop := context.WithCancel(ctx)
	var all errgroup.Group
	defer all.Wait()
	defer stop()
	for _, address := range addresses {
		all.Go(func() error {
			for !a.awaitPromotion(searching, address) {
				if err := backoff.Sleep(searching, 10*pollPause); err != nil {
					return err
				}
			}
			found <- address
			return nil
		})
	}
	select {
	case address := <-found:
		return address, nil
	case <-ctx.Done():
		return "", fmt.Errorf("wait for a primary: %w", context.Cause(ctx))
	}
}

// awaitPromotion reports whether a copy has left recovery. It gives up if the copy does not run.
func (a Admin) awaitPromotion(ctx context.Context, address string) bool {
	s, err := a.Connect(ctx, address)
	if err != nil {
		return false
	}
	defer s.Close(ctx)
	for {
		rows, err := s.query(ctx, "SELECT pg_is_in_recovery()")
		if err != nil || rows[0][0] == "f" || backoff.Sleep(ctx, pollPause) != nil {
			return err == nil && rows[0][0] == "f"
		}
	}
}
