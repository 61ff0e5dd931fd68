package rehearsal

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"devctl/api"
	"devctl/images"
	"devctl/internal/network/hostnet"
	"devctl/test/program"
	"devctl/units"
)

// describeServer leaves out the folders in which a login leaves traces.
const describeServer = `find /etc /usr /opt /root /home /tmp /var/tmp /var/lib ! -type d \
	! -path '/var/lib/systemd/*' -printf '%p %s %T@\n'
find /etc /var /run -name '*devctl*'
ip -brief link`

func (s *shop) initOne() { s.initStack(firstServer, "redis: cache") }

func (s *shop) previewChangesNothing() {
	server := s.nodes["main-1"]
	before := s.Sh(server, describeServer)
	if plan := s.must("preview"); !strings.Contains(plan, "main-1") {
		s.T.Error("the preview does not name the server")
	}
	if changed := changedLines(before, s.Sh(server, describeServer)); len(changed) > 0 {
		s.T.Errorf("the preview has changed %q", changed)
	}
}

func (s *shop) refuseTakenPort() {
	server := s.nodes["main-1"]
	s.Sh(server, fmt.Sprintf(listenScript, api.HTTPSPort))
	defer s.Sh(server, "systemctl disable --now own-443.socket")
	said, err := s.run("preview")
	s.wantRefusal(said, err, "main-1", "443")
}

func (s *shop) refuseOtherStack() {
	s.stackInit("other")
	defer s.removeSpec("other")
	said, err := s.Follow("preview", "-s", "other")
	s.wantRefusal(said, err, "main-1", "prod")
}

// cutSessions ends the sessions of the server's sshd while dpkg is at work.
const cutSessions = `until [ -e /usr/bin/crun ]; do sleep 0.05; done
kill $(pgrep --parent "$(systemctl show --property=MainPID --value ssh)") && touch /run/cut`

// loseConnection leaves half an installation, unless up continues by itself.
func (s *shop) loseConnection() {
	server := s.nodes["main-1"]
	s.Sh(server, "("+cutSessions+") >/dev/null 2>&1 &")
	said, err := s.run("up")
	if _, missing := server.Sh("rm /run/cut"); missing != nil {
		s.T.Fatalf("up has ended before its connection was cut: %v", err)
	}
	if err != nil {
		s.wantRefusal(said, err, "main-1")
	}
}

func (s *shop) install() {
	if said := s.must("up"); !strings.Contains(said, "https://"+shopHost) {
		s.T.Error("up does not print the shop's URL")
	}
	s.waitHealthy()
	s.checkOrders(s.living()...)
	s.must("preview", "--detailed-exitcode")
	s.Sh(s.nodes["main-1"], "findmnt "+api.EtcdDataDir+" | grep /dev/loop")
}

func (s *shop) writeKey() {
	s.Devctl("-s", "prod", "redis", "send", "--to", "cache", "SET", "key", value)
	s.checkData()
}

// deployDevelopmentFile checks that nothing for the laptop reaches the server: a published port, a fallback, or the .env.
func (s *shop) deployDevelopmentFile() {
	before := s.composeFile()
	development := strings.NewReplacer(
		"GREETING: Welcome!", "GREETING: ${GREETING:-Hello}\n      SECRET_KEY: ${SECRET_KEY:-dev}",
		"expose: [8080]", "ports: [\"8080:8080\"]",
	)
	s.Write("compose.yaml", development.Replace(before))
	s.Write(".env", "GREETING=From the laptop\n")
	said, err := s.run("up")
	s.wantRefusal(said, err, "GREETING", ".env.prod", "SECRET_KEY", "secrets set")

	s.releaseNumber++
	s.Write(".env.prod", "GREETING="+s.greeting()+"\n")
	s.setSecret("SECRET_KEY", "only-for-the-server")
	if said := s.must("up"); !strings.Contains(said, "portCidrs") {
		s.T.Error("up does not say how to open the port")
	}
	s.awaitRelease()
	s.scan("main-1")
	if said := s.must("status"); !strings.Contains(said, ":8080 (closed)") {
		s.T.Errorf("status does not mark the closed port:\n%s", said)
	}
	s.openOnlyOwnPort()

	s.Write("compose.yaml", before)
	s.Check(os.Remove(filepath.Join(s.Dir, ".env")))
	s.must("up")
}

// openOnlyOwnPort opens port 8080, which the proxy already has, but not one that another program has.
func (s *shop) openOnlyOwnPort() {
	const own, taken = 8080, 8098
	server, before := s.nodes["main-1"], s.composeFile()
	open := func(port int) {
		s.set("endpoint", map[string]any{"portCidrs": map[int][]string{port: {hostnet.Anywhere}}})
	}
	defer s.set("endpoint", nil)

	s.Sh(server, fmt.Sprintf(listenScript, taken))
	defer s.Sh(server, fmt.Sprintf("systemctl disable --now own-%d.socket", taken))
	s.Write("compose.yaml", strings.Replace(before, `"8080:8080"`, fmt.Sprintf(`"%d:8080"`, taken), 1))
	open(taken)
	said, err := s.run("up")
	s.wantRefusal(said, err, "main-1", fmt.Sprintf("listens on port %d/tcp", taken))
	s.scan("main-1")

	s.Write("compose.yaml", before)
	open(own)
	s.must("up")
	s.checkOpen(server.IPv4, own)
}

