package lab_test

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
)

// TestIsolation reads the links and routes, so that it sends nothing to another host even if the network is not closed.
func TestIsolation(t *testing.T) {
	t.Parallel()
	lab.Run(t, "aws", func(l *lab.Lab) {
		want := func(what, got, wanted string) {
			t.Helper()
			if got = strings.Join(strings.Fields(got), " "); got != wanted {
				t.Fatalf("%s: %q, want %q", what, got, wanted)
			}
		}
		const links = "ip -brief link show up | sed 's/[@ ].*//'; ip route show type unreachable"
		want("the router", program.Must(t, "sh", "-c", links), "lo nowhere unreachable 169.254.0.0/16")
		caller := func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, network.Caller(r)) }
		l.Check(l.Net.Serve(network.API, http.HandlerFunc(caller), "*.cloud.test"))
		if found, err := net.LookupHost("other.test"); err == nil {
			t.Errorf("a name without a server leads to %v", found)
		}

		m, err := l.Boot(machine.Config{ID: "1", Name: "plain", Addresses: []string{"10.0.0.5/24"}, UserData: []byte(`{"ignition": {"version": "3.3.0"},
"storage": {"files": [{"path": "/etc/caller", "contents": {"source": "https://api.cloud.test/"}}]}}`)})
		l.Check(err)
		poll.Until(t, "the boot", func() error {
			_, err := m.Sh("systemctl is-system-running")
			return err
		})
		for script, wanted := range map[string]string{
			links:             "lo eth0 unreachable 169.254.0.0/16",
			"cat /etc/caller": "10.0.0.5",
			"systemd-run --quiet --pipe printenv DEVCTL_METADATA_URL": "http://" + network.Metadata,
			"env -i sudo printenv DEVCTL_METADATA_URL":                "http://" + network.Metadata,
		} {
			got, err := m.Sh(script)
			l.Check(err)
			want(script, got, wanted)
		}
	})
}
