package haproxy

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"devctl/test/poll"
	"devctl/test/program"
)

// TestRareChecks stops an instance of a large stack between two checks. Its clients must take it out, and lose nothing.
func TestRareChecks(t *testing.T) {
	t.Parallel()
	serve := func(address string) *httptest.Server {
		l, err := net.Listen("tcp", address+":17221")
		if err != nil {
			t.Fatal(err)
		}
		s := &httptest.Server{Listener: l, Config: &http.Server{Handler: http.NotFoundHandler(), Protocols: &http.Protocols{}}}
		s.Config.Protocols.SetHTTP1(true)
		s.Config.Protocols.SetUnencryptedHTTP2(true)
		s.Start()
		t.Cleanup(s.Close)
		return s
	}
	serve("127.0.0.2")
	both := []Instance{{Name: "first", Addr: "127.0.0.2", Port: 17221}, {Name: "second", Addr: "127.0.0.3", Port: 17221}}
	large := Listener{Service: "large", Address: "127.0.0.1", Port: 17222}
	for i := range manyChecks {
		large.Instances = append(large.Instances, Instance{Name: fmt.Sprint("large-", i), Addr: "127.0.0.2", Port: 17221})
	}
	config := ServicesFiles([]Listener{
		large,
		{Service: "web", Address: "127.0.0.1", Port: 17223, HTTP: true, Instances: both},
		{Service: "web", Address: "127.0.0.1", Port: 17224, HTTP: true, HTTP2: true, Instances: both},
	}, Servers{})[0].Content
	if all, rare := strings.Count(config, " check observe "), strings.Count(config, "inter 30s"); rare != all {
		t.Fatalf("%d of %d checks are rare", rare, all)
	}
	conf, sock := filepath.Join(t.TempDir(), "haproxy.cfg"), filepath.Join(t.TempDir(), "master")
	write(t, conf, strings.ReplaceAll(config, "inter 30s", "inter 1h"))
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf, "-S", sock)
	expectUp := func(want bool) {
		t.Helper()
		for _, backend := range []string{"web-17223", "web-17224-h2"} {
			poll.Until(t, "the second instance has its state in "+backend, func() error {
				text, _ := ask(t.Context(), sock, "@1 show servers state "+backend+";quit")
				if servers, err := parseSlots(text); err != nil || servers[3].up != want {
					return fmt.Errorf("got %v, %v; want up: %t", servers, err, want)
				}
				return nil
			})
		}
	}
	expectUp(false) // the first check comes at once
	second := serve("127.0.0.3")
	expectUp(true)
	second.Close()
	for i := range 8 {
		resp, err := http.Post(fmt.Sprint("http://127.0.0.1:", 17223+i%2), "", nil)
		if err != nil || resp.Body.Close() != nil || resp.StatusCode != http.StatusNotFound {
			t.Fatalf("request %d: %v, %v", i, resp, err)
		}
	}
	expectUp(false)
	serve("127.0.0.3")
	expectUp(true)
}
