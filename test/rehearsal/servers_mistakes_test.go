package rehearsal

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/child"
)

// makeMistakes is what a team does wrong with several apps. No request to the shop may fail, and the wiki keeps its
// pages and its releases.
func (s *shop) makeMistakes() {
	defer s.requireShop()()
	tool := &wikiApp{shop: s, dir: s.Whole.TempDir()}
	copyShop(s.Lab, tool.dir)
	tool.write("compose.yaml", "services: {tick: {build: ., expose: [8080], x-devctl: {postgres: shop/tool}}}\n")
	s.must("access", "grant", "tool", "--role", "operator", "--file", filepath.Join(tool.dir, "access.json"))
	said, err := tool.run("deploy", "--app", "wiki")
	s.wantRefusal(said, err, "app wiki already runs", "--take-over")

	s.useOthersData()
	s.useOlderCommit()

	s.set("apps", []string{"tool"})
	s.commit("Remove the wiki")
	s.must("up")
	s.set("apps", []string{"tool", "wiki"})
	s.must("up")
	s.wiki.must("rollback")
	s.wiki.expect("First")

	s.workBesideBadRelease(tool)
	s.updateBesideCrashes()
	s.set("apps", []string{"wiki"})
	s.must("up") // an edit of the deployed commit
	s.Check(os.RemoveAll(filepath.Join(s.Dir, ".git")))
}

// useOthersData names the shop's database in the wiki's folder.
func (s *shop) useOthersData() {
	dump := filepath.Join(s.T.TempDir(), "wiki.sql")
	if said := s.wiki.must("postgres", "export", "shop/wiki", dump); strings.Contains(said, "has data of") {
		s.T.Errorf("the wiki is warned of its own database:\n%s", said)
	}

	firstUser := "web"
	if s.hasPool() {
		firstUser = "pool"
	}
	for _, args := range [][]string{{"postgres", "import", "shop", dump}, {"postgres", "rotate", "shop"}} {
		said, err := s.wiki.run(args...)
		s.wantRefusal(said, err, "has data of the stack's owner (service "+firstUser+")", "own database is shop/wiki")
	}

	if said := s.wiki.must("postgres", "export", "shop", dump); !strings.Contains(said, "has data of the stack's owner") {
		s.T.Errorf("the export has no warning:\n%s", said)
	}
	s.checkOrders(s.living()...)
}

// useOlderCommit deploys a commit from before the wiki, as an old run of CI does. It leaves the project in a repository.
func (s *shop) useOlderCommit() {
	s.git("init")
	s.set("apps", nil)
	s.commit("Run the shop")
	s.set("apps", []string{"wiki"})
	s.commit("Add the wiki")
	s.must("deploy")

	s.git("checkout", "HEAD^")
	for _, command := range []string{"deploy", "up"} {
		said, err := s.run(command)
		s.wantRefusal(said, err, "runs wiki from another repository")
	}
	said, err := s.run("up", "--remove-app", "wiki")
	s.wantRefusal(said, err, "runs the newer commit", "--allow-older")
	s.git("checkout", "-")
	s.wiki.expect("First")
}

func (s *shop) git(args ...string) {
	identity := []string{"-C", s.Dir, "-c", "user.name=test", "-c", "user.email=test@shop.test"}
	_, err := child.Output(s.T.Context(), "git", append(identity, args...)...)
	s.Check(err)
}

func (s *shop) commit(message string) {
	s.git("add", shopSpec)
	s.git("commit", "-m", message)
}

// workBesideBadRelease starts and stops the tool while a release of the wiki does not get ready.
func (s *shop) workBesideBadRelease(tool *wikiApp) {
	w := s.wiki
	neverReady := strings.Replace(wikiFile, "[8080]", "[8081]", 1) + "    deploy: {update_config: {monitor: 1h}}\n"
	w.write("compose.yaml", neverReady)
	said, err := w.run("deploy", "--timeout", "10s")
	s.wantRefusal(said, err, "not ready after")

	tool.must("deploy", "--app", "tool")
	tool.must("service", "stop", "tick")
	for _, preview := range []string{tool.must("deploy", "--preview"), s.must("deploy", "--preview")} {
		if strings.Contains(preview, "wiki-web") || strings.Contains(preview, "replicas") {
			s.T.Errorf("a preview has changes that are not its own:\n%s", preview)
		}
	}
	st := s.waitFor("the status", func(api.Status) bool { return true })
	onTrial := func(one api.ServiceStatus) bool { return one.Name == "wiki-web" && one.Pending != nil }
	if !slices.ContainsFunc(st.Services, onTrial) {
		s.T.Errorf("the wiki's release has ended before the tool's stop: %+v", st.Services)
	}
	w.write("compose.yaml", wikiFile)
	w.must("rollback")
	w.expect("First")
}

// updateBesideCrashes lets the wiki crash through a window. The spec allows no downtime, so the servers do not reboot.
func (s *shop) updateBesideCrashes() {
	const setting = "default_transaction_read_only"
	s.publish(1, 2)
	s.wiki.must("postgres", "connect", "shop/wiki", "-c", "ALTER DATABASE wiki SET "+setting+" = on") // its start fails
	for _, server := range s.nodes {
		s.Sh(server, "podman ps --quiet --filter name=app-wiki-web | xargs -r podman kill")
	}
	s.waitFor("the wiki's outage", func(st api.Status) bool { return st.Verdict == api.VerdictDown })

	s.set("updates", map[string]any{"days": strings.Fields("mon tue wed thu fri sat sun"), "hours": "00:00-24:00", "downtime": false})
	s.must("deploy")
	m := s.awaitMaintenance("the end of the window's turns", api.Maintenance{}, func(m api.Maintenance) bool {
		return m.Scheduled && hasEnded(m)
	})
	if m.Problem != "" || !slices.Contains(m.Broken, "wiki-web") {
		s.T.Errorf("the maintenance ends as %+v", m)
	}
	for name, server := range s.nodes {
		s.Check(wantText(s.patched(name), nil, "2"))
		s.Sh(server, removePatch+"; rm -f /run/reboot-required*")
	}

	s.closeWindow()
	s.wiki.must("postgres", "connect", "shop/wiki", "-c", "SET "+setting+" = off", "-c", "ALTER DATABASE wiki RESET "+setting)
	s.wiki.expect("First")
}
