package engine_test

import (
	"testing"
	"time"

	"devctl/internal/engine"
	"devctl/test/size"
)

func passphraseOf(t *testing.T, o engine.Options) string {
	t.Helper()
	text, err := engine.Passphrase{Options: o}.Text()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func keepPassphrase(t *testing.T, o engine.Options, text string) {
	t.Helper()
	o.Passphrase = text
	if err := (engine.Passphrase{Options: o}).Keep(); err != nil {
		t.Fatal(err)
	}
}

func TestKeepPassphrase(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	of := func(stack string) engine.Options { return engine.Options{Home: home, Project: "shop", Stack: stack} }
	keepPassphrase(t, of("prod"), "first")
	keepPassphrase(t, of("staging"), "second")
	for stack, text := range map[string]string{"prod": "first", "staging": "second", "new": "first"} {
		want(t, "passphrase of "+stack, passphraseOf(t, of(stack)), text)
	}
}

func TestMoveToAMachineWithAnotherPassphrase(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	ctx, b := t.Context(), newBench(t)
	s := b.open(t, declare(thingNamed("a")))
	if err := s.SetSecret(ctx, "test:token", "hers", time.Now()); err != nil {
		t.Fatal(err)
	}
	run(t, s.Up)
	state, err := s.Export(ctx)
	if err != nil {
		t.Fatal(err)
	}
	secrets, err := s.ExportSecrets()
	if err != nil {
		t.Fatal(err)
	}
	hers := passphraseOf(t, b.options)

	b.options.Home = t.TempDir()
	if err := b.open(t, nil).SetSecret(ctx, "test:token", "his", time.Now()); err != nil {
		t.Fatal(err)
	}
	keepPassphrase(t, b.options, hers)
	s = b.open(t, declare(thingNamed("a")))
	if err := s.ImportSecrets(secrets); err != nil {
		t.Fatal(err)
	}
	if err := s.Import(ctx, state, false); err != nil {
		t.Fatal(err)
	}
	if value, err := s.Secret(ctx, "test:token"); value != "hers" || err != nil {
		t.Errorf("the secret is %q, %v", value, err)
	}
	plan, _ := run(t, s.Preview)
	want(t, "plan on the other machine", plan.Changes, changes(engine.OpSame, 1))
}
