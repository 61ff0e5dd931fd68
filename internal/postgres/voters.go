package postgres

import (
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"
)

// voterTimeout limits a login to a replica together with its answer.
const voterTimeout = 5 * time.Second

// askVoters asks all replicas that confirm commits at once. The answers have the order of c.voters.
func askVoters[T any](
	ctx context.Context, a Admin, c Cluster, ask func(Session, context.Context) (T, error),
) ([]T, error) {
	ctx, cancel := context.WithTimeout(ctx, voterTimeout)
	defer cancel()
	answers := make([]T, len(c.voters))
	var all errgroup.Group
	for i, name := range c.voters {
		all.Go(func() error {
			address, err := c.members[name].address()
			if err != nil {
				return err
			}
			session, err := a.Connect(ctx, address)
			if err != nil {
				return err
			}
			defer session.Close(ctx)
			answers[i], err = ask(session, ctx)
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return nil, fmt.Errorf("ask the replicas: %w", err)
	}
	return answers, nil
}

// address returns the IPv4 address of a copy's node. It is safe in a command.
func (r report) address() (string, error) {
	parsed, err := url.Parse(r.URL)
	if err != nil {
		return "", fmt.Errorf("read the address of a member: %w", err)
	}
	address, err := netip.ParseAddr(parsed.Hostname())
	if err != nil || !address.Is4() {
		return "", fmt.Errorf("a member reports %.80q, which has no IPv4 address", r.URL)
	}
	return address.String(), nil
}

// noResponse is a command that succeeds unless a server answers within 2 s. A refused login is an answer.
const noResponse = "%s/pg_isready --quiet --timeout=2 --host=%s --port=%d --dbname=sslmode=disable; test $? = 2"

// hearsNothing is true on a replica that follows a primary, and has no recent message from it.
const hearsNothing = `SELECT current_setting('primary_conninfo') <> '' AND NOT EXISTS (
	SELECT FROM pg_stat_wal_receiver WHERE last_msg_receipt_time > clock_timestamp() - interval '2 s')`

// hasLost reports whether a replica cannot reach its primary. It has to try, because an idle primary sends nothing.
func (s Session) hasLost(ctx context.Context, primary report) (bool, error) {
	address, err := primary.address()
	if err != nil {
		return false, err
	}
	probe := fmt.Sprintf(noResponse, Bin, address, Port(s.Server))
	rows, err := s.query(ctx, "COPY (SELECT 1 WHERE false) TO PROGRAM "+literal(probe)+"; "+hearsNothing)
	const programFailed = "38000"
	if hasCode(err, programFailed) {
		return false, nil
	}
	return err == nil && rows[0][0] == "t", err
}

// disconnected is true on a replica that gets no more WAL. Unlike pg_stat_wal_receiver, pg_stat_activity also has a
// receiver that is still connecting. After a restart, the received position is NULL until the WAL on disk is replayed.
const disconnected = `SELECT pg_is_in_recovery() AND current_setting('primary_conninfo') = ''
	AND NOT EXISTS (SELECT FROM pg_stat_activity WHERE backend_type = 'walreceiver')
	AND pg_last_wal_receive_lsn() IS NOT NULL`

// notFinal is the position of a replica that may still get WAL.
const notFinal int64 = 0

// finalPosition returns the end of a replica's WAL, or notFinal.
func (s Session) finalPosition(ctx context.Context) (int64, error) {
	rows, err := s.query(ctx, disconnected)
	if err != nil || rows[0][0] != "t" {
		return notFinal, err
	}
	rows, err = s.query(ctx, "SELECT greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn()) - '0/0'::pg_lsn")
	if err != nil {
		return notFinal, err
	}
	return strconv.ParseInt(rows[0][0], 10, 64)
}
