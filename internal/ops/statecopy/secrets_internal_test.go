package statecopy

import (
	"os"
	"testing"
)

// wantSecret lets each machine deploy twice, so that it gets whatever the others have published.
func wantSecret(t *testing.T, want string, laptops ...*laptop) {
	t.Helper()
	for range 2 {
		for _, l := range laptops {
			must(t, l.deploy())
			if l.secret != want {
				t.Fatalf("%s deploys the secret %q, want %q", l.Who, l.secret, want)
			}
		}
	}
}

func TestStateFromAFileRevertsNoSecret(t *testing.T) {
	t.Parallel()
	for name, force := range map[string]bool{"plain": false, "with force": true} {
		t.Run(name, func(t *testing.T) {
			w := newTeam(t)
			ann, bob := w.owner(), w.colleague()
			must(t, ann.setSecret("second-token"))
			must(t, bob.Replaced(t.Context(), force))
			wantSecret(t, "second-token", bob, ann)
		})
	}
}

func TestStateFromAFileKeepsASecretThatWasNotCopied(t *testing.T) {
	w := newTeam(t)
	ann, bob := w.owner(), w.colleague()
	w.away = []bool{true, true, true}
	must(t, bob.setSecret("second-token"))
	w.away = []bool{false, false, false}
	must(t, bob.Replaced(t.Context(), false))
	wantSecret(t, "second-token", bob, ann)
}

func TestDeletedStackDeletesNoSecret(t *testing.T) {
	w := newTeam(t)
	ann, bob := w.owner(), w.colleague()
	bob.secret = ""
	must(t, bob.Replaced(t.Context(), false))
	wantSecret(t, "first-token", bob, ann)
}

func TestNewerStateKeepsASecretThatWasNotCopied(t *testing.T) {
	w := newTeam(t)
	ann, bob := w.owner(), w.colleague()
	w.away = []bool{true, true, true}
	must(t, bob.setSecret("second-token"))
	w.away = []bool{false, false, false}
	must(t, ann.up())
	wantRefusal(t, bob.deploy(), "older state")
	must(t, bob.fetch(false))
	wantSecret(t, "second-token", bob, ann)
}

func TestCopyOnOneServerRevertsNoSecret(t *testing.T) {
	w := newTeam(t)
	ann, bob := w.owner(), w.colleague()
	err := ann.command(func() {
		ann.secret = "second-token"
		w.away = []bool{false, true, true}
	})
	if err == nil {
		t.Error("it does not report the two failed copies")
	}
	w.away = []bool{true, false, false}
	must(t, bob.up())
	must(t, bob.up())
	w.away = []bool{false, false, false}
	must(t, ann.fetch(false))
	wantSecret(t, "second-token", ann, bob)
}

func TestSecretsThatDifferNeedAChoice(t *testing.T) {
	t.Parallel()
	causes := map[string]func(w *team, ann, bob *laptop){
		"a machine from before the copies": func(w *team, _, bob *laptop) {
			must(w.t, os.Remove(bob.HistoryFile))
			bob.secret = "his"
		},
		"both have changed them": func(w *team, _, bob *laptop) {
			w.away = []bool{true, true, true}
			must(w.t, bob.setSecret("his"))
			w.away = []bool{false, false, false}
		},
	}
	choices := map[string]ImportOptions{"hers": {Force: true}, "his": {KeepSecrets: true}}
	for name, cause := range causes {
		for want, choice := range choices {
			t.Run(name+", "+want, func(t *testing.T) {
				w := newTeam(t)
				ann, bob := w.owner(), w.colleague()
				cause(w, ann, bob)
				must(t, ann.setSecret("hers"))
				ctx := t.Context()
				for _, err := range []error{bob.Check(ctx), bob.deploy(), bob.fetch(false), bob.Replaced(ctx, true)} {
					wantRefusal(t, err, "imported secrets", "by ann", ImportCommand+" --force", ImportCommand+" --keep-secrets")
				}
				w.wantSerials(2, 2, 2)
				must(t, bob.fetchWith(choice))
				wantSecret(t, want, bob, ann)
			})
		}
	}
}

func TestAMachineWithoutSecretsCannotKeepThem(t *testing.T) {
	w := newTeam(t)
	ann, bob := w.owner(), w.colleague()
	bob.secret = ""
	for _, force := range []bool{false, true} {
		wantRefusal(t, bob.fetchWith(ImportOptions{KeepSecrets: true, Force: force}), "no imported secrets")
	}
	must(t, bob.fetch(true))
	wantSecret(t, "first-token", bob, ann)
}
