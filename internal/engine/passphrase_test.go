package engine_test

import (
	"os"
	"path/filepath"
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
	keepPassphrase(t, of("prod"), "third")
	for stack, text := range map[string]string{"prod": "third", "staging": "second"} {
		want(t, "passphrase of "+stack, passphraseOf(t, of(stack)), text)
	}
	want(t, "former passphrase", engine.Passphrase{Options: of("prod")}.Former()[0].Options.Passphrase, "first")
}

func TestRemoteStacksHaveTheirOwnPassphrase(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	b := newBench(t)
	seen := map[string]bool{}
	for _, stack := range []string{"prod", "staging", "local"} {
		b.options.Stack, b.options.OwnPassphrase = stack, stack != "local"
		run(t, b.open(t, declare(thingNamed(stack))).Up)
		seen[passphraseOf(t, b.options)] = true
	}
	want(t, "passphrases", len(seen), 3)

	shared := passphraseOf(t, b.options)
	b.options.OwnPassphrase = true // as for a remote stack of 0.7.0
	run(t, b.open(t, declare(thingNamed("local"))).Up)
	want(t, "the passphrase of an existing stack", passphraseOf(t, b.options), shared)
}

func TestRotatePassphrase(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	ctx, b := t.Context(), newBench(t)
	b.options.Backend = "file://" + t.TempDir()
	s := b.open(t, declare(thingNamed("a")))
	if err := s.SetSecret(ctx, "test:token", "hers", time.Now()); err != nil {
		t.Fatal(err)
	}
	run(t, s.Up)
	old := passphraseOf(t, b.options)
	works := func(token string, change ...func(*engine.Options)) {
		t.Helper()
		s := b.open(t, declare(thingNamed("a")), change...)
		if value, err := s.Secret(ctx, "test:token"); value != token || err != nil {
			t.Errorf("the secret is %q, %v", value, err)
		}
		plan, _ := run(t, s.Preview)
		want(t, "plan", plan.Changes, changes(engine.OpSame, 1))
	}

	colleague := t.TempDir()
	his := func(present, former string) func(*engine.Options) {
		return func(o *engine.Options) { o.Home, o.Passphrase, o.FormerPassphrase = colleague, present, former }
	}
	if err := b.open(t, nil, his(old, "")).SetSecret(ctx, "test:token", "his", time.Now()); err != nil {
		t.Fatal(err)
	}

	// An interruption before the passphrase is stored.
	if _, err := engine.Rotate(ctx, b.options); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(filepath.Join(b.options.Home, "passphrases", "test", "alpha")); err != nil {
		t.Fatal(err)
	}
	if err := engine.Reencrypt(ctx, b.options); err != nil {
		t.Fatal(err)
	}
	works("hers")

	rotated, err := engine.Rotate(ctx, b.options)
	if err != nil {
		t.Fatal(err)
	}
	want(t, "the stored passphrase", passphraseOf(t, b.options), rotated)
	works("hers")
	if _, err := b.open(t, nil, his(old, "")).Outputs(ctx); err == nil {
		t.Error("the former passphrase opens the state")
	}
	works("his", his(rotated, old))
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
