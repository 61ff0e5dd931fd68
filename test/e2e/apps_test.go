package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// secondApp deploys a wiki whose service is also called web. No request to the owner's web or to the wiki may fail.
func secondApp(t *testing.T, s *stack) {
	wiki := *s
	wiki.dir, wiki.home = t.TempDir(), t.TempDir()
	if err := os.CopyFS(wiki.dir, os.DirFS(filepath.Join(s.dir, "stacks/web"))); err != nil {
		t.Fatal(err)
	}
	release := func(host, variables string) {
		const file = "services: {web: {build: ., expose: [8080], environment: {%s}, x-devctl: {host: %s}}}\n"
		wiki.write(t, "compose.yaml", fmt.Sprintf(file, variables, host))
	}
	client := visitor(s.endpoint(), rootsOf(s.outputs(t).CA), false)
	expect := func(url, want string) {
		t.Helper()
		if got, err := fetch(client, url); !strings.HasSuffix(got, want+"\n") {
			t.Errorf("%s answers %q, want %q: %v", url, got, want, err)
		}
	}
	refused := func(r result, want string) {
		t.Helper()
		if r.code == 0 || !strings.Contains(r.stderr, want) {
			t.Errorf("exit %d without %q:\n%s", r.code, want, r.stderr)
		}
	}
	const wikiURL, ownURL, listed = "https://wiki.example.test", "https://www.example.test", "  devctl:apps: [wiki]\n"

	s.must(t, "access", "grant", "wiki", "--role", "operator", "--file", filepath.Join(wiki.dir, "access.json"))
	release("www.example.test/wiki", "COLOUR: first")
	refused(wiki.run(t, "deploy", "--app", "wiki"), "devctl:apps")
	s.editSpec(t, "config:\n", "config:\n"+listed)
	s.must(t, "up", "--yes")
	stopOwn := sync.OnceFunc(loadWith(t, ownURL, client))
	defer stopOwn()
	refused(wiki.run(t, "deploy", "--app", "wiki"), "of the stack's owner and service wiki-web of app wiki both have the host www.example.test")

	release("wiki.example.test", `COLOUR: "${COLOUR}"`)
	set := wiki.command(t.Context(), "secrets", "set", "COLOUR")
	set.Stdin = strings.NewReader("first")
	if out, err := set.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	wiki.must(t, "deploy")
	expect(wikiURL, "wiki-web-1 first")
	stopWiki := sync.OnceFunc(loadWith(t, wikiURL, client))
	defer stopWiki()
	release("wiki.example.test", "COLOUR: second, BOOT: 3s")
	wiki.must(t, "deploy")

	// The wiki fails while the owner deploys.
	before := s.read(t, "stacks/team.yaml")
	s.write(t, "stacks/team.yaml", strings.Replace(before, "green", "yellow", 1))
	release("wiki.example.test", "COLOUR: none")
	var both sync.WaitGroup
	both.Go(func() { refused(wiki.run(t, "deploy"), "wiki-web failed") })
	s.must(t, "deploy")
	both.Wait()
	expect(ownURL, " yellow")
	expect(wikiURL, " second")

	wiki.must(t, "rollback", "--yes")
	expect(wikiURL, " first")
	s.must(t, "rollback", "--yes")
	expect(ownURL, " green")
	expect(wikiURL, " first")
	if logs := wiki.must(t, "logs", "web").stdout; !strings.Contains(logs, "there is no such colour") {
		t.Errorf("the wiki's logs are:\n%s", logs)
	}
	if got := wiki.must(t, "run", "web", "get", "http://web:8080").stdout; got != "wiki-web-1 first\n" {
		t.Errorf("the wiki's web is %q", got)
	}
	if urls := wiki.must(t, "deploy", "--as", "pr1", "--preview").stdout; !strings.Contains(urls, "wiki-pr1.wiki.example.test") {
		t.Errorf("the environment lacks the app's name:\n%s", urls)
	}

	stopWiki()
	s.write(t, "stacks/team.yaml", before)
	s.editSpec(t, listed, "")
	refused(s.run(t, "deploy"), "runs wiki from another repository")
	if said := s.must(t, "up", "--yes").stderr; !strings.Contains(said, "The app wiki stops, because devctl:apps no longer lists it") {
		t.Errorf("up does not name the wiki:\n%s", said)
	}
}
