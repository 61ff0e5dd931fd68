package provider_test

import (
	"path/filepath"
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/clouds/provider"
	"devctl/internal/engine"
	"devctl/test/size"
)

// TestPasswords runs the real engine with passwords that are generated, given, changed and no longer given.
func TestPasswords(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	port, _, err := provider.Serve(t.Context(), provider.Options{}) // certificates and passwords work without a cloud
	if err != nil {
		t.Fatal(err)
	}
	bin, err := filepath.Abs("../../../bin")
	if err != nil {
		t.Fatal(err)
	}
	home, only := t.TempDir(), ""
	key, env := awstest.KMS(t)
	run := func(given pulumi.StringInput) (map[engine.Op]int, string, []engine.PropertyChange) {
		t.Helper()
		s, err := engine.Open(t.Context(), engine.Options{
			Project: "test", Stack: "passwords", Home: home, BinDir: bin, Providers: map[string]int{provider.Name: port}, Only: only,
			SecretsProvider: key, Env: env,
			Program: func(ctx *pulumi.Context) error {
				if only != "" { // a change of the spec, which has to wait
					if _, err := components.NewAuthority(ctx, "passwords", ""); err != nil {
						return err
					}
				}
				password, err := components.NewPassword(ctx, "redis-app", given)
				if err == nil {
					ctx.Export("password", password.Result)
				}
				return err
			},
		})
		if err != nil {
			t.Fatal(err)
		}
		var differences []engine.PropertyChange
		summary, err := s.Up(t.Context(), func(e engine.Event) {
			if e.Kind == engine.KindStarted {
				differences = append(differences, e.Diff...)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
		outputs, err := s.Outputs(t.Context())
		if err != nil || !outputs["password"].Secret {
			t.Fatalf("outputs: %v, %v", outputs, err)
		}
		return summary.Changes, outputs["password"].Value.(string), differences
	}

	_, drawn, _ := run(nil)
	if len(drawn) != 32 {
		t.Errorf("drew %q", drawn)
	}
	for _, step := range []struct {
		name    string
		given   pulumi.StringInput
		updates int
		want    string
	}{
		{"nothing new", nil, 0, drawn},
		{"given", pulumi.String("first-first-first"), 1, "first-first-first"},
		{"given again", pulumi.String("first-first-first"), 0, "first-first-first"},
		{"a new value", pulumi.String("second-second-second"), 1, "second-second-second"},
		{"no longer given", nil, 0, "second-second-second"},
		{"the same value", pulumi.String("second-second-second"), 0, "second-second-second"},
	} {
		changes, got, differences := run(step.given)
		if changes[engine.OpUpdate] != step.updates || changes[engine.OpReplace] != 0 || got != step.want {
			t.Errorf("%s: changes %v, password %q, want %q", step.name, changes, got, step.want)
		}
		for _, d := range differences {
			if d.Path != "value" || d.New != "[secret]" || d.Replaces {
				t.Errorf("%s: difference %+v", step.name, d)
			}
		}
	}
	only = "**devctl:pki:Password::*" // as `devctl secrets rotate` does
	if changes, got, _ := run(pulumi.String("third-third-third")); changes[engine.OpUpdate] != 1 || changes[engine.OpCreate] != 0 || got != "third-third-third" {
		t.Errorf("only the password: changes %v, password %q", changes, got)
	}
}
