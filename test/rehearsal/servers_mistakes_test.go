package rehearsal

import (
	"path/filepath"
	"slices"
	"strings"

	"devctl/api"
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

	s.set("apps", []string{"tool"}) // a branch that lacks the wiki
	said, err = s.run("deploy")
	s.wantRefusal(said, err, "runs wiki from another repository")
	s.wiki.expect("First")

	s.must("up")
	s.set("apps", []string{"tool", "wiki"})
	s.must("up")
	s.wiki.must("rollback")
	s.wiki.expect("First")

	s.workBesideBadRelease(tool)
	s.set("apps", []string{"wiki"})
	s.must("up")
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
