package haproxy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/test/poll"
)

func TestPlan(t *testing.T) {
	t.Parallel()
	empty := func(name string) slot { return slot{server: nowhere, name: name} }
	taken := func(name, addr string) slot {
		return slot{server: netip.MustParseAddrPort(addr + ":7101"), name: name, ready: true}
	}
	one, two := netip.MustParseAddrPort("10.0.0.1:7101"), netip.MustParseAddrPort("10.0.0.2:7101")
	tests := []struct {
		name string
		have []slot
		want []netip.AddrPort
		sent []string
	}{
		{"fill", []slot{empty("redis1"), empty("redis2"), empty("redis3")}, []netip.AddrPort{one, two},
			[]string{"redis1 addr 10.0.0.1 port 7101", "redis1 state ready", "redis2 addr 10.0.0.2 port 7101", "redis2 state ready"}},
		{"nothing to do", []slot{taken("redis1", "10.0.0.2"), empty("redis2"), taken("redis3", "10.0.0.1")}, []netip.AddrPort{one, two}, nil},
		{"put into maintenance by hand", []slot{{server: one, name: "redis1"}}, []netip.AddrPort{one}, []string{"redis1 state ready"}},
		{"gone", []slot{taken("redis1", "10.0.0.1"), taken("redis2", "10.0.0.2")}, []netip.AddrPort{two},
			[]string{"redis1 state maint", "redis1 addr 127.0.0.1 port 1"}},
		{"replaced in a full backend", []slot{taken("redis1", "10.0.0.1")}, []netip.AddrPort{two},
			[]string{"redis1 state maint", "redis1 addr 127.0.0.1 port 1", "redis1 addr 10.0.0.2 port 7101", "redis1 state ready"}},
		{"twice", []slot{taken("redis1", "10.0.0.1"), taken("redis2", "10.0.0.1")}, []netip.AddrPort{one},
			[]string{"redis2 state maint", "redis2 addr 127.0.0.1 port 1"}},
		{"an empty slot made ready by hand", []slot{{server: nowhere, name: "redis1", ready: true}, taken("redis65", "10.0.0.1")}, []netip.AddrPort{one},
			[]string{"redis1 state maint"}},
		{"in the slot of another shard", []slot{empty("redis1"), taken("redis2", "10.0.0.1")}, []netip.AddrPort{one},
			[]string{"redis2 state maint", "redis2 addr 127.0.0.1 port 1", "redis1 addr 10.0.0.1 port 7101", "redis1 state ready"}},
		{"no primary is known", []slot{taken("redis1", "10.0.0.1")}, nil, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			changes, err := plan(tt.have, tt.want)
			if err != nil {
				t.Fatal(err)
			}
			var sent []string
			for _, c := range changes {
				sent = append(sent, c.slot+" "+c.words)
			}
			if diff := cmp.Diff(tt.sent, sent); diff != "" {
				t.Errorf("changes (-want +got):\n%s", diff)
			}
		})
	}
}

func TestPlanTooMany(t *testing.T) {
	t.Parallel()
	_, err := plan([]slot{{name: "redis1"}}, make([]netip.AddrPort, 2))
	if want := `fill HAProxy backend "redis": 2 servers for 1 slots`; err == nil || err.Error() != want {
		t.Errorf("error %v, want %s", err, want)
	}
}

func TestUp(t *testing.T) {
	t.Parallel()
	one, two, three := netip.MustParseAddrPort("10.0.0.1:1"), netip.MustParseAddrPort("10.0.0.2:1"), netip.MustParseAddrPort("10.0.0.3:1")
	have := []slot{{server: one, ready: true, up: true}, {server: two, ready: true}, {server: three, ready: true, up: true}}
	if got := up(have, []netip.AddrPort{one, two}); got != 1 {
		t.Errorf("%d wanted servers are up, want 1", got)
	}
}

func TestParseSlotsErrors(t *testing.T) {
	t.Parallel()
	const header = "1\n# be_name srv_name srv_addr srv_op_state srv_admin_state srv_port\n"
	for text, want := range map[string]string{
		"Can't find backend.\n":                  `unexpected answer "Can't find backend.\n"`,
		"2\n# srv_name\n":                        `unexpected answer "2\n# srv_name\n"`,
		header + "redis redis1 10.0.0.1 2 0 x\n": `unexpected line "redis redis1 10.0.0.1 2 0 x"`,
		header + "redis redis1\n":                `unexpected line "redis redis1"`,
	} {
		if _, err := parseSlots(text); err == nil || err.Error() != want {
			t.Errorf("%q: error %v, want %s", text, err, want)
		}
	}
}

func FuzzParseSlots(f *testing.F) {
	f.Add("1\n# be_name srv_name srv_addr srv_op_state srv_admin_state srv_port\nredis redis1 10.0.0.1 2 4 7101\n")
	f.Fuzz(func(t *testing.T, text string) {
		slots, err := parseSlots(text)
		if err != nil {
			return
		}
		for _, s := range slots {
			if s.name == "" || strings.ContainsAny(s.name, " \n") {
				t.Errorf("%q has slot %+v", text, s)
			}
		}
		if _, err := plan(slots, []netip.AddrPort{nowhere}[:min(1, len(slots))]); err != nil {
			t.Error(fmt.Errorf("empty %q: %w", text, err))
		}
	})
}

func TestServes(t *testing.T) {
	t.Parallel()
	for code, want := range map[int]string{200: "", 503: "HAProxy responded with 503 Service Unavailable", 0: "Client.Timeout exceeded"} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if code != 0 && r.URL.Path == "/livez" {
				w.WriteHeader(code)
				return
			}
			<-r.Context().Done()
		}))
		t.Cleanup(s.Close)
		_, port, _ := strings.Cut(strings.TrimPrefix(s.URL, "http://"), ":")
		poll.Until(t, fmt.Sprint("the check sees status ", code), func() error { // on a busy machine, any answer may come too late
			if err := Serves(port)(t.Context()); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				return fmt.Errorf("%v, want %q", err, want)
			}
			return nil
		})
	}
}

func TestServesSlowly(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(2 * time.Second) })) // the fault
	defer s.Close()
	_, port, _ := strings.Cut(s.Listener.Addr().String(), ":")
	poll.Until(t, "a slow answer passes the check", func() error { return Serves(port)(t.Context()) })
}
