package localcloud

import (
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"devctl/internal/proxy/gateway"
)

func TestHostStaysWithItsStack(t *testing.T) {
	t.Parallel()
	prefix := netip.MustParsePrefix("198.18.0.0/24")
	sites := func(hosts ...string) gateway.Sites {
		return gateway.Sites{Network: gateway.Network{Prefix: prefix}, Hosts: hosts}
	}
	old := gateway.Router{"first": sites("a.test"), "gone": sites("b.test"), "second": sites("old.test")}
	networks := map[string]netip.Prefix{"first": prefix, "second": prefix}
	got, err := nextRouter(old, networks, "second", sites("c.test", "b.test", "a.test"))
	want := gateway.Router{"first": sites("a.test"), "second": sites("b.test", "c.test")}
	if !reflect.DeepEqual(got, want) || !strings.Contains(fmt.Sprint(err), `https://a.test leads to stack "first"`) {
		t.Errorf("got %v, %v, want %v and a conflict", got, err, want)
	}
}
