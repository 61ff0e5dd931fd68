package rehearsal

import (
	"errors"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/servers/install"
	"devctl/test/rehearsal/machine"
)

// The steps in this file follow docs/guides/lost.md. They only run commands that devctl has printed before.

// The servers that take the place of lost ones.
var (
	successors = []machine.ServerConfig{
		{Number: 7, System: machine.Debian12, User: "root", Port: 22},
		{Number: 8, System: machine.Debian13, User: "root", Port: 22},
	}
	lastServer = machine.ServerConfig{Number: 9, System: machine.Debian13, User: "root", Port: 22}
)

// wantAdvice checks that devctl has printed a command, without further flags.
func (s *shop) wantAdvice(said, command string) {
	s.T.Helper()
	printed := regexp.MustCompile(`(?m)devctl (-s prod )?` + regexp.QuoteMeta(command) + "($|[`.,;]| [^-])")
	if !printed.MatchString(said) {
		s.T.Fatalf("devctl has not advised %q", command)
	}
}

// follow runs a command that devctl has printed.
func (s *shop) follow(said, command string) (string, error) {
	s.T.Helper()
	s.wantAdvice(said, command)
	return s.run(strings.Fields(command)...)
}

func (s *shop) mustFollow(said, command string) string {
	s.T.Helper()
	said, err := s.follow(said, command)
	s.Check(err)
	return said
}

// refused returns what a command says that must fail.
func (s *shop) refused(args ...string) string {
	s.T.Helper()
	said, err := s.run(args...)
	s.wantRefusal(said, err)
	return said
}

// loseTwo loses main-1 and another server of a stack without a bucket. They take PostgreSQL's primary and both copies
// of the shop's Redis server with them, and the wiki's plain volume.
func (s *shop) loseTwo() {
	s.newWiki().deployWithVolume()
	s.keepDataOnServers()
	lost := s.chooseLostServers()
	s.checkOrders(s.living()...)
	var old []*machine.Server
	for _, name := range lost {
		old = append(old, s.nodes[name])
		s.Check(s.nodes[name].Kill())
	}

	said := s.restoreEtcd(lost)
	s.promote(said)
	said, err := s.follow(said, "up")
	s.wantRefusal(said, err)
	s.mustFollow(said, "redis delete cache --no-backup")
	warning := s.must("up")
	s.mustFollow(said, "backup restore --latest --redis cache")
	s.checkOrders(s.living()...)
	s.wiki.restoreVolume(warning)
	s.waitHealthy()
	s.checkData()
	s.checkCopies()

	s.bringBack(old)
	s.moveToBucket()
	s.checkData()
}

const uploadsVolume = `    volumes: ["uploads:/uploads"]
volumes:
  uploads: {x-devctl: {replicated: true}}
`

// keepDataOnServers takes the bucket away, and gives each server a copy of a folder and of another Redis server.
func (s *shop) keepDataOnServers() {
	s.Write("compose.yaml", s.composeFile()+uploadsVolume)
	s.set("backups", nil)
	s.must("up")
	s.must("redis", "create", "queue", "--replicas", "2")
	s.Devctl("-s", "prod", "redis", "send", "--to", "queue", "SET", "key", value)
	photo := filepath.Join(s.T.TempDir(), "photo.txt")
	s.Check(os.WriteFile(photo, []byte(value), 0o644))
	s.must("cp", photo, "web:/uploads/photo.txt")
	s.checkCopies()
	s.must("backup", "create")
	s.awaitOnEachServer("a backup", "ls "+api.NodeBackupsDir("prod")+"/*/shard-1.rdb")
	s.awaitOnEachServer("the wiki's backup", "grep -rqF --include=*.json "+wikiVolume+" "+api.NodeBackupsDir("prod"))
	s.awaitOnEachServer("a snapshot with the folder", "grep -q uploads "+api.SnapshotsDir+"/*.db")
}

// tidyUp removes what loseTwo has added, which only the steps after it need.
func (s *shop) tidyUp() {
	s.wiki.removeVolume()
	s.Write("compose.yaml", strings.TrimSuffix(s.composeFile(), uploadsVolume))
	s.must("deploy")
	for _, server := range s.nodes {
		s.deleteBackups(server)
	}
	s.must("redis", "delete", "queue", "--no-backup")
	s.Until("the end of the folder", func() error {
		_, err := s.Try("-s", "prod", "volume", "delete", "uploads", "--no-backup")
		return err
	})
}

// deleteBackups fails if a server has none. They outlive a move to a bucket, and an uninstall.
func (s *shop) deleteBackups(server *machine.Server) {
	s.Sh(server, "rm -r "+path.Dir(api.NodeBackupsDir("prod")))
}

func (s *shop) awaitOnEachServer(what, script string) {
	for name, server := range s.nodes {
		s.Until(what+" on "+name, func() error {
			_, err := server.Sh(script)
			return err
		})
	}
}

// checkCopies waits for the data of keepDataOnServers.
func (s *shop) checkCopies() {
	s.awaitOnEachServer("the photo", "find "+api.VolumesDir+" -name photo.txt | grep -q .")
	s.Until("the key in the queue", func() error {
		got, err := s.Try("-s", "prod", "redis", "send", "--to", "queue", "GET", "key")
		return wantText(strings.Trim(got, "\"\n"), err, value)
	})
}

