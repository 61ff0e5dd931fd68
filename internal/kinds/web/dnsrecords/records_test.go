package dnsrecords

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/libdns/libdns"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/test/knot"
)

const first, second, elsewhere = "203.0.113.1", "203.0.113.2", "192.0.2.1"

var knotSecret = strings.Split(knot.Key, ":")[2]

func deployment(provider, server string) api.Deployment {
	text := func(value string) json.RawMessage { return []byte(strconv.Quote(value)) }
	return api.Deployment{
		Stack:    "prod",
		Nodes:    []api.Identity{{Name: "main-1", Address: "127.0.0.1"}, {Name: "main-2", Address: "127.0.0.2"}},
		Endpoint: api.EndpointSpec{Servers: map[string]string{"main-1": first, "main-2": second}},
		Services: []api.Service{{Sites: []api.Site{{Host: "shop.test"}, {Host: "shop.example"}}}},
		Settings: map[string]json.RawMessage{
			Setting: []byte("true"), SettingProvider: text(provider), SettingZone: text("test"),
			SettingServer: text(server), SettingKey: text("updates"),
		},
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantAddresses(t *testing.T, zone Zone, host string, want ...string) {
	t.Helper()
	entries, err := zone.read(t.Context())
	must(t, err)
	got := entries[host]
	slices.Sort(got.addresses)
	if !slices.Equal(got.addresses, want) || len(got.owners) > min(len(want), 1) {
		t.Errorf("%s has %+v, want %v", host, got, want)
	}
}

func TestStackOnlyChangesItsOwnRecords(t *testing.T) {
	for name, zone := range map[string]Zone{
		Cloudflare: new(cloudflareMock).zone(),
		RFC2136:    ZoneOf(deployment(RFC2136, knot.Start(t, "127.0.0.1").Address()), knotSecret),
	} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			for host, address := range map[string]string{"ssh.test": first, "shop.test": first, "blog.test": elsewhere} {
				_, err := zone.provider.AppendRecords(ctx, "test.", zone.records(host, nil, []string{address}))
				must(t, err)
			}
			hosts := []string{"shop.test", "test", "*.shop.test"}
			for _, addresses := range [][]string{{first, second}, {second}, {second}, {first}} {
				must(t, zone.point(ctx, hosts, addresses))
				for _, host := range hosts {
					wantAddresses(t, zone, host, addresses...)
				}
			}

			recovered := zone
			recovered.owner.since, recovered.own = 1, []string{elsewhere}
			must(t, recovered.point(ctx, []string{"shop.test"}, recovered.own))
			wantAddresses(t, zone, "test", first)
			err := zone.point(ctx, []string{"blog.test", "shop.test", "test"}, []string{second})
			if strings.Count(fmt.Sprint(err), "leads to 192.0.2.1, which is not this stack") != 2 {
				t.Errorf("got %v", err)
			}
			wantAddresses(t, zone, "test", second)
			wantAddresses(t, zone, "*.shop.test")

			must(t, zone.Clear(ctx))
			wantAddresses(t, zone, "test")
			wantAddresses(t, zone, "ssh.test", first)
			wantAddresses(t, zone, "blog.test", elsewhere)
			wantAddresses(t, zone, "shop.test", elsewhere)
		})
	}
}

func TestIPv6RecordsAreNamedAndStay(t *testing.T) {
	for name, zone := range map[string]Zone{
		Cloudflare: new(cloudflareMock).zone(),
		RFC2136:    ZoneOf(deployment(RFC2136, knot.Start(t, "127.0.0.1").Address()), knotSecret),
	} {
		_, err := zone.provider.AppendRecords(t.Context(), "test.", []libdns.Record{
			libdns.RR{Name: "shop", TTL: ttl, Type: "AAAA", Data: "2001:db8::2"},
			libdns.RR{Name: "shop", TTL: ttl, Type: "AAAA", Data: "2001:db8::1"},
			libdns.RR{Name: "blog", TTL: ttl, Type: "AAAA", Data: "2001:db8::3"},
		})
		must(t, err)
		const want = "shop.test leads to 2001:db8::1, 2001:db8::2 with IPv6, where this stack does not answer: " +
			"delete its AAAA records"
		for _, address := range []string{first, second} {
			if err := zone.point(t.Context(), []string{"shop.test"}, []string{address}); fmt.Sprint(err) != want {
				t.Errorf("%s: got %v, want %s", name, err, want)
			}
			wantAddresses(t, zone, "shop.test", address)
		}
		must(t, zone.Clear(t.Context()))
	}
}

func TestRecordsFollowTheServers(t *testing.T) {
	names := knot.Start(t, "127.0.0.1")
	d := deployment(RFC2136, names.Address())
	one, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer one.Close()
	port := one.Addr().(*net.TCPAddr).Port
	two, err := net.Listen("tcp", kind.HostPort("127.0.0.2", port))
	must(t, err)
	defer two.Close()

	both := kind.Nodes{{Identity: d.Nodes[0]}, {Identity: d.Nodes[1]}}
	s := kind.State{Time: time.Now(), Deployment: &d, Nodes: both, Values: kind.Values{}}
	var noQuorum error
	f := follower{probes: probes{port: port}}
	f.Log = slog.New(slog.DiscardHandler)
	f.Confirm = func(context.Context) error { return noQuorum }
	f.Store = func(_ context.Context, _ string, change func([]byte) ([]byte, error)) error {
		text, err := change(nil)
		return errors.Join(err, key.Decode(s.Values, text))
	}
	if !Awaited(s, "shop.test") || Awaited(s, "shop.example") {
		t.Error("only the host in the zone must wait for its records")
	}
	s.Secrets = map[string]string{Secret: "d3Jvbmc="}
	if err := f.update(t.Context(), s); err == nil || len(warnings(s)) != 1 {
		t.Errorf("a wrong secret gives %v and %q", err, warnings(s))
	}

	for _, step := range []struct {
		name   string
		change func()
		after  time.Duration
		want   []string
	}{
		{"the right secret", func() { s.Secrets[Secret] = knotSecret }, 0, []string{first, second}},
		{"a short silence", func() { s.Nodes = both[1:] }, lookPause, []string{first, second}},
		{"a leader without a quorum", func() { noQuorum = errors.New("no quorum") }, patience, []string{first, second}},
		{"a lost server", func() { noQuorum = nil }, lookPause, []string{second}},
		{"no proxy answers", func() { _ = two.Close() }, patience, []string{second}},
		{"a server returns", func() { s.Nodes = both }, lookPause, []string{first}},
		{"a deleted record", func() { names.Load(t, "") }, recheckPause, []string{first}},
		{"a floating address", func() { d.Endpoint.Floating = elsewhere }, 0, []string{elsewhere}},
	} {
		t.Log(step.name)
		step.change()
		s.Time = s.Time.Add(step.after)
		if err := f.update(t.Context(), s); !errors.Is(err, noQuorum) || len(warnings(s)) > 0 {
			t.Fatalf("got %v and %q", err, warnings(s))
		}
		names.Await(t, "shop.test", step.want...)
	}
	if Awaited(s, "shop.test") {
		t.Error("the host still waits for its records")
	}
}
