package consolecmd_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/console"
	"devctl/test/poll"
	"devctl/test/program"
)

// newWorld returns devctl with a controller that answers.
func newWorld(t *testing.T) *clitest.World {
	w := clitest.NewWorld(t)
	w.Cluster.HealthOf = map[string]api.Health{"main": {}}
	return w
}

func TestConsole(t *testing.T) {
	// Not parallel: a process that starts while the script is open for writing would keep it from running.
	w := newWorld(t)
	w.Write("alice.json", `{"stack":"prod","name":"alice","role":"viewer","expires":"2100-01-01T00:00:00Z","controllers":["main"]}`)
	access, browser := "--access="+filepath.Join(w.Dir, "alice.json"), filepath.Join(w.Dir, "browser")
	if err := program.Write(browser, "#!/bin/sh\nprintf %s \"$1\" >\"$0.new\" && mv \"$0.new\" \"$0.url\"\n"); err != nil {
		t.Fatal(err)
	}
	printed, out := io.Pipe()
	w.Environ["BROWSER"], w.Session.Streams.Out = browser, out
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan clitest.Result, 1)
	go func() {
		defer out.Close()
		ended <- w.RunContext(ctx, access, "console")
	}()
	link, err := bufio.NewReader(printed).ReadString('\n')
	if err != nil {
		t.Fatalf("it prints no link: %+v", <-ended)
	}
	var opened []byte
	poll.Until(t, "the browser starts", func() (err error) {
		opened, err = os.ReadFile(browser + ".url")
		return err
	})
	origin, code, _ := strings.Cut(string(opened), "/#code=")
	if !strings.HasPrefix(link, origin+"/#code=") || strings.Contains(link, code) {
		t.Fatalf("the browser gets %s, which must have another code than %s", opened, link)
	}
	ask := func(method, token, body string) string {
		req, _ := http.NewRequestWithContext(ctx, method, origin+"/session", strings.NewReader(body))
		req.Header.Set(console.Header, token)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		return strings.TrimSpace(string(text))
	}
	var token string
	if _, err := fmt.Sscanf(ask(http.MethodPost, "none", `{"code":"`+code+`"}`), `{"token":%q}`, &token); err != nil {
		t.Fatalf("the browser gets no token: %v", err)
	}
	got := ask(http.MethodGet, token, "")
	alarms, found := strings.CutPrefix(got, `{"stack":"prod","user":"alice","role":"viewer","alarms":`)
	if !found || !strings.Contains(alarms, `"disk-full":"DiskNearlyFull"`) {
		t.Errorf("the session is %s", got)
	}
	at, _ := url.Parse(origin)
	newWorld(t).Run(access, "console", "--port", at.Port()).Want(t, 1, "address already in use", "chooses a free port")
	newWorld(t).Run("console", "--port=70000").Want(t, 2, "use 1 to 65535")
	stop()
	(<-ended).Want(t, 0, "Ctrl-C")
}
