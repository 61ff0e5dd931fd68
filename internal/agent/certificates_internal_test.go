package agent

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/internal/pki"
	"devctl/test/poll"
)

func TestIssueCertificates(t *testing.T) {
	t.Parallel()
	now := time.Now()
	authority, dir := t.TempDir(), filepath.Join(t.TempDir(), "pki")
	id := api.Identity{Stack: "local", Name: "main-1", Role: api.RoleMain, Zone: "a", Address: "198.18.0.11"}
	var journal bytes.Buffer
	log := slog.New(slog.NewTextHandler(&journal, nil))
	issue := func(at time.Time) map[string]pki.Pair {
		t.Helper()
		journal.Reset()
		if err := IssueCertificates(id, authority, dir, 0, at, log); err != nil {
			t.Fatal(err)
		}
		pairs := map[string]pki.Pair{}
		for _, c := range ofMain(id, dir) {
			pair, err := pki.Load(c.dir, c.name)
			if err != nil {
				t.Fatal(err)
			}
			pairs[c.name] = pair
		}
		return pairs
	}
	newAuthority := func(stack string) pki.Pair {
		t.Helper()
		ca, err := pki.NewAuthority(stack, now)
		if err != nil {
			t.Fatal(err)
		}
		if err := ca.Store(authority, "ca"); err != nil {
			t.Fatal(err)
		}
		return ca
	}

	if err := IssueCertificates(id, authority, dir, 0, now, log); err == nil || !strings.HasPrefix(err.Error(), `load certificate "ca": `) {
		t.Errorf("without an authority: %v", err)
	}
	ca := newAuthority("local")
	first := issue(now)
	for name, pair := range first {
		if err := pair.IssuedBy(ca.Cert); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	info, err := os.Stat(filepath.Join(dir, "etcd", "etcd.key"))
	if err != nil {
		t.Fatal(err)
	}
	if info.Mode() != 0o600 {
		t.Errorf("mode of a key is %v, want %v", info.Mode(), fs.FileMode(0o600))
	}

	same := func(step string, got map[string]pki.Pair, kept ...string) {
		t.Helper()
		for name, pair := range got {
			want := false
			for _, k := range kept {
				want = want || k == name
			}
			if (pair == first[name]) != want {
				t.Errorf("%s: %s was kept: %v, want %v\n%s", step, name, !want, want, journal.String())
			}
		}
	}
	same("at the next boot", issue(now.Add(time.Hour)), "etcd", "controller", "node")
	same("with more than a third left", issue(now.AddDate(0, 0, 240)), "etcd", "controller", "node")
	if err := os.Remove(filepath.Join(dir, "node.key")); err != nil {
		t.Fatal(err)
	}
	same("after a key was lost", issue(now), "etcd", "controller")
	first = issue(now)
	same("in the last third", issue(now.AddDate(0, 0, 250)))
	first = issue(now)
	unnamed, err := ca.Issue(pki.Profile{CommonName: "root", Organization: "devctl:controller", Addresses: []string{id.Address, "127.0.0.1", "localhost"}, Server: true, Client: true}, now)
	if err != nil {
		t.Fatal(err)
	}
	if err := unnamed.Store(dir, "controller"); err != nil {
		t.Fatal(err)
	}
	same("with a controller's certificate from before it had a name", issue(now), "etcd", "node")
	if want := `certificate of \"root\" is not for controller.devctl`; !strings.Contains(journal.String(), want) {
		t.Errorf("it says %s, want %s", journal.String(), want)
	}
	first = issue(now)
	newAuthority("local")
	same("under another authority", issue(now))
}

// TestEtcdOutlivesItsCertificates runs real etcd members whose certificates are valid for some seconds. In every generation of
// certificates, one member and one client start again and have to connect.
func TestEtcdOutlivesItsCertificates(t *testing.T) {
	t.Parallel()
	authority, dir, log := etcdtest.NewAuthority(t), t.TempDir(), slog.New(slog.DiscardHandler)
	if err := os.Remove(filepath.Join(authority.Dir, "etcd.crt")); err != nil { // it is valid for a year
		t.Fatal(err)
	}
	if err := os.Symlink(authority.Dir, filepath.Join(dir, api.EtcdPKIFolder)); err != nil { // where the members read it
		t.Fatal(err)
	}
	id := api.Identity{Name: "main-1", Role: api.RoleMain, Address: "127.0.0.1"}
	var expires atomic.Pointer[time.Time]
	ca, err := pki.Load(authority.Dir, "ca")
	if err != nil {
		t.Fatal(err)
	}
	certificates := renewal{
		certificates: ofMain(id, dir), ca: ca.Cert, log: log, report: func(at time.Time, _ string) { expires.Store(&at) },
		renew: func(context.Context) error {
			return IssueCertificates(id, authority.Dir, dir, 4*time.Second, time.Now(), log)
		},
	}
	if _, err := certificates.once(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- certificates.run(ctx) }()
	defer func() {
		stop()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Errorf("renewal ended: %v", err)
		}
	}()

	var members []*etcdtest.Member
	for i := range 3 {
		m := etcdtest.New(t, fmt.Sprintf("main-%d", i+1))
		m.Secure(authority)
		members = append(members, m)
	}
	for _, m := range members {
		m.Env = []string{"ETCD_INITIAL_CLUSTER=" + etcdtest.InitialCluster(members...), "ETCD_INITIAL_CLUSTER_STATE=new"}
		m.Start()
	}
	config, err := pki.StoredClientTLS(ca.Cert, dir, "controller")
	if err != nil {
		t.Fatal(err)
	}
	write := func(m *etcdtest.Member) {
		t.Helper()
		cli, err := discovery.Dial([]string{m.Client}, config)
		if err != nil {
			t.Fatal(err)
		}
		defer cli.Close()
		poll.Until(t, m.Name+" takes a write", func() error {
			select {
			case <-m.Exited(): // it started just when its certificate was replaced; systemd starts it again too
				m.Start()
			default:
			}
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			_, err := cli.Put(ctx, "key", m.Name)
			return err
		})
	}
	for _, m := range members {
		write(m)
	}
	for _, m := range members {
		last := *expires.Load()
		poll.Until(t, "the certificates are others", func() error {
			if now := time.Now(); now.Before(last) || !expires.Load().After(now) {
				return fmt.Errorf("the last ones expire at %v, the current ones at %v", last, expires.Load())
			}
			return nil
		})
		m.Stop()
		m.Start()
		write(m)
	}
}

