package statecopy

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/components"
	"devctl/internal/clouds/servers/shell"
	"devctl/internal/clouds/servers/statestore"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/pki"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// memoryState is a State without pulumi, which would take seconds for each step. TestServers uses the real one.
type memoryState struct {
	CACert string
	Change int
	secret string
}

func (s *memoryState) Basis(context.Context, string) (b engine.Basis, _ error) {
	if s.CACert != "" {
		b.Resources = []engine.BasisResource{{Properties: map[string]engine.Output{"caCert": {Value: s.CACert}}}}
	}
	if s.secret != "" {
		b.Secrets = map[string]string{"token": s.secret}
	}
	return b, nil
}

func (s *memoryState) Outputs(context.Context) (map[string]engine.Output, error) {
	return map[string]engine.Output{"change": {Value: s.Change}}, nil
}

func (s *memoryState) Export(context.Context) ([]byte, error) { return json.Marshal(s) }

func (s *memoryState) Import(_ context.Context, data []byte, _ bool) error {
	return json.Unmarshal(data, s)
}

func (s *memoryState) IsNewer(_ context.Context, data []byte) (bool, error) {
	var other memoryState
	err := json.Unmarshal(data, &other)
	return s.Change > other.Change, err
}

func (s *memoryState) Secrets() (map[string]time.Time, error) {
	if s.secret == "" {
		return nil, nil
	}
	return map[string]time.Time{"token": {}}, nil
}

func (s *memoryState) ExportSecrets() (engine.SecretFiles, error) {
	return engine.SecretFiles{Config: []byte(s.secret)}, nil
}

func (s *memoryState) ImportSecrets(files engine.SecretFiles) error {
	s.secret = string(files.Config)
	return nil
}

// passphrase is a cipher without the slow derivation of its key.
type passphrase string

func (p passphrase) Encrypt(_ context.Context, plain []byte) ([]byte, error) {
	key := sha256.Sum256([]byte(p))
	box, _ := newBox(key[:])
	return box.Seal(nil, nil, plain, nil), nil
}

func (p passphrase) Decrypt(_ context.Context, sealed []byte) ([]byte, error) {
	key := sha256.Sum256([]byte(p))
	box, _ := newBox(key[:])
	return box.Open(nil, nil, sealed, nil)
}

// team has three folders on this machine as the servers of a stack.
type team struct {
	t       *testing.T
	caCert  string
	servers []statestore.Server
	away    []bool
}

func newTeam(t *testing.T) *team {
	t.Parallel()
	w := &team{t: t, away: make([]bool, 3)}
	for n := range w.away {
		run := func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error {
			if w.away[n] {
				return shell.ErrUnreachable
			}
			cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
			cmd.Stdin, cmd.Stdout = stdin, stdout
			return cmd.Run()
		}
		dir := t.TempDir()
		w.servers = append(w.servers, statestore.Server{Name: fmt.Sprint("main-", n+1), Run: run, Dir: dir, LockFile: dir + "/lock"})
	}
	w.install()
	return w
}

// install gives the servers a new stack without a copy.
func (w *team) install() {
	ca, err := pki.NewAuthority("prod", time.Now())
	must(w.t, err)
	w.caCert = string(ca.Cert)
	for n, s := range w.servers {
		must(w.t, os.RemoveAll(w.file(n)))
		must(w.t, os.WriteFile(s.Dir+"/owner", []byte("STACK=prod\nSTACK_ID="+components.StackID(w.caCert)+"\n"), 0o600))
	}
}

func (w *team) file(server int) string { return w.servers[server].Dir + "/state" }

func (w *team) serials() (all []int) {
	for n := range w.servers {
		data, _ := os.ReadFile(w.file(n))
		f, _ := parseFile(data)
		all = append(all, f.Version.Serial)
	}
	return all
}

func (w *team) wantSerials(want ...int) {
	w.t.Helper()
	if got := w.serials(); !slices.Equal(got, want) {
		w.t.Errorf("the servers have the copies %v, want %v", got, want)
	}
}

type laptop struct {
	Copies
	*memoryState
	t *testing.T
}

func (w *team) laptop(who string) *laptop {
	home, state := w.t.TempDir(), new(memoryState)
	return &laptop{t: w.t, memoryState: state, Copies: Copies{
		Project: "shop", Stack: "prod", Servers: w.servers, State: state, Cipher: passphrase("right"),
		BackupKeys: backups.KeysOf(home, "prod"), HistoryFile: filepath.Join(home, "copies.json"), Who: who, Now: time.Now,
	}}
}