func (s *shop) backUp() {
	s.uploads.Store(0)
	s.must("backup", "create")
	if s.uploads.Load() == 0 {
		s.T.Error("the bucket has received nothing")
	}
}

// deploy releases a new image with another greeting.
func (s *shop) deploy() {
	s.releaseNumber++
	s.Write("compose.yaml", regexp.MustCompile("GREETING: .*").ReplaceAllString(s.composeFile(), "GREETING: "+s.greeting()))
	s.Write("Dockerfile", "FROM scratch\nCOPY app /\nCOPY compose.yaml /\nENTRYPOINT [\"/app\"]\n")
	s.must("deploy")
	s.awaitRelease()
}

func (s *shop) greeting() string { return fmt.Sprintf("Release %d.", s.releaseNumber) }

// awaitRelease waits until each living server shows the last release.
func (s *shop) awaitRelease() {
	for _, address := range s.living() {
		s.Until("the release at "+address, func() error {
			page, err := s.customer.request(s.T.Context(), http.MethodGet, "https://"+address)
			got, _, _ := strings.Cut(page, " Orders:")
			return wantText(got, err, s.greeting())
		})
	}
}

// lockOut allows SSH only from a range that is not the user's.
func (s *shop) lockOut() {
	s.set("adminCidrs", []string{"198.51.100.0/24"})
	said, err := s.run("up")
	s.set("adminCidrs", nil)
	s.wantRefusal(said, err, "firewall", "adminCidrs")
	s.Until("the old firewall", func() error {
		_, err := s.SSH(s.nodes["main-1"], "true")
		return err
	})
	s.must("up")
}

// writeOtherBuild gives the user the programs of bin, but a devctld with another checksum, which it returns.
func (s *shop) writeOtherBuild() (checksum string) {
	const script = `rm -rf "$1"; mkdir "$1"; ln -s "$0"/* "$1"; cd "$1"
cp --remove-destination "$0/$2" .; echo other >>"$2"; sha256sum <"$2"`
	dir := filepath.Join(s.Home, "other")
	if !s.upgraded {
		s.Env, s.upgraded = append(s.Env, "DEVCTL_BIN_DIR="+dir), true
	}
	return program.Must(s.T, "sh", "-ec", script, program.Built(s.T, "."), dir, images.DaemonBinary)
}

func (s *shop) installOtherBuild() {
	checksum := s.writeOtherBuild()
	s.must("up", "--new-build")
	s.checkDaemons(checksum)
}

// cutOffDuringUpdate closes the links of main-3 while up restarts main-1. SSH still reaches all three, and main-2 must stay.
func (s *shop) cutOffDuringUpdate() {
	const installed = "sha256sum <" + api.Daemon
	const state = installed + "; systemctl show --property=InvocationID " + units.EtcdName + " " + units.ControllerName
	before := s.Sh(s.nodes["main-2"], state)
	checksum := s.writeOtherBuild()

	var said string
	ended := make(chan error, 1)
	go func() {
		var err error
		said, err = s.run("up", "--new-build")
		ended <- err
	}()
	s.Until("the turn of main-1", func() error { return wantText(s.Sh(s.nodes["main-1"], installed), nil, checksum) })
	open := sync.OnceFunc(s.closeLinks(s.nodes["main-3"]))
	defer open()

	err := <-ended
	s.wantRefusal(said, err, "main-2", "bring back or replace main-3")
	if now := s.Sh(s.nodes["main-2"], state); now != before {
		s.T.Errorf("up has restarted main-2: it had\n%s\nand has\n%s", before, now)
	}
	if s.Sh(s.nodes["main-3"], installed) == checksum {
		s.T.Error("up has restarted main-3")
	}

	open()
	s.waitHealthy()
	s.installOtherBuild()
	s.waitHealthy()
	s.checkData()
}

// checkDaemons checks that each server runs the devctld with this checksum.
func (s *shop) checkDaemons(checksum string) {
	for name, server := range s.nodes {
		for _, unit := range []string{units.AgentName, units.ControllerName} {
			if s.Sh(server, "sha256sum </proc/$(systemctl show --property=MainPID --value "+unit+")/exe") != checksum {
				s.T.Errorf("%s on %s runs the old devctld", unit, name)
			}
		}
	}
}

func (s *shop) verify() {
	if report := s.must("verify"); !strings.Contains(report, "created a Redis server") {
		s.T.Error("verify has not tried a Redis server")
	}
}

func (s *shop) destroy() {
	s.must("destroy")
	for _, server := range s.nodes {
		s.checkReturned(server)
	}
}

// recoverElsewhere brings the destroyed stack back from its bucket, on one new server.
func (s *shop) recoverElsewhere() {
	server := s.rent(recoveryServer)
	clear(s.nodes)
	s.nodes["main-1"] = server
	s.listServers()
	s.set("endpoint", nil)
	s.Net.Resolve(shopHost, server.IPv4)
	s.issuer.Resolve(s.T, server.IPv4)

	s.refuseRecoveryOnNewLaptop()
	said := s.must("recover")
	s.waitHealthy()
	s.checkData()
	s.redeployWiki(said)
}

// refuseRecoveryOnNewLaptop lacks the bucket's key, which outlives destroy on the first laptop.
func (s *shop) refuseRecoveryOnNewLaptop() {
	first := s.Env
	defer func() { s.Env = first }()

	s.Env = append(slices.Clone(first), "DEVCTL_HOME="+s.T.TempDir())
	said, err := s.run("recover")
	s.wantRefusal(said, err, "secrets set", "backup-access-key")
}
