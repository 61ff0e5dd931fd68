package e2e

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/browser"
	"devctl/test/poll"
)

// withWiki adds a service with PostgreSQL, a replicated folder and a login to drained.
var withWiki = strings.Replace(drained, "volumes: {data: }", `  wiki:
    build: ./web
    expose: [8080]
    scale: 2
    volumes: ["pages:/data"]
    x-devctl: {host: wiki.test, auth: true, postgres: shop}
volumes: {data: , pages: {x-devctl: {replicated: true}}}`, 1)

// withOwnDatabase adds a service to withWiki that counts as MySQL, because of its volume.
var withOwnDatabase = strings.Replace(withWiki, "volumes: {data: ,", `  db: {build: ./web, expose: [8080], volumes: ["rows:/var/lib/mysql"]}
volumes: {rows: , data: ,`, 1)

// crashOwnDatabase kills a database that has served. 0.9.0 then takes it for half filled, and never starts it again.
// check expects it to run with its file.
func crashOwnDatabase(t *testing.T, old *stack) (check func(upgraded *stack)) {
	t.Helper()
	const table = api.VolumesDir + "/rows/_data/table"
	worker := home(t, old.complete(t), "app-db-1.service")
	docker(t, "exec", worker.ID, "sh", "-ec", "echo rows >"+table+"; podman kill app-db-1")
	old.waitStatus(t, "the release keeps the database down", func(st api.Status) error {
		if len(st.Conditions.With("volume-half-filled")) == 0 {
			return fmt.Errorf("the problems are %q", st.Problems)
		}
		return nil
	})

	return func(s *stack) {
		s.awaitOutput(t, "db-1", "exec", "db", "--", "/app", "get", "http://127.0.0.1:8080/")
		s.awaitOutput(t, "rows", "exec", worker.Name, "--", "cat", table)
	}
}

// wikiUsers use the wiki that a release has started.
type wikiUsers struct {
	tab     *browser.Tab
	commits *committers
}

// useWiki writes a file, signs in, takes a backup, and keeps committing.
func useWiki(t *testing.T, old *stack) *wikiUsers {
	t.Helper()
	var server struct{ URL string }
	shown := old.must(t, "postgres", "show", "shop", "--show-secrets", "-o", "json").stdout
	if err := json.Unmarshal([]byte(shown), &server); err != nil {
		t.Fatal(err)
	}
	u := &wikiUsers{
		commits: startCommitters(t, server.URL, old.address(21), old.address(22)),
		tab:     browser.Start(t, old.endpoint(), browser.AnyCertificate).Open(t, "about:blank", 1000),
	}
	old.must(t, "exec", "wiki-1", "--", "/app", "note", "a shared page")
	old.must(t, "access", "grant", "alice", "--file", "alice.json")
	u.signIn(t, old)
	old.must(t, "backup", "create")
	return u
}

func (u *wikiUsers) signIn(t *testing.T, s *stack) {
	t.Helper()
	u.await(t, strings.TrimSpace(s.must(t, "access", "link", "alice").stdout), "Sign in as alice")
	u.tab.Click("button")
	u.tab.Shows("wiki-")
}

func (u *wikiUsers) await(t *testing.T, url, want string) {
	t.Helper()
	poll.Until(t, "the wiki shows "+want, func() error {
		u.tab.Go(url)
		if got := u.tab.Shows(" "); !strings.Contains(got, want) {
			return fmt.Errorf("it shows %q", got)
		}
		return nil
	})
}

// check checks that the session, the file and all commits are kept, and that the login takes new users.
func (u *wikiUsers) check(t *testing.T, s *stack) {
	t.Helper()
	u.await(t, "https://wiki.test/whoami", `user "alice"`)
	for _, instance := range []string{"wiki-1", "wiki-2"} {
		s.awaitOutput(t, "a shared page", "exec", instance, "--", "/app", "get", "http://127.0.0.1:8080/note")
	}
	u.commits.check(t)
	u.signIn(t, s)
}
