package haproxy

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/test/poll"
	"devctl/test/program"
)

func TestTakenPortStopsNoOthers(t *testing.T) {
	t.Parallel()
	const host = "127.0.0.19"
	app := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(app.Close)
	other, err := net.Listen("tcp", host+":17401")
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	instances := []Instance{{Name: "app-1", Addr: "127.0.0.1", Port: app.Listener.Addr().(*net.TCPAddr).Port}}
	whole := ServicesFiles([]Listener{
		{Service: "dns", Port: 53, Published: []int{17401}, Instances: instances},
		{Service: "web", Port: 80, Published: []int{17402}, Instances: instances},
	}, Servers{})[0].Content
	whole = strings.ReplaceAll(whole, "bind :", "bind "+host+":")

	config, ports := WithoutTaken(whole)
	if !slices.Equal(ports, []uint16{17401}) || ConfigID(config) == ConfigID(whole) {
		t.Fatalf("it leaves out %v, and has the ID %s", ports, ConfigID(config))
	}
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
	write(t, file, config)
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", file)
	poll.Until(t, "the other service answers", func() error {
		resp, err := app.Client().Head(fmt.Sprintf("http://%s:17402", host)) // the connection stays open
		if err == nil {
			resp.Body.Close()
		}
		return err
	})

	other.Close()
	// A process that another test has just forked keeps the listener until it runs its program.
	poll.Until(t, "only HAProxy has a port", func() error {
		if config, ports := WithoutTaken(whole); config != whole {
			return fmt.Errorf("it leaves out %v", ports)
		}
		return nil
	})
}

func TestTakenPortSplitsARange(t *testing.T) {
	t.Parallel()
	const host = "127.0.0.20"
	for _, port := range []string{"17410", "17413"} {
		other, err := net.Listen("tcp", host+":"+port)
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
	}

	config, ports := WithoutTaken("    bind " + host + ":17410-17414 ssl\n")
	want := "    bind " + host + ":17411-17412 ssl\n    bind " + host + ":17414-17414 ssl\n"
	if config != want || !slices.Equal(ports, []uint16{17410, 17413}) {
		t.Errorf("it leaves out %v, and keeps\n%s", ports, config)
	}
}
