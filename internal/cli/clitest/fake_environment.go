package clitest

import (
	"context"
	"errors"
	"fmt"

	"devctl/api"
	"devctl/internal/engine"
	"devctl/stacks"
)

// fakeEnvironment is a simulated stack in the engine. Each run sends all events and then sets the outputs.
type fakeEnvironment struct {
	Present       bool
	Outputs       map[string]engine.Output // result of Outputs; nil means that the stack was never up
	PreviewEvents []engine.Event
	EarlyOutputs  *stacks.Outputs // outputs known during the run; nil means only after it
	secrets       []string        // result of SecretValues
	StateBasis    engine.Basis
	Adopted       []engine.Existing
	Allowed       []string // allowed names given to open
	UpEvents      []engine.Event
	RefreshEvents []engine.Event
	DestroyEvents []engine.Event
	Fail          error // error of each run, after its events
	// FailCancelled is the error for steps that a cancelled run did not finish.
	FailCancelled error
	OnRun         func(ctx context.Context)
	Calls         []string
	Leftover      []string
	Unsupervised  error // error of Supervise
}

func newFakeEnvironment() *fakeEnvironment {
	return &fakeEnvironment{Present: true, Outputs: EngineOutputs(Outputs())}
}

// EngineOutputs returns outputs in the engine's format.
func EngineOutputs(o *stacks.Outputs) map[string]engine.Output {
	secrets := map[string]any{}
	for name, value := range o.Secrets {
		secrets[name] = value
	}
	controllers := []any{}
	for _, c := range o.Controllers {
		controllers = append(controllers, c)
	}
	return map[string]engine.Output{
		"controllers": {Value: controllers},
		"caCert":      {Value: o.CACert},
		"adminCert":   {Value: o.AdminCert},
		"adminKey":    {Value: o.AdminKey, Secret: true},
		"secrets":     {Value: secrets, Secret: true},
		"redis":       {Value: map[string]any{"address": o.Endpoint.Address, "port": float64(o.Endpoint.Port), "username": api.RedisUserApp}},
		"build":       {Value: "99.0.0 (no build)"}, // neither too old, nor another build of this version
		"statsUrl":    {Value: o.StatsURL},
	}
}

// Event returns an event for a resource of the program.
func Event(kind engine.Kind, op engine.Op, resourceType, name string) engine.Event {
	return engine.Event{Time: Time, Kind: kind, Op: op, URN: "urn:" + resourceType + ":" + name, Type: "devctl:" + resourceType, Name: name}
}

// Creation returns the events of a run that creates two resources.
func Creation() []engine.Event {
	done := Event(engine.KindFinished, engine.OpCreate, "local:NodeGroup", "main")
	done.Elapsed = 2_500_000_000
	return []engine.Event{
		Event(engine.KindStarted, engine.OpCreate, "local:Network", "network"),
		Event(engine.KindFinished, engine.OpCreate, "local:Network", "network"),
		Event(engine.KindStarted, engine.OpCreate, "local:NodeGroup", "main"),
		{Time: Time, Kind: engine.KindDiagnostic, Severity: engine.SeverityInfo, Message: "main-1: ready in 1.2s"},
		done,
		{Time: Time, Kind: engine.KindSummary},
	}
}

func (e *fakeEnvironment) run(ctx context.Context, op string, events []engine.Event, each func(engine.Event)) (engine.Summary, error) {
	e.Calls = append(e.Calls, op)
	s := engine.Summary{Op: op, Changes: map[engine.Op]int{engine.OpSame: 7}, Dir: "/runs/1"}
	for _, ev := range events {
		if ev.Kind == engine.KindFinished || ev.Kind == engine.KindPlanned {
			s.Changes[ev.Op]++
		}
		each(ev)
	}
	if e.OnRun != nil {
		e.OnRun(ctx)
	}
	if ctx.Err() != nil {
		err := fmt.Errorf("%s of stack %q: %w", op, "local", engine.ErrCancelled)
		return s, errors.Join(err, e.FailCancelled)
	}
	return s, e.Fail
}

func (e *fakeEnvironment) Preview(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	return e.run(ctx, "preview", e.PreviewEvents, each)
}

func (e *fakeEnvironment) SecretValues(context.Context) ([]string, error) { return e.secrets, nil }
func (e *fakeEnvironment) Basis(_ context.Context, keyOutput string) (engine.Basis, error) {
	if keyOutput != "adminKey" {
		return engine.Basis{}, fmt.Errorf("digests are keyed by the output %q", keyOutput)
	}
	return e.StateBasis, nil
}

func (e *fakeEnvironment) Adopt(_ context.Context, found []engine.Existing) error {
	e.Adopted = append(e.Adopted, found...)
	return nil
}

func (e *fakeEnvironment) Disown(context.Context, []engine.Existing) error { return nil }

func (e *fakeEnvironment) Retain(context.Context, []engine.Existing) error { return nil }

func (e *fakeEnvironment) DeleteExtras(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	return e.run(ctx, "cleanup", e.DestroyEvents, each)
}

func (e *fakeEnvironment) Up(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	return e.run(ctx, "up", e.UpEvents, each)
}

func (e *fakeEnvironment) Supervise(ctx context.Context) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	e.Calls = append(e.Calls, "supervise")
	return e.Unsupervised
}

func (e *fakeEnvironment) Refresh(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	return e.run(ctx, "refresh", e.RefreshEvents, each)
}

func (e *fakeEnvironment) Destroy(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	return e.run(ctx, "destroy", e.DestroyEvents, each)
}

func (e *fakeEnvironment) Remove(context.Context) error {
	e.Calls = append(e.Calls, "remove")
	return nil
}

func (e *fakeEnvironment) Made() <-chan *stacks.Outputs {
	made := make(chan *stacks.Outputs, 1)
	if e.EarlyOutputs != nil {
		made <- e.EarlyOutputs
	}
	return made
}

func (e *fakeEnvironment) Exists() bool { return e.Present }
func (e *fakeEnvironment) Close()       {}

// simulateHost lets the fake environment answer for this machine.
func (w *World) simulateHost() {
	w.Session.Host.Leftovers = func(context.Context, string) ([]string, error) { return w.Env.Leftover, nil }
	w.Session.Host.Sweep = func(context.Context, string) error {
		w.Env.Calls = append(w.Env.Calls, "sweep")
		w.Env.Leftover = nil
		return nil
	}
	w.Session.Host.Purge = func(context.Context) error {
		w.Env.Calls = append(w.Env.Calls, "purge")
		return nil
	}
}

// Touched reports whether the engine or the cluster received a request for a change.
func (w *World) Touched() bool { return len(w.Env.Calls) > 0 || len(w.Cluster.Deploys) > 0 }
