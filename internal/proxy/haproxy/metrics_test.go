package haproxy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/metric"
	"devctl/test/poll"
	"devctl/test/program"
)

func TestServiceOf(t *testing.T) {
	t.Parallel()
	site := Site{Service: "web-2", Port: 80}.backend()
	for name, want := range map[string]string{
		site: "web-2", site + ".pool": "web-2", site + ".h2": "web-2", "web-2-80": "web-2", "web-h2-80-h2": "web-h2", "redis-6379": "redis",
		"shop_postgres-32000": "shop_postgres", backend: api.ServiceRedis,
		serversBackend: "", "_endpoint-7010": "", "_front.unknown": "", "encrypted": "",
	} {
		if got := serviceOf(name); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// TestMeasureServices counts the errors of an instance, and those that HAProxy sends for a service without instances.
func TestMeasureServices(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }))
	defer app.Close()
	conf, sock := filepath.Join(t.TempDir(), "haproxy.cfg"), filepath.Join(t.TempDir(), "sock")
	const address = "127.0.0.46"
	write(t, conf, ServicesFiles([]Listener{
		{Service: "web", Address: address, Port: 17460, HTTP: true, Instances: instanceAt(app.Listener.Addr())},
		{Service: "web", Address: address, Port: 17461, HTTP: true},
		{Service: "mail", Address: address, Port: 17462},
	}, Servers{})[0].Content)
	program.Start(t, program.HAProxy(t), "-W", "-db", "-f", conf, "-S", sock)
	for _, port := range []string{"17460", "17461"} {
		poll.Until(t, "HAProxy answers", func() error {
			resp, err := http.Get("http://" + address + ":" + port)
			if err != nil {
				return err
			}
			return resp.Body.Close()
		})
	}
	var text strings.Builder
	poll.Until(t, "both errors count", func() error {
		var set metric.Set
		if err := MeasureServices(t.Context(), sock, set.Subject()); err != nil {
			return err
		}
		text.Reset()
		if err := set.Write(&text); err != nil || !strings.Contains(text.String(), `{service="web",code="5xx"} 2`) {
			return fmt.Errorf("got %v and\n%s", err, &text)
		}
		return nil
	})
	if got := text.String(); !strings.Contains(got, `devctl_proxy_connections{service="mail"} 0`) || strings.Contains(got, `"mail",code`) {
		t.Errorf("a service without HTTP must have connections and no responses:\n%s", got)
	}
}
