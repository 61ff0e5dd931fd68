package upcmd_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/output"
	"devctl/internal/cli/view"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/stacks"
	"devctl/test/rehearsal/store"
)

const withBucket = "  devctl:backups: {bucket: kept, endpoint: https://s3.example.com}\n"

// onServer returns a world whose stack runs on one server. Its bucket answers each request with refusal, unless that is nil.
func onServer(t *testing.T, more string, refusal error) *clitest.World {
	return onServerWith(t, more, newBucket(t).Handler(func(*http.Request, string, string) error { return refusal }))
}

func newBucket(t *testing.T) *store.Store {
	buckets := store.New()
	if err := buckets.Create("kept"); err != nil {
		t.Fatal(err)
	}
	return buckets
}

// onServerWith is onServer for any bucket.
func onServerWith(t *testing.T, more string, bucket http.Handler) *clitest.World {
	w := backingUp(t)
	w.Write("stacks/Pulumi.local.yaml", `config:
  devctl:provider: servers
  devctl:domain: shop.example
  devctl:servers: {main-1: {ssh: root@203.0.113.1}}
`+more)
	for _, name := range []string{api.SecretStoreAccessKey, api.SecretStoreSecretKey} {
		w.State.KnownSecrets[stacks.SecretNamespace+":"+name] = clitest.Time
	}
	server := httptest.NewServer(bucket)
	t.Cleanup(server.Close)
	key := func(context.Context) (string, string, error) { return "id", "secret", nil }
	usual := w.Fake.Driver
	w.Fake.Driver = func(string) driver.Driver {
		d := usual(stacks.ProviderLocal) // that of servers would use SSH
		d.Stored = func(context.Context, *stacks.Spec) (driver.BucketBackups, driver.BucketSnapshots, error) {
			backups, snapshots := s3store.Places(s3store.At(api.ObjectStore{Endpoint: server.URL}, key), "s3://kept/local", nil)
			return backups, snapshots, nil
		}
		d.Backups = d.Stored.Backups
		return d
	}
	return w
}

// beforeFirstUp lets the stack have no outputs until an update has run.
func beforeFirstUp(w *clitest.World) {
	read := w.Fake.Read
	w.Fake.Read = func(ctx context.Context, stack string) (map[string]engine.Output, error) {
		if !slices.Contains(w.Env.Calls, "up") {
			return nil, engine.ErrNoStack
		}
		return read(ctx, stack)
	}
}

func TestFirstUpSaysWhatIsUnprotected(t *testing.T) {
	t.Parallel()
	w := onServer(t, "", nil)
	beforeFirstUp(w)
	first := w.Run("up", "--yes").Want(t, 0, "Not protected yet", "are lost with the server", "a dead stack cannot send").Err
	second := w.Run("up", "--yes").Want(t, 0, "only on the disk of main-1").Err
	if strings.Contains(first, "only on the disk") || strings.Contains(second, "Not protected") {
		t.Errorf("it says something twice:\n%s\n%s", first, second)
	}
}

func TestANewStackIsWarnedOfOldImages(t *testing.T) {
	t.Parallel()
	w := onServer(t, "", nil)
	beforeFirstUp(w)
	w.Fake.ImageDates = map[string]time.Time{"devctl/redis:1": clitest.Time.AddDate(0, 0, -70), "devctl/haproxy:1": clitest.Time}
	for _, args := range [][]string{{"preview"}, {"up", "--yes"}} {
		w.Run(args...).Want(t, 0, "images of redis are up to 70 days old", "outdated --update")
	}
	if sent := w.Cluster.Deploys[len(w.Cluster.Deploys)-1].Built; len(sent) != 2 {
		t.Errorf("the controllers get the dates %v", sent)
	}
}

func TestFixedRecordsAreUnprotected(t *testing.T) {
	t.Parallel()
	three := stacks.Spec{Servers: stacks.Servers{"main-1": {}, "main-2": {}, "main-3": {}}}
	for address, listed := range map[string]bool{"": true, "203.0.113.9": false} {
		three.Endpoint.Address = address
		said := strings.Join(view.Unprotected(output.Style{}, &three), "\n")
		if strings.Contains(said, "add a load balancer or DNS failover") != listed {
			t.Errorf("with the address %q:\n%s", address, said)
		}
	}
}

func TestUpFailsWithAWrongKeyForTheBucket(t *testing.T) {
	t.Parallel()
	onServer(t, withBucket, nil).Run("up", "--yes").Want(t, 0)
	r := onServer(t, withBucket, errors.New("wrong key")).Run("up", "--yes").
		Want(t, 1, `stack "local" runs, but cannot keep backups in bucket kept`, "devctl secrets set backup-access-key")
	if strings.Count(r.Err, "wrong key") != 1 || !strings.Contains(r.Out, "is up") {
		t.Errorf("want the addresses, and the refusal once:\n%s%s", r.Out, r.Err)
	}
}

func TestUpWarnsOnceOfARuleThatRisksNoBackup(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		days           int
		hidesRules     bool
		want           string
		wantsEveryTime bool
	}{
		{days: 0, want: "give it a rule that deletes files"},
		{days: 28, hidesRules: true, want: "cannot check how long the bucket keeps backups"},
		{days: 28, want: "its rule only hides old files"},
		{days: 1, want: "which is too early", wantsEveryTime: true},
	} {
		buckets := newBucket(t)
		if c.days > 0 {
			buckets.Expire("kept", c.days)
		}
		usual := buckets.Handler(func(r *http.Request, _, _ string) error {
			if c.hidesRules && r.URL.Query().Has("lifecycle") {
				return errors.New("only for admins")
			}
			return nil
		})
		w := onServerWith(t, withBucket, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("versioning") {
				fmt.Fprint(w, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
				return
			}
			usual.ServeHTTP(w, r)
		}))
		beforeFirstUp(w)
		w.Run("up", "--yes").Want(t, 0, c.want)
		if again := w.Run("up", "--yes").Want(t, 0).Err; strings.Contains(again, c.want) != c.wantsEveryTime {
			t.Errorf("%+v: the second up says:\n%s", c, again)
		}
	}
}

func TestStateInTheBucketForBackups(t *testing.T) {
	t.Parallel()
	const shared = withBucket + "  devctl:state: {backend: 's3://kept/state?endpoint=s3.example.com'}\n"
	onServer(t, shared, nil).Run("up", "--yes").Want(t, 2, "needs another bucket", "devctl stack export state.json -s local")
	w := onServer(t, shared, nil)
	beforeFirstUp(w)
	w.Run("up", "--yes").Want(t, 2, "needs another bucket", "next: name another bucket")
}

func TestUpNamesWhatFailoverNeeds(t *testing.T) {
	t.Parallel()
	for more, want := range map[string]string{
		"": "needs three machines, and a load balancer (devctl:endpoint.balancers) or DNS that follows (devctl:dns).",
		"  devctl:endpoint: {address: 203.0.113.9}\n": "needs three machines.",
	} {
		w := onServer(t, more, nil)
		st := &w.Cluster.Statuses[0]
		st.Nodes = st.Nodes[:1]
		st.Nodes[0].Works = true
		clitest.WantWords(t, w.Run("up", "--yes").Want(t, 0).Out, want)
	}
}