// owner returns the laptop that has created the stack, and has written its first copy.
func (w *team) owner() *laptop {
	l := w.laptop("ann")
	l.CACert, l.secret = w.caCert, "first-token"
	must(w.t, l.BackupKeys.AddAll([]string{rand.Text()}))
	must(w.t, l.command(func() {}))
	return l
}

// colleague returns a laptop that has imported the copy.
func (w *team) colleague() *laptop {
	l := w.laptop("bob")
	must(w.t, l.fetch(false))
	return l
}

func (l *laptop) locker() statestore.Locker {
	return statestore.Locker{Holder: statestore.Holder{Who: l.Who, Home: l.HistoryFile}, Lease: statestore.Lease}
}

func (l *laptop) command(change func()) error {
	held, err := l.Hold(l.t.Context(), l.locker())
	if err != nil {
		return err
	}
	defer held.Release()
	change()
	return held.Save(l.t.Context())
}

func (l *laptop) up() error { return l.command(func() { l.Change++ }) }

func (l *laptop) deploy() error { return l.command(func() {}) }

func (l *laptop) setSecret(value string) error { return l.command(func() { l.secret = value }) }

func (l *laptop) fetch(force bool) error { return l.fetchWith(ImportOptions{Force: force}) }

func (l *laptop) fetchWith(o ImportOptions) error {
	f, err := l.Fetch(l.t.Context(), l.locker())
	if err == nil {
		err = f.Decrypt(l.t.Context(), l.Cipher)
	}
	if err == nil {
		_, err = l.Copies.Import(l.t.Context(), f, o)
	}
	return err
}

// wantRefusal checks the text of an error, with its next step.
func wantRefusal(t *testing.T, err error, texts ...string) {
	t.Helper()
	said := fmt.Sprint(err)
	if next, has := errors.AsType[*ops.NextError](err); has {
		said += "; " + next.Text(func(args string) string { return "devctl " + args })
	}
	for _, text := range texts {
		if !strings.Contains(said, text) {
			t.Errorf("got %q, want %q", said, text)
		}
	}
}

func TestAnotherMachineContinues(t *testing.T) {
	w := newTeam(t)
	bob := w.laptop("bob")
	wantRefusal(t, bob.up(), "this machine has no state", "no intact copy", "devctl up on the machine with the state")
	ann := w.owner()
	w.wantSerials(1, 1, 1)
	wantRefusal(t, bob.up(), "runs on main-1, main-2, main-3", "this machine has no state", "devctl "+ImportCommand)

	bob.Cipher = passphrase("wrong")
	if err := bob.fetch(false); !errors.As(err, new(*LockedError)) || bob.CACert != "" {
		t.Errorf("with a wrong passphrase: %v", err)
	}
	bob.Cipher = ann.Cipher
	must(t, bob.fetch(false))
	hers, _ := ann.BackupKeys.All()
	his, _ := bob.BackupKeys.All()
	if *bob.memoryState != *ann.memoryState || len(his) != 1 || !slices.Equal(his, hers) {
		t.Errorf("it has imported %+v and the keys %v", bob.memoryState, his)
	}
	data, err := os.ReadFile(w.file(0))
	must(t, err)
	if bytes.Contains(data, []byte(ann.secret)) || bytes.Contains(data, []byte(hers[0])) {
		t.Error("the copy shows a secret")
	}

	must(t, bob.command(func() {})) // without a change, the other machine stays current
	must(t, ann.Check(t.Context()))
	must(t, bob.up())
	wantRefusal(t, ann.Check(t.Context()), "older state", "by bob")
	wantRefusal(t, ann.up(), "older state", "devctl "+ImportCommand)
	w.wantSerials(2, 2, 2)
	must(t, ann.fetch(false))
	must(t, ann.up())
	w.wantSerials(3, 3, 3)

	other := w.laptop("cat")
	other.Project = "wiki"
	wantRefusal(t, other.up(), "belongs to the project shop", "devctl:apps")
}

func TestCommandsExcludeEachOther(t *testing.T) {
	w := newTeam(t)
	ann, bob := w.owner(), w.colleague()
	must(t, ann.command(func() {
		wantRefusal(t, bob.up(), "is being changed by ann")
		wantRefusal(t, bob.fetch(false), "is being changed by ann")
	}))
	must(t, bob.up())
}

