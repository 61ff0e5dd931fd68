package docker

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/moby/moby/client"
)

// Docker 26 answers like this for a network with IPv6, until its next restart.
const networksOfDocker26 = `[{"Name": "shop_default", "Id": "4f2a", "IPAM": {"Config": [
	{"Subnet": "172.19.0.0/16", "Gateway": "172.19.0.1"},
	{"Subnet": "fd05:d0ca:2::/112", "Gateway": "fd05:d0ca:2::1/112"}]}}]`

func TestNetworksWithAPrefixInTheGateway(t *testing.T) {
	t.Parallel()
	engine := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, networksOfDocker26)
	}))
	defer engine.Close()
	e, err := Connect(client.WithHost("tcp://" + engine.Listener.Addr().String()))
	check(t, err)

	all, err := e.Networks(t.Context())
	check(t, err)
	if len(all) != 1 || all[0].ID != "4f2a" || fmt.Sprint(all[0].Subnets()) != "[172.19.0.0/16]" {
		t.Errorf("got %+v", all)
	}
}
