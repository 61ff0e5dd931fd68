package e2e

import (
	"crypto/tls"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/pki"
)

// rotateCA replaces the CA while clients with TLS write, and interrupts this once. Afterwards, the old key opens nothing.
func rotateCA(t *testing.T, s *stack) {
	stolen := pki.Pair{Cert: s.authority(t), Key: docker(t, "exec", node(t, s.complete(t), "main-1").ID, "cat", api.PKIDir+"/ca.key")}
	old, bob := s.trust(t), filepath.Join(t.TempDir(), "bob.json")
	s.must(t, "access", "grant", "bob", "--file", bob)
	client := func() *redis.ClusterClient {
		return s.client(t, s.withTLS(t))
	}
	// writing runs a step while a client writes that trusts the CAs from before the step.
	writing := func(name string, step func()) *ledger {
		l := &ledger{c: client(), prefix: name + "-"}
		writer := startTraffic(t, "a client that trusts "+name, l.set)
		step()
		writer.more(t, 40)
		writer.stop(t)
		for _, err := range writer.errs {
			if strings.Contains(err.Error(), "certificate") {
				t.Fatalf("%s: %v", writer.name, err)
			}
		}
		return l
	}

	first := writing("one CA", func() {
		if r := s.must(t, "ca", "rotate", "--yes"); !strings.Contains(r.stdout, "ca rotate --finish") {
			t.Fatalf("it does not wait for the clients:\n%s", r.stdout)
		}
	})
	s.must(t, "--access", bob, "status")
	if found, _ := exec.Command("grep", "--recursive", "--files-with-matches", "PRIVATE KEY", s.home).Output(); len(found) > 0 {
		t.Errorf("a key is not encrypted in:\n%s", found)
	}
	second := writing("two CAs", func() {
		p := s.start(t, "ca", "rotate", "--finish", "--yes")
		p.saysOrEnds("main-1: ready")
		p.signal(syscall.SIGINT)
		p.end(130, "ca rotate --finish continues")
		s.must(t, "ca", "rotate", "--finish", "--yes")
	})

	st, out := s.healthy(t, 8), s.outputs(t)
	for _, l := range []*ledger{first, second} {
		l.c = client()
		l.check(t)
	}
	tryStrangers(t, s, st, out.CA, stolen)
	if conn, err := tls.Dial("tcp", fmt.Sprint(out.Redis.Address, ":", out.Redis.Port), old); err == nil {
		conn.Close()
		t.Error("the endpoint still has a certificate from the old CA")
	}
	if r := s.run(t, "--access", bob, "status"); r.code != 1 || !strings.Contains(r.stderr, "the stack has a new CA") {
		t.Errorf("status with an old file: exit %d\n%s", r.code, r.stderr)
	}
	if r := s.must(t, "access", "list"); strings.Contains(r.stdout, "bob") {
		t.Errorf("the list has access that has ended:\n%s", r.stdout)
	}
	s.unchanged(t)
}
