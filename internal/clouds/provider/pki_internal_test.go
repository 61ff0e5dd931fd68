package provider

import (
	"testing"
	"time"

	"github.com/pulumi/pulumi-go-provider/infer"

	"devctl/api"
	"devctl/internal/pki"
)

// TestAuthorityIsExtended checks that `up` extends an authority in time, and keeps its key.
func TestAuthorityIsExtended(t *testing.T) {
	t.Parallel()
	args := authorityArgs{Stack: "local"}
	changes := func(state authorityState) bool {
		t.Helper()
		resp, err := authority{}.Diff(t.Context(), infer.DiffRequest[authorityArgs, authorityState]{Inputs: args, State: state})
		if err != nil {
			t.Fatal(err)
		}
		return resp.HasChanges
	}
	created, err := authority{}.Create(t.Context(), infer.CreateRequest[authorityArgs]{Inputs: args})
	if err != nil {
		t.Fatal(err)
	}
	if changes(created.Output) {
		t.Error("a new authority changes")
	}

	issued := time.Now().AddDate(-60, 0, 0)
	ca, err := pki.NewAuthority(args.Stack, issued)
	if err != nil {
		t.Fatal(err)
	}
	old, err := issue(args, ca, issued)
	if err != nil {
		t.Fatal(err)
	}
	if !changes(old) {
		t.Error("an old authority does not change")
	}
	updated, err := authority{}.Update(t.Context(), infer.UpdateRequest[authorityArgs, authorityState]{Inputs: args, State: old})
	if err != nil {
		t.Fatal(err)
	}
	state := updated.Output
	if changes(state) || state.CAKey != old.CAKey {
		t.Errorf("after the update, it changes: %v, its key is the same: %v", changes(state), state.CAKey == old.CAKey)
	}
	certificates := map[string]string{"authority": state.CACert, "admin": state.AdminCert}
	for _, role := range api.Roles() {
		certificates["bootstrap of "+string(role)] = state.BootstrapCerts[string(role)]
	}
	for name, text := range certificates {
		pair := pki.Pair{Cert: text}
		if err := pair.IssuedBy(old.CACert); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if expires, err := pair.Expires(); err != nil || time.Until(expires) < pki.AuthorityValidity-time.Hour {
			t.Errorf("%s expires at %v, %v", name, expires, err)
		}
	}
}
