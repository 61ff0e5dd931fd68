package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"devctl/test/program"
	"devctl/test/size"
)

func TestRequestOutlastsANewNetwork(t *testing.T) {
	size.Long(t, "it starts a browser and creates a network")
	var changing sync.Mutex
	t.Cleanup(changing.Lock) // the network is removed, also if the browser has given up
	mux := http.NewServeMux()
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "ready") })
	mux.HandleFunc("POST /network", func(w http.ResponseWriter, _ *http.Request) {
		changing.Lock()
		defer changing.Unlock()
		for _, args := range [][]string{
			{"network", "create", "--subnet", "198.18.219.0/24", "--label", "devctl.stack=e2ebrowser", "devctl-e2ebrowser"},
			{"network", "rm", "devctl-e2ebrowser"},
		} {
			if _, err := program.Output("docker", args...); err != nil {
				t.Error(err)
			}
		}
		fmt.Fprint(w, "done")
	})
	site := httptest.NewUnstartedServer(mux)
	site.EnableHTTP2 = true // Chromium spares running requests of HTTP/1
	site.StartTLS()
	defer site.Close()
	tab := Start(t, site.Listener.Addr().String(), AnyCertificate).Open(t, "https://site.test/", 800)
	tab.Shows("ready")
	tab.Eval(`fetch("/network", {method: "POST"}).then(answer => answer.text(), String).then(text => document.body.innerText = "got " + text)`)
	if got := tab.Shows("got "); got != "got done" {
		t.Errorf("the page shows %q, want the answer", got)
	}
}
