package postgresbackups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"devctl/api"
	"devctl/internal/backup/wal"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/postgres"
	"devctl/internal/postgres/pgbackrest"
)

// step is what a job does. Only setLogins changes the data of a server that runs.
type step string

const (
	checkVolume step = "check"   // fails until the copy has its volume
	nextFile    step = "next"    // answers with the oldest file in the outboxes, or else with a tail that is due
	markLog     step = "mark"    // makes a tail with all commits of the primary due
	awaitMark   step = "await"   // answers after a mark, or when the next round is due
	takeBase    step = "base"    // answers with a new base backup
	restoreData step = "restore" // restores data into the folder of a new archive
	setLogins   step = "logins"  // sets the passwords that the copies and the controllers use
)

// job is one step for one copy of a server.
type job struct {
	Step   step               `json:"step"`
	Server api.PostgresServer `json:"server"`
	Copy   api.PostgresCopy   `json:"copy"`
	// Stored is the last file of nextFile, once the backups have it.
	Stored *pgbackrest.File `json:"stored,omitempty"`
	// Refused is a tail that the place has not taken, as a store of 0.9.0 does during an upgrade. Its segment then ends.
	Refused *pgbackrest.File `json:"refused,omitempty"`
	// Newest is the end of the archive. With it, nextFile may answer with a tail.
	Newest *wal.Entry `json:"newest,omitempty"`
	// Tidy lets nextFile delete the data that a restore has replaced.
	Tidy    bool        `json:"tidy,omitempty"`
	Restore *restoreJob `json:"restore,omitempty"`
	Logins  string      `json:"logins,omitempty"` // the SQL of setLogins
}

type restoreJob struct {
	pgbackrest.Replay
	Image   string `json:"image"`
	SQL     string `json:"sql"`
	Archive string `json:"archive"`
}

// result is the first line of a node's answer.
type result struct {
	Error string           `json:"error,omitempty"`
	File  *pgbackrest.File `json:"file,omitempty"`  // for takeBase, its last segment
	Time  time.Time        `json:"time,omitzero"`   // of markLog
	Empty bool             `json:"empty,omitempty"` // of checkVolume: the copy has no data
}

// jobTimeout is the time limit for a step that moves at most one segment.
const jobTimeout = time.Minute

// run does a job. data writes what follows it, and use reads what follows the result. Both may be nil.
func (j job) run(ctx context.Context, c kind.Controller, s kind.State, data func(io.Writer) error, use func(result, io.Reader) error) error {
	node, live := s.Node(j.Copy.Node)
	if !live {
		return fmt.Errorf("%s does not respond", j.Copy.Node)
	}
	if j.Step != takeBase && j.Step != restoreData {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, jobTimeout)
		defer cancel()
	}
	answer, err := nodejob.Send(ctx, c.Nodes, node.Address, api.PostgresBackupsPort, nodejob.Body(j, data))
	if err != nil {
		return fmt.Errorf("ask %s: %w", node.Name, err)
	}
	defer answer.Close()
	var r result
	rest, err := nodejob.ReadLine(answer, &r)
	if err == nil && r.Error != "" {
		err = errors.New(r.Error)
	}
	if err != nil {
		return fmt.Errorf("on %s: %w", node.Name, err)
	}
	if use == nil {
		return nil
	}
	return use(r, rest)
}

// onPrimary does a job on the copy that is a server's primary now.
func onPrimary(ctx context.Context, c kind.Controller, s kind.State, one postgresservers.Server, do step, use func(result, io.Reader) error) error {
	if _, err := postgresservers.Observe(ctx, c, s, &one); err != nil {
		return fmt.Errorf("find its primary: %w", err)
	}

	primary, found := one.Primary()
	if !found {
		return errors.New("it has no primary; " + postgres.WayToPrimary(one.PostgresServer, postgres.Devctl))
	}
	return job{Step: do, Server: one.PostgresServer, Copy: primary}.run(ctx, c, s, nil, use)
}

// mark lets a server archive its commits now, and returns the time on its primary.
func mark(ctx context.Context, c kind.Controller, s kind.State, one postgresservers.Server) (at time.Time, err error) {
	err = onPrimary(ctx, c, s, one, markLog, func(r result, _ io.Reader) error {
		at = r.Time
		return nil
	})
	return at, err
}
