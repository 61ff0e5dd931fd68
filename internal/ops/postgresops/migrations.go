package postgresops

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
)

// Migrations keeps the services of a database away from imported data until their migrations have run on it. The
// controllers do the work, so it continues without the command.
type Migrations struct {
	Stack    ops.Stack
	Database string
	Users    []string // the services that use it

	tasks []string // those of them that run again
}

func (m *Migrations) cause() string { return "the import into " + m.Database }

func (m *Migrations) send(ctx context.Context, hold bool) (api.Pause, error) {
	return ops.Ask(ctx, func(ctx context.Context) (api.Pause, error) {
		return m.Stack.API.Pause(ctx, api.PauseRequest{Cause: m.cause(), Services: m.Users, Hold: hold})
	})
}

// renewEvery is the time between two requests while the services stop. Each one writes to etcd.
const renewEvery = 500 * time.Millisecond

// Pause returns once the services have stopped. Without migrations, they keep running.
func (m *Migrations) Pause(ctx context.Context) error {
	if len(m.Users) == 0 {
		return nil
	}

	for {
		pause, err := m.send(ctx, true)
		if err != nil {
			return err
		}
		if m.tasks = pause.Migrations; len(pause.Running) == 0 {
			return nil
		}
		m.Stack.Show.Wait(strings.Join(pause.Running, ", ") + " to stop")
		if !m.Stack.Pause(ctx, renewEvery) {
			return context.Cause(ctx)
		}
	}
}

// releaseTimeout is how long an interrupted command tries to end its hold, which also expires.
const releaseTimeout = 10 * time.Second

// Release lets the migrations run. It must follow Pause, also after an error.
func (m *Migrations) Release(ctx context.Context) error {
	if len(m.tasks) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	if _, err := m.send(ctx, false); err != nil {
		return ops.WithNext(err, "the migrations start by themselves within a minute: %s shows them", "status")
	}
	return nil
}

// migrationTimeout is longer than any command, whose own limit applies.
const migrationTimeout = 365 * 24 * time.Hour

// Await returns once the migrations have succeeded, and the services run again.
func (m *Migrations) Await(ctx context.Context) error {
	if len(m.tasks) == 0 {
		return nil
	}

	names := strings.Join(m.tasks, ", ")
	m.Stack.Show.Start("Running " + names)
	_, err := m.Stack.Wait(ctx, ops.Goal{
		Who: "database " + m.Database, Until: "its migrations have run, and its services have started",
		Timeout: migrationTimeout, Quick: true, Fits: m.hasEnded, Vain: m.failure,
	})
	if err != nil && ctx.Err() != nil {
		const next = "the data is imported, and its services start after their migrations: %s shows them"
		return ops.WithNext(err, next, "status")
	}
	if err == nil {
		m.Stack.Show.Done("Ran " + names)
	}
	return err
}

func (m *Migrations) pauseIn(st api.Status) (api.Pause, bool) {
	return lists.Find(st.Pauses, func(p api.Pause) bool { return p.Cause == m.cause() })
}

// hasEnded does not wait for a service that fails, because the import is complete.
func (m *Migrations) hasEnded(st api.Status) bool {
	_, paused := m.pauseIn(st)
	return !paused && !slices.ContainsFunc(st.Services, func(s api.ServiceStatus) bool {
		_, fails := st.Conditions.Find(s.Name, api.CodeInstanceFailing)
		return slices.Contains(m.Users, s.Name) && s.Instances > 0 && s.Ready == 0 && !fails
	})
}

func (m *Migrations) failure(st api.Status) error {
	pause, _ := m.pauseIn(st)
	if !pause.Failed {
		return nil
	}

	name := pause.Migrations[0]
	err := fmt.Errorf("the data is imported, but %s has failed on it", name)
	if task, _ := lists.Find(st.Services, func(s api.ServiceStatus) bool { return s.Name == name }); task.Last != nil {
		err = fmt.Errorf("%w:\n%s", err, task.Last.Error)
	}
	const next = "its services stay stopped until %s or a deploy succeeds; %s starts one anyway"
	return ops.WithNext(err, next, "run "+name, "service start SERVICE")
}
