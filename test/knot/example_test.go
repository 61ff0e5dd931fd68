package knot_test

import (
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"devctl/test/knot"
	"devctl/test/program"
)

// TestRoundRobinExample runs the script of examples/dns.
func TestRoundRobinExample(t *testing.T) {
	t.Parallel()
	const name, a, b = "www.test", "127.0.43.1", "127.0.43.2"
	server, keyFile := knot.Start(t, "127.0.43.53"), filepath.Join(t.TempDir(), "key")
	_, port, _ := net.SplitHostPort(program.FreeAddress(t, a))
	serve := func(host string) (stop func()) {
		l, err := net.Listen("tcp", net.JoinHostPort(host, port))
		if err != nil {
			t.Fatal(err)
		}
		go func() { _ = http.Serve(l, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})) }()
		return func() { _ = l.Close() }
	}
	run := func(key string, code int, args ...string) {
		t.Helper()
		if err := os.WriteFile(keyFile, []byte(key+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("../../examples/dns/update-records", args...)
		cmd.Env = append(os.Environ(), "DNS_SERVER="+server.Host, "DNS_PORT="+server.Port, "DNS_ZONE=test", "DNS_NAME="+name,
			"KEY_FILE="+keyFile, "CHECK_PORT="+port, "CHECK_PATH=/")
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != code {
			t.Fatalf("%q: %v, want exit code %d\n%s", args, err, code, out)
		}
	}
	after := func(event string, want ...string) {
		t.Helper()
		for range 2 { // an interrupted run starts again
			run(knot.Key, 0, strings.Fields(event)...)
			server.Await(t, name, want...)
		}
	}
	const schedule = ""
	stopA, stopB := serve(a), serve(b)

	after(schedule)
	after("web "+a+" up", a)
	after("web "+b+" up", a, b)
	after("web "+a+" down", b)
	after(schedule, b)
	after("web "+b+" down", b) // the last record stays
	after("web "+a+" up", a)   // until there is a better one
	after("web "+b+" up", a, b)

	stopA()
	after(schedule, b)
	stopB()
	after(schedule, b)
	defer serve(a)()
	after(schedule, a)

	run("hmac-sha256:updates:d3Jvbmc=", 1, "web", b, "up")
	run(knot.Key, 2, "web", "worker-2", "up")
	run(knot.Key, 2, "web", b, "sideways")
	server.Await(t, name, a)
	server.Stop()
	run(knot.Key, 1, "web", b, "up")
	run(knot.Key, 1)
}
