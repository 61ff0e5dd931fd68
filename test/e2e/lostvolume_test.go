package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/test/program"
)

const wikiWithData = `services:
  web:
    image: %s
    entrypoint: [sleep, infinity]
    user: root
    stop_signal: SIGKILL
    healthcheck: {test: [CMD, 'true'], interval: 1h}
    environment: {RELEASE: '%d'}
    volumes: ['data:/data']
    x-devctl: {postgres: shop/wiki}
volumes: {data: {}}
`

// wikiRepository is the folder of an app's developer, who only has an operator's access file.
type wikiRepository struct{ *stack }

// addWiki gives a stack with the PostgreSQL server shop an app with a database and a volume.
func addWiki(t *testing.T, s *stack) wikiRepository {
	wiki := wikiRepository{new(*s)}
	wiki.dir = t.TempDir()
	wiki.home = t.TempDir()
	s.editSpec(t, "config:\n", "config:\n  devctl:apps: [wiki]\n")
	s.must(t, "up", "--yes")
	s.must(t, "access", "grant", "wiki", "--role", "operator", "--file", filepath.Join(wiki.dir, "access.json"))
	wiki.release(t, 1)
	wiki.refusesWith(t, "add --app NAME", "deploy")
	wiki.must(t, "config", "check", "--app", "wiki")
	wiki.must(t, "deploy", "--app", "wiki")
	return wiki
}

func (w wikiRepository) release(t *testing.T, number int) {
	w.write(t, "compose.yaml", fmt.Sprintf(wikiWithData, program.Shell(t), number))
}

// useDatabase connects, exports and imports, and gets no more than the rights of the database's owner.
func (w wikiRepository) useDatabase(t *testing.T, owner *stack) {
	psql := func(command string) []string { return []string{"postgres", "connect", "shop/wiki", "-Atqc", command} }
	w.must(t, psql("CREATE EXTENSION vector; CREATE TABLE pages AS SELECT 'first page'")...)
	for _, file := range []string{"wiki.sql", "wiki.dump"} {
		w.must(t, "postgres", "export", "shop/wiki", file)
		w.must(t, psql("DELETE FROM pages")...)
		w.must(t, "postgres", "import", "shop/wiki", file, "--yes")
		w.prints(t, "first page", psql("TABLE pages")...)
	}
	owner.must(t, "postgres", "import", "shop/wiki", filepath.Join(w.dir, "wiki.dump"), "--yes")

	w.must(t, "redis", "create", "drafts")
	w.prints(t, "PONG", "redis", "connect", "drafts", "PING")
	w.must(t, "redis", "delete", "drafts", "--yes", "--no-backup")
	w.refusesWith(t, "has data of", "postgres", "update", "shop", "--replicas", "0")

	w.refusesWith(t, "needs the role admin", "postgres", "connect", "--superuser", "shop/wiki")
	w.refusesWith(t, "authentication failed", "postgres", "connect", "shop/wiki", "-U", "postgres", "-c", "SELECT 1")
	w.refusesWith(t, "permission denied", psql("COPY pages TO PROGRAM 'true'")...)
	const look = `\! id -un; ls -A /data /tmp; ls /sys/class/net; test -e ` + api.ServicesDir + ` || echo no files`
	if got := w.must(t, psql(look)...).stdout; got != "postgres\n/data:\n\n/tmp:\neth0\nlo\nno files\n" {
		t.Errorf("the shell of psql sees:\n%s", got)
	}
	const leftovers = "podman ps --all --format '{{.Names}}' | grep _once-; ls " + api.VolumesDir + "/shop_postgres*/_data | grep _import"
	if got := owner.run(t, "exec", "node/worker-1", "--", "sh", "-c", leftovers).stdout; got != "" {
		t.Errorf("the node still has %s", got)
	}
}

// loseWikiDisk leaves its volume as a replaced server does. Local disks have no IDs, so it changes the record in etcd.
func (s *stack) loseWikiDisk(t *testing.T) {
	const volume = "wiki.data"
	controller := s.etcd(t, s.pair(t, "main-1", "controller"))
	if _, err := controller.Put(t.Context(), discovery.VolumeKey(volume), api.Location("worker-1", "old")); err != nil {
		t.Fatal(err)
	}
	s.waitStatus(t, "the wiki has ended", func(st api.Status) error {
		ofWiki := func(u api.UnitStatus) bool { return strings.HasPrefix(u.Name, api.InstancePrefix+"wiki-") }
		if st.Verdict != api.VerdictDown || slices.ContainsFunc(node(t, st, "worker-1").Units, ofWiki) {
			return fmt.Errorf("the stack is %s: %q", st.Verdict, st.Problems)
		}
		return nil
	})
	s.must(t, "exec", "node/worker-1", "--", "podman", "volume", "rm", volume)
}

// loseVolume follows the advice of status, with a backup and without.
func (w wikiRepository) loseVolume(t *testing.T, owner *stack) {
	const restore = "backup restore --latest --volume wiki.data"
	w.must(t, "exec", "web", "--", "sh", "-c", "echo first file >/data/page")
	owner.must(t, "backup", "create")
	owner.loseWikiDisk(t)
	owner.prints(t, restore, "status")
	owner.prints(t, "lost with the old disk", "volume", "list")
	owner.refusesWith(t, "lacks the volume wiki.data", "backup", "create")
	w.release(t, 2)
	w.refusesWith(t, restore, "deploy")
	owner.write(t, "stacks/team.yaml", strings.Replace(owner.read(t, "stacks/team.yaml"), "interval: 1h", "interval: 2h", 1))
	if said := owner.must(t, "up", "--yes").stderr; !strings.Contains(said, restore) {
		t.Errorf("up does not warn:\n%s", said)
	}

	if said := owner.must(t, strings.Fields(restore+" --yes")...).stderr; strings.Contains(said, ".replaced-") {
		t.Errorf("the restore keeps an empty volume:\n%s", said)
	}
	w.prints(t, "first file", "exec", "web", "--", "cat", "/data/page")
	w.must(t, "deploy")

	owner.loseWikiDisk(t)
	owner.must(t, "volume", "delete", "wiki.data", "--yes")
	w.awaitOutput(t, "empty", "exec", "web", "--", "sh", "-c", "test -e /data/page || echo empty")
}

// remove takes the app and its volume off the stack.
func (w wikiRepository) remove(t *testing.T, owner *stack) {
	owner.editSpec(t, "  devctl:apps: [wiki]\n", "")
	owner.must(t, "up", "--yes")
	owner.must(t, "volume", "delete", "wiki.data", "--yes")
}
