package engine_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/internal/clouds"
	"devctl/internal/engine"
	"devctl/test/size"
)

// bucket is an S3 bucket on this machine.
type bucket struct {
	*s3mem.Backend
	url string // as in devctl:state.backend
	// meanwhile is called once during the next read of a state. The read returns the state before this call.
	meanwhile *atomic.Pointer[func()]
	// readOnly refuses all writes, as the credentials of a pull request may. refused counts them.
	readOnly *atomic.Bool
	refused  *atomic.Int32
}

func newBucket(t *testing.T) bucket {
	t.Helper()
	// Set the same environment variables that Pulumi's CLI reads for you.
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_REGION": "eu-central-1", "AWS_EC2_METADATA_DISABLED": "true"} {
		t.Setenv(name, value)
	}
	memory := s3mem.New()
	if err := memory.CreateBucket("states"); err != nil {
		t.Fatal(err)
	}
	objects, meanwhile := gofakes3.New(memory).Server(), new(atomic.Pointer[func()])
	readOnly, refused := new(atomic.Bool), new(atomic.Int32)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if readOnly.Load() && r.Method != http.MethodGet && r.Method != http.MethodHead {
			refused.Add(1)
			http.Error(w, "<Error><Code>AccessDenied</Code><Message>Access Denied</Message></Error>", http.StatusForbidden)
			return
		}
		if r.Header.Get("X-Amz-Checksum-Crc32")+r.Header.Get("X-Amz-Trailer") != "" { // as some services with S3's protocol do
			http.Error(w, "<Error><Code>NotImplemented</Code><Message>unknown checksum</Message></Error>", http.StatusBadRequest)
			return
		}
		objects.ServeHTTP(w, r) // the response must be complete when this function returns
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/.pulumi/stacks/") {
			if f := meanwhile.Swap(nil); f != nil {
				(*f)()
			}
		}
	}))
	t.Cleanup(server.Close)
	query := url.Values{"region": {"eu-central-1"}, "endpoint": {server.URL}, "s3ForcePathStyle": {"true"}, "disableSSL": {"true"}}
	return bucket{memory, "s3://states/team?" + query.Encode(), meanwhile, readOnly, refused}
}

func (b bucket) keys(t *testing.T) []string {
	t.Helper()
	list, err := b.ListBucket("states", nil, gofakes3.ListBucketPage{})
	if err != nil {
		t.Fatal(err)
	}
	var keys []string
	for _, object := range list.Contents {
		keys = append(keys, object.Key)
	}
	slices.Sort(keys)
	return keys
}

// onAnotherMachine returns the same bench with its own data folder.
func (b *bench) onAnotherMachine(t *testing.T) *bench {
	other := *b
	other.options.Home = filepath.Join(t.TempDir(), "colleague")
	return &other
}

