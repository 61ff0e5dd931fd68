package rehearsal

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

const appHost = "wiki.example.test"

// wikiFile has a service with the name of the shop's, and its own database on the shop's server.
const wikiFile = `services:
  web:
    build: .
    expose: [8080]
    environment: {GREETING: "${TITLE:?}"}
    x-devctl: {host: ` + appHost + `, postgres: shop/wiki}
`

// wikiApp is a second app, in a repository of its own.
type wikiApp struct {
	*shop
	dir    string
	author *customer
}

func (w *wikiApp) write(file, text string) {
	w.Check(os.WriteFile(filepath.Join(w.dir, file), []byte(text), 0o644))
}

// run runs a command in the wiki's folder, where nothing names the stack.
func (w *wikiApp) run(args ...string) (string, error) {
	return w.Follow(append([]string{"-C", w.dir}, args...)...)
}

func (w *wikiApp) must(args ...string) string {
	w.T.Helper()
	said, err := w.run(args...)
	w.Check(err)
	return said
}

func (w *wikiApp) grantAccess() {
	file := filepath.Join(w.dir, "access.json")
	w.Check(os.RemoveAll(file))
	w.shop.must("access", "grant", "wiki", "--role", "operator", "--file", file)
}

// expect checks the wiki's title, and that it has all of its pages.
func (w *wikiApp) expect(title string) {
	address := w.living()[0]
	w.Until("the wiki", func() error {
		page, err := w.author.request(w.T.Context(), http.MethodGet, "https://"+address)
		got, _, _ := strings.Cut(page, " Orders:")
		return wantText(got, err, title)
	})
	if lost, err := w.author.order(w.T.Context(), address); len(lost) > 0 || err != nil {
		w.T.Fatalf("the wiki lacks the pages %v: %v", lost, err)
	}
}

// newWiki writes the wiki's repository, and lets it deploy on the stack.
func (s *shop) newWiki() *wikiApp {
	w := &wikiApp{shop: s, dir: s.Whole.TempDir(), author: newCustomerOf(appHost, s.issuer.Roots)}
	s.wiki = w
	s.Net.Resolve(appHost, s.nodes["main-1"].IPv4)
	copyShop(s.Lab, w.dir)
	s.set("apps", []string{"wiki"})
	s.must("up")
	w.grantAccess()
	return w
}

// addWiki gives the wiki a good release, a bad one and a rollback, while no request to the shop may fail.
func (s *shop) addWiki() {
	w := s.newWiki()
	w.write("compose.yaml", strings.Replace(wikiFile, "shop/wiki", "shop", 1))
	w.write(".env.prod", "TITLE=First\n")

	defer s.requireShop()()
	said, err := w.run("deploy", "--app", "wiki")
	s.wantRefusal(said, err, "service web of the stack's owner", "database shop", "shares: [shop]")
	w.write("compose.yaml", wikiFile)
	w.must("deploy")
	w.expect("First")
	w.write(".env.prod", "TITLE=Second\n")
	w.must("deploy")
	w.expect("Second")
	w.write("compose.yaml", wikiFile+"    entrypoint: [/missing]\n")
	said, err = w.run("deploy")
	s.wantRefusal(said, err, "wiki-web failed")
	w.expect("Second")
	w.write("compose.yaml", wikiFile)
	w.must("rollback")
	w.expect("First")
	s.must("up")
	w.expect("First")
}

const wikiVolume = "wiki.data"

const wikiFileWithVolume = wikiFile + `    volumes: ["data:/data"]
volumes: {data: {}}
`

// deployWithVolume starts the wiki with a plain volume on main-1, and one file in it.
func (w *wikiApp) deployWithVolume() {
	w.write("compose.yaml", wikiFileWithVolume)
	w.write(".env.prod", "TITLE=Second\n")
	w.must("deploy", "--app", "wiki")
	w.shop.must("volume", "move", wikiVolume, "main-1")
	w.expect("Second")
	w.write("page.txt", value)
	w.must("cp", filepath.Join(w.dir, "page.txt"), "web:/data/page.txt")
	w.Check(os.Remove(filepath.Join(w.dir, "page.txt"))) // it would change the image
}

// restoreVolume checks that each way leads to the restore, which up has advised too. The shop can deploy before it.
func (w *wikiApp) restoreVolume(warning string) {
	const restore = "backup restore --latest --volume " + wikiVolume
	w.wantAdvice(warning, restore)
	w.shop.must("deploy")
	w.write(".env.prod", "TITLE=Third\n")
	said, err := w.run("deploy")
	w.wantRefusal(said, err, wikiVolume+" of wiki-web is lost", restore)
	w.write(".env.prod", "TITLE=Second\n")

	status, _ := w.shop.run("status") // the wiki is down
	w.mustFollow(status, restore)
	file := filepath.Join(w.T.TempDir(), "page.txt")
	w.must("cp", "web:/data/page.txt", file) // at once, because the restore has waited for the service
	page, err := os.ReadFile(file)
	w.Check(wantText(string(page), err, value))
	w.expect("Second")
}

// removeVolume lets later steps replace main-1.
func (w *wikiApp) removeVolume() {
	w.write("compose.yaml", wikiFile)
	w.must("deploy")
	w.shop.must("volume", "delete", wikiVolume)
}

// requireShop requests the shop until it is stopped. Each failure fails the step.
func (s *shop) requireShop() (stop func()) {
	stopped := make(chan struct{})
	var visiting sync.WaitGroup
	visiting.Go(func() {
		for pace := time.Tick(200 * time.Millisecond); ; {
			select {
			case <-stopped:
				return
			case <-pace:
			}
			if _, err := s.customer.request(s.T.Context(), http.MethodGet, "https://"+s.living()[0]); err != nil {
				s.T.Errorf("a request to the shop has failed: %v", err)
			}
		}
	})
	return func() {
		close(stopped)
		visiting.Wait()
	}
}

// redeployWiki follows the advice of recover, if the stack has had the wiki.
func (s *shop) redeployWiki(advice string) {
	if s.wiki == nil {
		return
	}
	if !strings.Contains(advice, "do not run yet: wiki") {
		s.T.Error("recover does not name the wiki")
	}
	s.Net.Resolve(appHost, s.nodes["main-1"].IPv4)
	s.wiki.grantAccess()
	s.wiki.must("deploy")
	s.wiki.expect("Second")
}
