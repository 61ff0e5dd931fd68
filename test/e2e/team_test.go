package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/clouds/localcloud"
	"devctl/test/browser"
	"devctl/test/poll"
	"devctl/test/program"
)

// teamNodes is the number of nodes in examples/team.
const teamNodes = 6

// teamStack is examples/team on a stack, with what its user has put there.
type teamStack struct {
	*stack
	outside *outside
	picture []byte // in the wiki, and on the SFTP server
}

// TestTeam follows docs/guides/team.md. What a user has saved must survive the loss of a zone, and that of the stack.
func TestTeam(t *testing.T) {
	t.Parallel()
	e := newTeam(t)
	s := e.stack
	s.step(t, "one command starts it", func(t *testing.T, s *stack) {
		if r := s.must(t, "up", "--yes"); !strings.Contains(r.stdout, wikiURL) {
			t.Errorf("up does not print %s:\n%s", wikiURL, r.stdout)
		}
		s.healthy(t, teamNodes)
	})
	e.outside.serve(t)
	s.step(t, "a user works with it", e.work)
	s.step(t, "the zone of the primary is removed", e.loseZone)
	s.step(t, "the stack is destroyed and recovered", e.loseStack)
}

func (e *teamStack) work(t *testing.T, s *stack) {
	s.must(t, "access", "grant", "alice")
	tab := e.signIn(t)
	editWiki(t, tab, "Plans", "Written before the fault.")
	uploadToWiki(t, tab, filepath.Join(s.dir, "Plan.png"))
	e.outside.build(t, tab, 1)
	e.outside.askThroughProxy(t, tab)
	poll.Until(t, "SFTP takes a file", func() error { return e.sftp("put Plan.png") })
	e.finds(t, tab)
}

func (e *teamStack) loseZone(t *testing.T, s *stack) {
	tab := e.signIn(t)
	supervisor := "devctl-" + s.name + "-supervisor"
	docker(t, "stop", supervisor) // the zone stays away
	e.removeZone(t)
	removed := time.Now()
	editWiki(t, tab, "Outage", "Written without a zone.")
	note(t, "the wiki took an edit %v after the zone was removed", time.Since(removed).Round(time.Second))
	e.finds(t, tab)
	s.must(t, "service", "restart", "api")
	docker(t, "start", supervisor)
	s.healthy(t, teamNodes, time.Now())
}

func (e *teamStack) loseStack(t *testing.T, s *stack) {
	s.must(t, "backup", "create")
	s.must(t, "destroy", "--yes")
	s.must(t, "recover", "--yes")
	s.healthy(t, teamNodes)
	s.must(t, "access", "grant", "alice", "--file", "alice-2.json")
	tab := e.signIn(t)
	e.finds(t, tab)
	visit(t, tab, wikiURL+"/index.php/Outage", "Written without a zone.")
	e.outside.build(t, tab, 2)
}

// newTeam copies the example into a project. Only the stack's name and network differ, and what the guide lets users set.
func newTeam(t *testing.T) *teamStack {
	t.Helper()
	s := newStack(t, "e2ewiki", "198.18.201.0/24")
	if err := os.Remove(filepath.Join(s.dir, "Pulumi.yaml")); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(s.dir, os.DirFS("../../examples/team")); err != nil {
		t.Fatal(err)
	}
	s.write(t, s.specFile(), s.read(t, "stacks/Pulumi.team.yaml"))
	s.editSpec(t, "198.18.42.0/24", s.cidr)
	e := &teamStack{stack: s, outside: &outside{address: s.address(1) + ":18042"}, picture: noise(t)}
	s.write(t, "Plan.png", string(e.picture))
	s.write(t, ".env", fmt.Sprintf("DEBIAN_IMAGE=%s\nAPI_URL=http://%s/v1\nAPI_KEY=%s\n", debian13(t), e.outside.address, apiKey))
	if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", filepath.Join(s.dir, "id")).CombinedOutput(); err != nil {
		t.Fatalf("ssh-keygen: %v\n%s", err, out)
	}
	s.write(t, "authorized_keys", s.read(t, "id.pub"))
	return e
}

// debian13 returns devctl's own base with Debian 13, because tests may reach no registry.
func debian13(t *testing.T) string {
	t.Helper()
	set, err := images.Load(os.DirFS(filepath.Dir(program.Built(t, "devctld"))), nil)
	if err != nil {
		t.Fatal(err)
	}
	cloud, err := localcloud.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer cloud.Close()
	base := set.Base
	if err := cloud.BuildImages(t.Context(), base, nil, func(line string) { note(t, "%s", line) }); err != nil {
		t.Fatal(err)
	}
	return base.Ref
}

// signIn returns a new browser in which alice has opened her link.
func (e *teamStack) signIn(t *testing.T) *browser.Tab {
	t.Helper()
	link := strings.TrimSpace(e.must(t, "access", "link", "alice").stdout)
	tab := browser.Start(t, e.endpoint(), browser.AnyCertificate).Open(t, "about:blank", 1280)
	visit(t, tab, link, "alice")
	tab.Click("button[type=submit]")
	tab.Shows("Team wiki", "Alice")
	return tab
}

// finds checks that the user's page, upload, build and file exist.
func (e *teamStack) finds(t *testing.T, tab *browser.Tab) {
	t.Helper()
	findInWiki(t, tab, e.picture)
	poll.Until(t, "SFTP has the file, and its first host key", func() error {
		if err := e.sftp("get Plan.png fetched.png"); err != nil {
			return err
		}
		if e.read(t, "fetched.png") != string(e.picture) {
			t.Fatal("SFTP returns another file")
		}
		return nil
	})
	visit(t, tab, ciURL, "#1", "build successful")
}

// sftp runs a command of OpenSSH's client, which refuses another host key than the first.
func (e *teamStack) sftp(command string) error {
	cmd := exec.Command("sftp", "-b", "-", "-F", "none", "-P", "1022", "-i", "id", "-o", "IdentitiesOnly=yes", "-o", "ConnectTimeout=10",
		"-o", "UserKnownHostsFile=known_hosts", "-o", "StrictHostKeyChecking=accept-new", "team@"+e.endpoint())
	cmd.Dir, cmd.Stdin = e.dir, strings.NewReader(command)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// removeZone removes all machines in the zone of PostgreSQL's primary, with their disks.
func (e *teamStack) removeZone(t *testing.T) {
	t.Helper()
	e.healthy(t, teamNodes, time.Now())
	st := e.waitStatus(t, "no file is only on one disk", func(st api.Status) error {
		for _, folder := range st.Folders {
			if folder.Files == 0 || slices.ContainsFunc(folder.Copies, func(c api.CopyStatus) bool { return c.Needed }) {
				return fmt.Errorf("%+v", folder)
			}
		}
		return nil
	})
	primary, found := st.Postgres[0].Primary()
	if !found {
		t.Fatalf("no primary in %+v", st.Postgres)
	}
	var ids []string
	for _, n := range st.Nodes {
		if n.Zone == primary.Zone {
			ids = append(ids, n.ID)
		}
	}
	remove(t, ids...)
	docker(t, "volume", "rm", api.ResourceName(e.name, "volumes", primary.Node))
}