func (b *bench) sharePassphrase(t *testing.T, with *bench) {
	t.Helper()
	passphrase, err := os.ReadFile(filepath.Join(b.options.Home, "passphrase"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(with.options.Home, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(with.options.Home, "passphrase"), passphrase, 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestLifeInABucket creates and destroys a stack with its state in S3, from two machines.
func TestLifeInABucket(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	s3 := newBucket(t)
	b := newBench(t)
	b.options.Backend = s3.url
	s := b.open(t, declare(thingNamed("a"), thingNamed("b")))
	if s.Exists() {
		t.Error("a stack exists before there was one")
	}
	if _, err := s.Outputs(t.Context()); !errors.Is(err, engine.ErrNoStack) {
		t.Errorf("outputs of no stack: %v", err)
	}
	up, _ := run(t, s.Up)
	want(t, "changes of the first up", up.Changes, changes(engine.OpCreate, 2))
	if !s.Exists() || !slices.Contains(s3.keys(t), "team/.pulumi/stacks/test/alpha.json") {
		t.Errorf("exists: %v, in the bucket: %q", s.Exists(), s3.keys(t))
	}
	if entries, err := os.ReadDir(filepath.Join(b.options.Home, "state")); err == nil {
		t.Errorf("the folder for states was made too: %v", entries)
	}
	b.noSecrets(t)

	colleague := b.onAnotherMachine(t)
	listed, err := engine.List(t.Context(), colleague.options) // this must not create a passphrase
	if err != nil || len(listed) != 1 || listed[0].Name != "alpha" || listed[0].Resources < 3 {
		t.Errorf("list: %+v, %v", listed, err)
	}
	if _, err := engine.Open(t.Context(), colleague.options); err == nil ||
		!strings.Contains(err.Error(), "copy that file to "+filepath.Join(colleague.options.Home, "passphrase")) {
		t.Errorf("without the passphrase: %v", err)
	}
	b.sharePassphrase(t, colleague)
	same, _ := run(t, colleague.open(t, declare(thingNamed("a"), thingNamed("b"))).Up)
	want(t, "changes on another machine", same.Changes, changes(engine.OpSame, 2))
	outputs, err := colleague.open(t, nil).Outputs(t.Context())
	if err != nil || outputs["password"].Value != password {
		t.Errorf("outputs on another machine: %v, %v", outputs, err)
	}

	run(t, b.open(t, nil).Destroy)
	s = b.open(t, nil)
	if err := s.Remove(t.Context()); err != nil || s.Exists() {
		t.Errorf("remove: %v, exists: %v", err, s.Exists())
	}
	if b.open(t, nil).Exists() {
		t.Error("the stack still exists")
	}
}

// TestBucketWithoutChecksums also asks for the checksum, to show that the bucket refuses it.
func TestBucketWithoutChecksums(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	s3 := newBucket(t)
	b := newKMSBench(t)
	b.options.Backend = s3.url
	run(t, b.open(t, declare(thingNamed("a"))).Up)
	if saved, err := b.open(t, nil).Resources(t.Context()); err != nil || len(saved) != 1 {
		t.Errorf("the state has %v: %v", saved, err)
	}
	t.Setenv("AWS_REQUEST_CHECKSUM_CALCULATION", "when_supported")
	if _, err := b.open(t, declare(thingNamed("b"))).Up(t.Context(), nil); !strings.Contains(fmt.Sprint(err), "unknown checksum") {
		t.Errorf("up with a checksum: %v", err)
	}
}

// TestMigrationInABucket checks that a preview sees the migrated state without writing it.
func TestMigrationInABucket(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	b := newKMSBench(t)
	b.options.Backend = newBucket(t).url
	run(t, b.open(t, declare(thingNamed("a"))).Up)
	b.options.Migration = func(old engine.Existing, _ map[string]any) []engine.Successor {
		if old.Name != "a" {
			return nil
		}
		return []engine.Successor{{Name: "b", ID: old.ID}}
	}
	s := b.open(t, declare(thingNamed("b")))
	check := func(summary engine.Summary, name string) {
		t.Helper()
		saved, err := b.open(t, nil).Resources(t.Context())
		if err != nil || len(saved) != 1 || saved[0].Name != name || summary.Changes[engine.OpCreate] > 0 {
			t.Errorf("%s has the changes %v, and leaves %v: %v", summary.Op, summary.Changes, saved, err)
		}
	}
	summary, _ := run(t, s.Preview)
	check(summary, "a")
	summary, _ = run(t, s.Up)
	check(summary, "b")
}

// TestLockInABucket checks that the error names the holder of the lock, and that you can remove the lock.
func TestLockInABucket(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	s3 := newBucket(t)
	b := newKMSBench(t)
	b.options.Backend = s3.url
	s := b.open(t, declare(thingNamed("a")))
	run(t, s.Up)
	lock, err := json.Marshal(map[string]any{"pid": 4711, "username": "ann", "hostname": "elsewhere", "timestamp": time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	const key = "team/.pulumi/locks/organization/test/alpha/left-behind.json"
	if _, err := s3.PutObject("states", key, nil, strings.NewReader(string(lock)), int64(len(lock)), nil); err != nil {
		t.Fatal(err)
	}
	_, err = s.Up(t.Context(), nil)
	var locked *engine.LockedError
	if !errors.As(err, &locked) || locked.PID != 4711 || locked.User != "ann" || locked.Host != "elsewhere" || time.Since(locked.Since) > time.Minute {
		t.Fatalf("up of a locked stack: %v", err)
	}
	for _, part := range []string{`stack "alpha" is being changed by process 4711 of ann on elsewhere since `, "s3://states/" + key, "`devctl stack unlock alpha`"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("error %q, want %q in it", err, part)
		}
	}
	if strings.Contains(err.Error(), "endpoint") {
		t.Errorf("the error shows the backend's parameters: %v", err)
	}
	if err := s.Unlock(t.Context()); err != nil {
		t.Fatal(err)
	}
	run(t, s.Up)
}

// TestKilledInABucket checks that a run that is stopped at once leaves no lock, and that its pending operations are cleared.
func TestKilledInABucket(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	s3 := newBucket(t)
	b := newKMSBench(t)
	b.options.Backend, b.options.Bucket = s3.url, clouds.StateBucket{}
	release := b.block("b")
	defer release()
	kill := make(chan struct{})
	s := b.open(t, declare(thingNamed("a"), thingNamed("b")), func(o *engine.Options) { o.Kill = kill })
	result := make(chan error, 1)
	go func() {
		_, err := s.Up(t.Context(), nil)
		result <- err
	}()
	<-b.reached
	close(kill)
	if err := <-result; !errors.Is(err, engine.ErrCancelled) {
		t.Fatalf("error: %v", err)
	}
	release()
	s = b.open(t, declare(thingNamed("a"), thingNamed("b")))
	summary, events := run(t, s.Up)
	want(t, "changes of the next up", summary.Changes, changes(engine.OpSame, 1, engine.OpCreate, 1))
	noWarnings(t, events)

	// If devctl itself is killed, the lock stays.
	host, _ := os.Hostname()
	lock := fmt.Sprintf(`{"pid": %d, "username": "ann", "hostname": %q, "timestamp": "2026-01-01T00:00:00Z"}`, os.Getpid(), host)
	if _, err := s3.PutObject("states", "team/.pulumi/locks/organization/test/alpha/a.json", nil, strings.NewReader(lock), int64(len(lock)), nil); err != nil {
		t.Fatal(err)
	}
	// Callers rely on this: after the first event, the run has the lock.
	_, err := s.Up(t.Context(), func(e engine.Event) { t.Errorf("event of a run without the lock: %+v", e) })
	var locked *engine.LockedError
	if !errors.As(err, &locked) || !locked.Gone || !strings.Contains(err.Error(), "on this machine, which exited without unlocking it; remove the lock s3://states/team/") {
		t.Fatalf("up after a run that was killed: %v", err)
	}
}

// TestPreviewWritesNothing previews with credentials that can only read: in a new bucket, and with a stack that exists.
func TestPreviewWritesNothing(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	s3 := newBucket(t)
	owner := newBench(t)
	owner.options.Backend, owner.options.Bucket = s3.url, clouds.StateBucket{}
	owner.options.Refresh = true
	colleague := owner.onAnotherMachine(t)
	owner.options.Passphrase = "of the team"
	preview := func(when string, changes map[engine.Op]int) {
		t.Helper()
		s3.readOnly.Store(true)
		defer s3.readOnly.Store(false)
		summary, _ := run(t, colleague.open(t, declare(thingNamed("a"), thingNamed("b"))).Preview)
		delete(summary.Changes, "refresh")
		want(t, "changes "+when, summary.Changes, changes)
		want(t, "writes "+when, s3.refused.Load(), int32(0))
	}

	preview("in a new bucket", changes(engine.OpCreate, 2))
	run(t, owner.open(t, declare(thingNamed("a"))).Up)
	colleague.options.Passphrase = owner.options.Passphrase
	preview("of a stack that exists", changes(engine.OpSame, 1, engine.OpCreate, 1))
}

// TestEmptyStateLocksNobodyOut starts with the empty state of a colleague who lacks the team's passphrase.
func TestEmptyStateLocksNobodyOut(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	s3 := newBucket(t)
	owner := newBench(t)
	owner.options.Backend = s3.url
	colleague := owner.onAnotherMachine(t)
	owner.options.Passphrase = "of the team"
	if err := colleague.open(t, nil).SetSecret(t.Context(), "digitalocean:token", "token", time.Now()); err != nil {
		t.Fatal(err)
	}

	run(t, owner.open(t, declare(thingNamed("a"))).Up)

	if _, err := engine.Open(t.Context(), colleague.options); err == nil || !strings.Contains(err.Error(), "the passphrase of its creator") {
		t.Errorf("the colleague opens the owner's stack: %v", err)
	}
}

// TestTwoMachines starts a run on one machine while a run on another one finishes. It checks that the old state does
// not return.
func TestTwoMachines(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	s3 := newBucket(t)
	b := newBench(t)
	b.options.Backend = s3.url
	run(t, b.open(t, declare(thingNamed("a"))).Up)
	colleague := b.onAnotherMachine(t)
	b.sharePassphrase(t, colleague)

	release := b.block("b")
	defer release()
	first, result := b.open(t, declare(thingNamed("a"), thingNamed("b"))), make(chan error, 1)
	go func() {
		_, err := first.Up(t.Context(), nil)
		result <- err
	}()
	<-b.reached
	second := colleague.open(t, declare(thingNamed("a"), thingNamed("b")))
	ended := make(chan error, 1)
	finish := func() {
		release()
		ended <- <-result
	}
	s3.meanwhile.Store(&finish)
	summary, err := second.Up(t.Context(), nil)
	if firstErr := <-ended; firstErr != nil {
		t.Fatalf("the first run: %v", firstErr)
	}
	if err != nil {
		t.Fatalf("the second run: %v\n%s", err, engineLog(summary))
	}
	want(t, "changes of the second run", summary.Changes, changes(engine.OpSame, 2))
	want(t, "things", b.names(), []string{"a", "b"})
}

// TestNoAnswerIsNotNo checks that a bucket without a response does not count as a bucket without the stack.
func TestNoAnswerIsNotNo(t *testing.T) {
	refusing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	t.Cleanup(refusing.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	b := newBench(t)
	host, port, err := net.SplitHostPort(refusing.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	b.options.Backend = "s3://states?region=eu-central-1&s3ForcePathStyle=true&disableSSL=true&endpoint=http://" + net.JoinHostPort(host, port)
	if _, err := engine.Open(t.Context(), b.options); err == nil || !strings.HasPrefix(err.Error(), `ask s3://states for stack "alpha": `) {
		t.Errorf("error: %v", err)
	}
	b.options.Backend = ""
	if _, err := engine.Open(t.Context(), b.options); err != nil {
		t.Errorf("after the backend was corrected: %v", err)
	}
}

// TestBucketThatHangs checks that a request to a backend ends with its context.
func TestBucketThatHangs(t *testing.T) {
	done := make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	hanging := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		cancel()
		<-done
	}))
	t.Cleanup(hanging.Close)
	t.Cleanup(func() { close(done) })
	t.Setenv("AWS_ACCESS_KEY_ID", "test")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "test")
	b := newBench(t)
	b.options.Backend = "s3://states?region=eu-central-1&s3ForcePathStyle=true&disableSSL=true&endpoint=" + hanging.URL
	if _, err := engine.Open(ctx, b.options); err == nil || !strings.HasPrefix(err.Error(), `ask s3://states for stack "alpha": no answer`) {
		t.Errorf("error: %v", err)
	}
}

// TestFolderElsewhere checks that a file backend can be any folder, and that a stack is not created again in another
// one.
func TestFolderElsewhere(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	b := newBench(t)
	elsewhere := filepath.Join(t.TempDir(), "shared states [2]")
	s := b.open(t, declare(thingNamed("a")), func(o *engine.Options) { o.Backend = "file://" + elsewhere })
	run(t, s.Up)
	if _, err := os.Stat(filepath.Join(elsewhere, ".pulumi", "stacks", "test", "alpha.json")); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(b.options.Home, "state")); err == nil {
		t.Error("the folder for states was made too")
	}

	before, err := b.options.AsBefore()
	if before.Backend != "file://"+elsewhere || err != nil {
		t.Errorf("remembers %q, %v", before.Backend, err)
	}
	_, err = engine.Open(t.Context(), b.options)
	var moved *engine.MovedError
	if !errors.As(err, &moved) || moved.Old != elsewhere || moved.New != filepath.Join(b.options.Home, "state") ||
		!strings.Contains(err.Error(), "`devctl stack import FILE`") {
		t.Fatalf("open with another backend: %v", err)
	}

	state, err := s.Export(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	target := b.open(t, nil, func(o *engine.Options) { o.Moved = true })
	if err := target.Import(t.Context(), state, false); err != nil {
		t.Fatal(err)
	}
	summary, _ := run(t, b.open(t, declare(thingNamed("a"))).Up)
	want(t, "changes after the move", summary.Changes, changes(engine.OpSame, 1))
}

// TestMoveOfASharedState checks that a colleague follows a state that has moved, and that nobody returns to the old copy.
func TestMoveOfASharedState(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	s3 := newBucket(t)
	b := newBench(t)
	folder := "file://" + t.TempDir()
	b.options.Backend = folder
	s := b.open(t, declare(thingNamed("a")))
	run(t, s.Up)
	state, err := s.Export(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	colleague, stranger := b.onAnotherMachine(t), b.onAnotherMachine(t)
	b.sharePassphrase(t, colleague)
	if _, err := colleague.open(t, nil).Outputs(t.Context()); err != nil {
		t.Fatal(err)
	}
	refused := func(when string, b *bench) {
		t.Helper()
		if _, err := engine.Open(t.Context(), b.options); !errors.As(err, new(*engine.MovedError)) {
			t.Errorf("open %s: %v", when, err)
		}
	}
	moving := func(o *engine.Options) { o.Moved = true }
	b.options.Backend, colleague.options.Backend, stranger.options.Backend = s3.url, s3.url, s3.url

	if err := stranger.open(t, nil, moving).Import(t.Context(), state, false); err == nil || !strings.Contains(err.Error(), "copy that file to") {
		t.Errorf("import without the passphrase: %v", err)
	}
	damaged := bytes.ReplaceAll(state, []byte(`"ciphertext": "v1:`), []byte(`"ciphertext": "v0:`))
	if err := b.open(t, nil, moving).Import(t.Context(), damaged, false); err == nil {
		t.Fatal("a damaged state was imported")
	}
	refused("after a failed import", b)

	if err := b.open(t, nil, moving).Import(t.Context(), state, false); err != nil {
		t.Fatal(err)
	}
	summary, _ := run(t, colleague.open(t, declare(thingNamed("a"), thingNamed("b"))).Up)
	want(t, "the colleague's changes", summary.Changes, changes(engine.OpSame, 1, engine.OpCreate, 1))
	b.options.Backend = folder
	refused("the old copy", b)

	namesake := b.onAnotherMachine(t)
	b.sharePassphrase(t, namesake)
	namesake.options.Backend = "file://" + t.TempDir()
	run(t, namesake.open(t, declare()).Up)
	colleague.options.Backend = namesake.options.Backend
	refused("a newer stack with the same name", colleague)

	// A command creates a passphrase, and an empty state in a mistyped place.
	stranger.options.Backend = strings.Replace(s3.url, "team", "taem", 1)
	if err := stranger.open(t, nil).RemoveSecret(t.Context(), "digitalocean:token"); err != nil {
		t.Fatal(err)
	}
	stranger.options.Backend = s3.url
	if _, err := engine.Open(t.Context(), stranger.options); err == nil || !strings.Contains(err.Error(), "is another one, which your other stacks need") {
		t.Errorf("open with another passphrase: %v", err)
	}
	b.sharePassphrase(t, stranger)
	summary, _ = run(t, stranger.open(t, declare(thingNamed("a"), thingNamed("b"))).Preview)
	want(t, "changes after the typo", summary.Changes, changes(engine.OpSame, 2))
}

// TestStateOfAnOlderDevctl tests a stack whose folder has the name of an older devctl. The state says how the secrets
// are encrypted.
func TestStateOfAnOlderDevctl(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	b := newBench(t)
	run(t, b.open(t, declare(thingNamed("a"))).Up)
	if err := os.RemoveAll(filepath.Join(b.options.Home, "stacks")); err != nil {
		t.Fatal(err)
	}
	summary, _ := run(t, b.open(t, declare(thingNamed("a"))).Up)
	want(t, "changes", summary.Changes, changes(engine.OpSame, 1))
	outputs, err := b.open(t, nil).Outputs(t.Context())
	if err != nil || outputs["password"].Value != password {
		t.Errorf("outputs: %v, %v", outputs, err)
	}
}