// chooseLostServers returns the two with the shop's Redis server, and moves PostgreSQL's primary to one of them.
func (s *shop) chooseLostServers() []string {
	type redisServer struct {
		Name, Node string
		Replicas   []string
	}
	st := s.waitHealthy()
	all, err := ask[[]redisServer](s.Lab, "redis", "list", "-s", "prod")
	s.Check(err)
	cache, _ := lists.Find(all, func(r redisServer) bool { return r.Name == "cache" })
	lost := append(cache.Replicas, cache.Node)
	if len(lost) != 2 || !slices.Contains(lost, "main-1") {
		s.T.Fatalf("the copies of the cache are on %v", lost)
	}
	if primary, _ := st.Postgres[0].Primary(); !slices.Contains(lost, primary.Node) {
		s.must("postgres", "switchover", "shop", "--to", "main-1")
	}
	return lost
}

// restoreEtcd puts new servers in the place of the lost ones, and returns what the restore says.
func (s *shop) restoreEtcd(lost []string) string {
	const restore = "etcd snapshot restore --latest"
	var said string
	s.Until("a status without a quorum", func() (err error) {
		if said, _ = s.run("status"); !strings.Contains(said, "no quorum") {
			err = errors.New("it says something else")
		}
		return err
	})
	s.wantAdvice(s.refused("up"), restore)
	refusal, err := s.follow(said, restore)
	s.wantRefusal(refusal, err, "devctl:servers")
	for i, name := range lost {
		s.nodes[name] = s.rent(successors[i])
	}
	s.listServers()
	return s.mustFollow(refusal, restore)
}

// promote checks that each way leads to the promotion, which the restore has advised too.
func (s *shop) promote(said string) {
	const promote = "postgres promote shop"
	status, _ := s.run("status") // its exit code is not the subject
	s.wantAdvice(status, promote)
	for _, command := range []string{"switchover shop", "update shop --replicas 0", "export shop"} {
		s.wantAdvice(s.refused(strings.Fields("postgres "+command)...), promote)
	}
	if said = s.mustFollow(said, promote); !strings.Contains(said, "may lack confirmed commits") {
		s.T.Error("promote does not warn")
	}
	said, err := s.run(strings.Fields(promote)...)
	s.wantRefusal(said, err, "has a primary")
}

// bringBack starts the lost servers together. They have a quorum of the old etcd, the old primary and its replica.
func (s *shop) bringBack(old []*machine.Server) {
	stop := s.customer.keepOrdering(s.T.Context(), lists.Map(old, func(m *machine.Server) string { return m.IPv4 }))
	defer stop() // the stack would lack an order that they confirm
	for _, server := range old {
		s.Check(server.PowerOn())
	}
	const isIdle = `grep -q MACHINE=replaced ` + install.OwnerFile + `
systemctl is-system-running | grep -Eq 'running|degraded'; test -z "$(podman ps --quiet)"`
	for _, server := range old {
		s.Until(server.Name+" has stopped its node", func() error {
			_, err := server.Sh(isIdle)
			return err
		})
		s.Sh(server, "ls "+api.VolumesDir+"/shop_postgres-*/_data/*/data/PG_VERSION")
		if _, err := s.customer.order(s.T.Context(), server.IPv4); err == nil {
			s.T.Errorf("%s has confirmed an order", server.Name)
		}
	}
	s.Sh(old[0], api.Daemon+" uninstall --yes")
	s.deleteBackups(old[0])
	s.checkReturned(old[0])
	for _, server := range old {
		s.Check(server.Kill())
	}
}

// loseAll loses all servers, and this machine's copy of the backups' key.
func (s *shop) loseAll() {
	s.must("backup", "create")
	for _, server := range s.nodes {
		s.Check(server.Kill())
	}
	said := s.refused("up")
	server := s.rent(lastServer)
	clear(s.nodes)
	s.nodes["main-1"], s.managesDNS = server, false
	s.listServers()
	s.set("dns", nil)
	s.Net.Resolve(shopHost, server.IPv4)
	s.issuer.Resolve(s.T, server.IPv4)
	s.mustFollow(said, "destroy --no-backup")
	s.Check(os.RemoveAll(filepath.Join(s.Home, "devctl", "backup-keys"))) // the passphrase opens the copy in the backup

	refusal, err := s.run("up")
	s.wantRefusal(refusal, err, "of an earlier stack")
	if said := s.mustFollow(said, "recover"); !strings.Contains(said, "Image") {
		s.T.Error("recover does not say which image the shop gets")
	}
	s.waitHealthy()
	s.checkData()
}

// restoreWhileRunning restores etcd under a primary that still runs. No member needs a promotion.
func (s *shop) restoreWhileRunning() {
	said := s.must("etcd", "snapshot", "restore", "--latest", "--force", "prod")
	if strings.Contains(said, "promote") {
		s.T.Error("the restore advises a promotion")
	}
	s.mustFollow(said, "up")
}