func TestServersThatAreAway(t *testing.T) {
	w := newTeam(t)
	ann, bob := w.owner(), w.colleague()
	w.away = []bool{true, false, false}
	must(t, ann.up())
	w.wantSerials(1, 2, 2)
	w.away = []bool{false, true, false}
	wantRefusal(t, bob.up(), "older state")

	// With one server, the machine cannot know that its state is older. So that must not become the newest copy.
	w.away = []bool{false, true, true}
	must(t, bob.command(func() { bob.Change += 10 }))
	w.wantSerials(1, 2, 2)
	w.away = []bool{false, false, false}
	wantRefusal(t, bob.up(), "older state")
	wantRefusal(t, bob.fetch(false), "has changes that the servers' copy lacks", "--force")
	must(t, bob.fetch(true))
	must(t, bob.command(func() {}))
	w.wantSerials(2, 2, 2)

	// An older copy does not replace a machine's state either.
	w.away = []bool{true, false, false}
	must(t, ann.up())
	w.away = []bool{false, true, true}
	must(t, ann.fetch(false))
	if ann.Change != 2 {
		t.Errorf("the machine has gone back to change %d", ann.Change)
	}
}

func TestDamagedCopies(t *testing.T) {
	w := newTeam(t)
	ann := w.owner()
	data, err := os.ReadFile(w.file(0))
	must(t, err)
	must(t, os.WriteFile(w.file(0), data[:len(data)/2], 0o600))
	must(t, os.WriteFile(w.file(1), bytes.Replace(data, []byte(`"sealed":"`), []byte(`"sealed":"AAAA`), 1), 0o600))
	if bob := w.colleague(); bob.secret != ann.secret {
		t.Errorf("it has imported %+v", bob.memoryState)
	}
	must(t, ann.command(func() {}))
	w.wantSerials(1, 1, 1)

	must(t, os.WriteFile(w.file(2), []byte(`{"format": 99}`), 0o600))
	wantRefusal(t, ann.up(), "use a newer devctl")
}

func TestStatesFromFiles(t *testing.T) {
	w := newTeam(t)
	ann, bob := w.owner(), w.laptop("bob")
	bob.CACert = w.caCert // as after export and import
	must(t, bob.command(func() {}))
	if bob.secret != ann.secret {
		t.Errorf("with the same state, it has the secret %q", bob.secret)
	}
	must(t, ann.command(func() { ann.secret = "second-token" }))
	must(t, bob.up())
	if bob.secret != ann.secret {
		t.Errorf("it would deploy the old secret %q", bob.secret)
	}

	bob.Change = 0 // an older export
	must(t, bob.Replaced(t.Context(), false))
	wantRefusal(t, bob.command(func() {}), "older state")
	must(t, bob.Replaced(t.Context(), true))
	must(t, bob.command(func() {}))
	w.wantSerials(4, 4, 4)
}

func TestStackThatWasCreatedAgain(t *testing.T) {
	w := newTeam(t)
	ann := w.owner()
	must(t, ann.up())
	w.install()
	next := w.owner()
	wantRefusal(t, ann.up(), "older state")
	must(t, ann.fetch(false))
	if ann.CACert != next.CACert {
		t.Error("it keeps the state of the destroyed stack")
	}
}

func TestLongHistory(t *testing.T) {
	t.Parallel()
	var known history
	version := func(serial int, state string) Version {
		return Version{Digests: Digests{StackID: "id", State: state}, Serial: serial}
	}
	for serial := 1; serial <= 2*maxHistory; serial++ {
		known = known.with(version(serial, "own"))
	}
	if len(known) != maxHistory || !known.includes(version(1, "own")) || known.includes(version(2*maxHistory, "other")) {
		t.Errorf("it has %d versions, from %d on", len(known), known[0].Serial)
	}
}

func TestNewPassphraseReachesTheServers(t *testing.T) {
	w := newTeam(t)
	ann := w.owner()
	bob := w.colleague()

	held, err := ann.Hold(t.Context(), ann.locker())
	must(t, err)
	ann.Cipher = passphrase("new")
	must(t, held.Reencrypt(t.Context(), ann.Copies))
	held.Release()

	wantRefusal(t, bob.up(), "if the stack has a new passphrase, devctl "+ImportCommand)
	w.wantSerials(2, 2, 2)
	bob.Cipher = ann.Cipher
	must(t, bob.fetch(false))
	must(t, bob.up())
}
