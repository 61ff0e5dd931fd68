package routes

import (
	"net/netip"
	"os"
	"reflect"
	"testing"

	"devctl/internal/base/lists"
	"devctl/internal/proxy/haproxy"
)

func TestOlderRoutes(t *testing.T) {
	t.Parallel()
	config, err := os.ReadFile("testdata/haproxy-0.6.0.cfg")
	if err != nil {
		t.Fatal(err)
	}

	copies := func(addresses ...string) []netip.AddrPort { return lists.Map(addresses, netip.MustParseAddrPort) }
	want := haproxy.Routes{
		Published: []int{443},
		Slots: map[int]haproxy.Route{
			30000: {Group: "cache", Copies: copies("198.18.0.21:20003", "198.18.0.22:20004")},
			30002: {Copies: copies("198.18.0.21:20005")},
		},
	}
	if got := olderRoutes(string(config)); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