// TestRenewalRetries checks that a node gets a new certificate even if the controllers return only after the old one has
// expired.
func TestRenewalRetries(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ca, err := pki.NewAuthority("test", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	issue := func(at time.Time) error {
		pair, err := ca.Issue(pki.Profile{CommonName: "data-1", Client: true}, at)
		if err != nil {
			return err
		}
		return pair.Store(dir, "node")
	}
	if err := issue(time.Now().AddDate(-1, 0, -1)); err != nil {
		t.Fatal(err)
	}
	attempts := 0
	var reported []time.Time
	certificates := renewal{
		certificates: []certificate{{dir: dir, name: "node"}}, log: slog.New(slog.DiscardHandler),
		ca: ca.Cert, report: func(expires time.Time, _ string) { reported = append(reported, expires) },
		renew: func(context.Context) error {
			if attempts++; attempts < 4 {
				return errors.New("no controller answers")
			}
			return issue(time.Now())
		},
	}
	if wait, err := certificates.once(t.Context()); err != nil || wait != later {
		t.Errorf("the next check is in %v, %v, want %v", wait, err, later)
	}
	if len(reported) != 4 || !reported[2].Before(time.Now()) || !reported[3].After(time.Now()) {
		t.Errorf("reported %v, want the old certificate three times, then the new one", reported)
	}
}

// TestCertificateOfAnOlderController lets a new node join during a rotation. It must start with a certificate from the old
// authority, but soon ask again, and only then report that it has reached its phase.
func TestCertificateOfAnOlderController(t *testing.T) {
	t.Parallel()
	old, err1 := pki.NewAuthority("test", time.Now())
	next, err2 := pki.NewAuthority("next", time.Now())
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	dir, both := t.TempDir(), next.Cert+old.Cert
	for _, step := range []struct {
		signer pki.Pair
		wait   time.Duration
		trust  string
	}{{old, soon, ""}, {next, later, pki.Bundle(both).Fingerprint()}} {
		reported := "nothing"
		wait, err := renewal{
			certificates: []certificate{{dir: dir, name: "node"}}, ca: both, log: slog.New(slog.DiscardHandler),
			report: func(_ time.Time, trust string) { reported = trust },
			renew: func(context.Context) error {
				pair, err := step.signer.Issue(pki.Profile{CommonName: "data-1", Client: true}, time.Now())
				return errors.Join(err, pair.Store(dir, "node"))
			},
		}.once(t.Context())
		if err != nil || wait != step.wait || reported != step.trust {
			t.Errorf("next check in %v, reported %q, error %v; want %v and %q", wait, reported, err, step.wait, step.trust)
		}
	}
}
