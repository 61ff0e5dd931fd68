package rehearsal

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/test/program"
	"devctl/test/rehearsal/machine"
)

// publishPatch puts a version of a package into a local security archive. Its upgrade needs a reboot. The first version
// is installed at once.
const publishPatch = `version=%d
mkdir -p /srv/security/tree/DEBIAN; cd /srv/security
printf 'Package: lab-patch\nVersion: %%s\nArchitecture: all\nMaintainer: lab\nDescription: a patch\n' $version >tree/DEBIAN/control
printf '#!/bin/sh\n[ -z "$2" ] || touch /run/reboot-required\n' >tree/DEBIAN/postinst
chmod 755 tree/DEBIAN tree/DEBIAN/postinst
dpkg-deb --build tree patch.deb
if [ $version = 1 ]; then dpkg --purge lab-patch; dpkg --install patch.deb; fi
describe() { echo "$(sha256sum <$1 | cut -c -64) $(stat -c %%s $1) $1"; }
{ cat tree/DEBIAN/control; describe patch.deb | awk '{print "SHA256: " $1 "\nSize: " $2 "\nFilename: ./" $3}'; } >Packages
. /etc/os-release
printf 'Origin: Debian\nLabel: Debian-Security\nSuite: %%s\nCodename: %%s\nDate: %%s\nSHA256:\n %%s\n' \
	$VERSION_CODENAME-security $VERSION_CODENAME-security "$(date -Ru)" "$(describe Packages)" >Release
echo 'deb [trusted=yes] file:/srv/security ./' >/etc/apt/sources.list.d/lab.list
touch /run/before-patch`

// removePatch leaves the owner's files as they were.
const removePatch = `rm /etc/apt/sources.list.d/lab.list; dpkg --purge lab-patch`

func (s *shop) publish(versions ...int) {
	for _, server := range s.nodes {
		for _, version := range versions {
			s.Sh(server, fmt.Sprintf(publishPatch, version))
		}
	}
}

// patched returns the version of the package on a server, and whether it has rebooted since that was published.
func (s *shop) patched(name string) string {
	return s.Sh(s.nodes[name], `dpkg-query --show --showformat='${Version}' lab-patch; test -e /run/before-patch || echo ' rebooted'`)
}

// openWindow deploys a window that is open now. Each start opens another one. It returns the maintenance before it.
func (s *shop) openWindow(start, timeout string) (last api.Maintenance) {
	if m := s.waitHealthy().Maintenance; m != nil {
		last = *m
	}
	s.set("updates", map[string]any{"days": strings.Fields("mon tue wed thu fri sat sun"), "hours": start + "-24:00", "timeout": timeout})
	_, _ = s.run("deploy") // the first turn may begin while it waits
	return last
}

// awaitMaintenance waits for one that follows last, and that has got this far.
func (s *shop) awaitMaintenance(what string, last api.Maintenance, reached func(api.Maintenance) bool) api.Maintenance {
	return *s.waitFor(what, func(st api.Status) bool {
		return st.Maintenance != nil && st.Maintenance.ID != last.ID && reached(*st.Maintenance)
	}).Maintenance
}

func hasEnded(m api.Maintenance) bool { return !m.Ended.IsZero() }

// neglected is the node on the server that has come with its own schedule, a dead source and a pending kernel.
const neglected = "main-3"

func hasNote(st api.Status, text string) bool {
	return slices.ContainsFunc(st.Notes, func(note string) bool { return strings.Contains(note, text) })
}

// checkPendingKernel waits until only the kernel from before devctl makes a reboot due. A fault may have booted it.
func (s *shop) checkPendingKernel() {
	server := s.nodes[neglected]
	if !server.Neglected {
		s.T.Fatal("this step needs replace-3")
	}
	pending := server.HasPendingKernel()
	s.waitFor(fmt.Sprintf("the note about a pending kernel (%t)", pending), func(st api.Status) bool {
		return hasNote(st, neglected+" needs a reboot") == pending
	})
}

// awaitOwnSchedule waits until apt on the neglected server has these settings for its updates and reboots.
func (s *shop) awaitOwnSchedule(want string) {
	const script = `eval "$(apt-config shell updates APT::Periodic::Unattended-Upgrade reboots Unattended-Upgrade::Automatic-Reboot)"
echo $updates $reboots`
	s.Until("apt's schedule on "+neglected, func() error {
		got, err := s.nodes[neglected].Sh(script)
		return wantText(got, err, want)
	})
}

// closeWindow moves the window to another day, because a test may run in the usual one.
func (s *shop) closeWindow() {
	day := strings.ToLower(time.Now().UTC().AddDate(0, 0, 3).Format("Mon"))
	s.set("updates", map[string]any{"days": []string{day}})
}

// waitForWindow checks that the server's daily job leaves the newer package alone while the window is closed.
func (s *shop) waitForWindow() {
	s.awaitOwnSchedule("0 false")
	s.Sh(s.nodes[neglected], "/usr/lib/apt/apt.systemd.daily")
	s.Check(wantText(s.patched(neglected), nil, "1"))
}

// updateInWindow lets all servers install a newer package, and reboot in turn.
func (s *shop) updateInWindow() {
	s.checkPendingKernel()
	s.publish(1, 2)
	s.waitForWindow()
	last := s.openWindow("00:00", "5m")
	var m api.Maintenance
	for turns := range len(s.nodes) {
		m = s.awaitMaintenance("the end of a turn", last, func(m api.Maintenance) bool { return len(m.Done) > turns || hasEnded(m) })
		if m.Problem != "" {
			s.T.Fatalf("the maintenance has stopped: %s", m.Problem)
		}
	}
	for name := range s.nodes {
		s.Check(wantText(s.patched(name), nil, "2 rebooted"))
		if !slices.Contains(m.Done, name+" has rebooted") {
			s.T.Errorf("%s has not rebooted in its turn: %q", name, m.Done)
		}
	}
	s.waitFor("a note about the dead source, and none about a reboot", func(st api.Status) bool {
		return hasNote(st, neglected+" gets no updates from "+machine.DeadSource+";") && !hasNote(st, "needs a reboot")
	})
}

// loseDuringReboot cuts the power of the first server that reboots in the next window.
func (s *shop) loseDuringReboot() {
	s.publish(3)
	last := s.openWindow("00:01", "45s")
	lost := new(s.awaitMaintenance("a reboot", last, func(m api.Maintenance) bool { return m.Step == api.StepReboot || hasEnded(m) })).Server()
	if lost == "" {
		s.T.Fatal("the maintenance has ended without a reboot")
	}
	s.Check(s.nodes[lost].Kill())
	m := s.awaitMaintenance("the end of the maintenance", last, hasEnded)
	if !strings.HasPrefix(m.Problem, lost+" has not come back") {
		s.T.Errorf("the maintenance ends with %q", m.Problem)
	}
	for name := range s.nodes {
		if name != lost {
			s.Check(wantText(s.patched(name), nil, "2"))
		}
	}
	alarm := fmt.Sprintf(`devctl_updates_overdue{name=%q,reason="has stopped the maintenance"} 1`, lost)
	if metrics := s.Devctl("metrics", "show", "-s", "prod"); !strings.Contains(metrics, alarm) {
		s.T.Errorf("the metrics lack %s", alarm)
	}
	s.checkData()
	s.Check(s.nodes[lost].PowerOn())
	s.waitFor("the end of the alarm", func(st api.Status) bool {
		return !slices.ContainsFunc(st.Problems, func(problem string) bool { return strings.Contains(problem, "maintenance") })
	})
	s.waitHealthy()
	s.closeWindow()
	s.must("deploy")
	for _, server := range s.nodes {
		s.Sh(server, removePatch)
	}
}

// rebootOnCommand checks that the server of the primary leaves the DNS records before it reboots.
func (s *shop) rebootOnCommand() {
	name := primaryNode(s.waitHealthy())
	server := s.nodes[name]
	s.Sh(server, "touch /run/before-reboot")
	reboot := s.Command("reboot", name, "-s", "prod")
	reboot.Stdout, reboot.Stderr = s.T.Output(), s.T.Output()
	s.Check(reboot.Start())
	others := slices.DeleteFunc(s.living(), func(address string) bool { return address == server.IPv4 })
	s.Until("the A records without "+name, func() error { return s.zone.Check(shopHost, others...) })
	s.waitFor("another primary", func(st api.Status) bool { return !slices.Contains([]string{name, ""}, primaryNode(st)) })
	s.Sh(server, "test -e /run/before-reboot")
	s.Check(reboot.Wait())
	s.Sh(server, "test ! -e /run/before-reboot")
}

// rebootTheOnlyServer needs a confirmation, because visitors notice it.
func (s *shop) rebootTheOnlyServer() {
	server := s.nodes["main-1"]
	s.Sh(server, "touch /run/before-reboot")
	said, err := s.run("reboot", "--yes=false")
	s.wantRefusal(said, err, "main-1: no other server can run its services", "--yes")

	s.shipLogs()
	checkJob := s.startJob()
	awaitEarlierLine := s.writeLogLine("main-1")
	s.must("reboot")
	s.Sh(server, "test ! -e /run/before-reboot")
	awaitLaterLine := s.writeLogLine("main-1")
	awaitEarlierLine()
	awaitLaterLine()
	checkJob()
}

const workerService = `  worker:
    build: worker
    depends_on: [web]
    environment: {NEEDS: "http://web:8080"}
    stop_grace_period: 1m
    x-devctl: {postgres: shop, singleton: true}
`

// startJob deploys a singleton whose job needs PostgreSQL and another service after SIGTERM. The result checks that it has finished
// one, and removes it.
func (s *shop) startJob() (check func()) {
	dir := filepath.Join(s.Dir, "worker")
	program.Must(s.T, "env", "CGO_ENABLED=0", "go", "build", "-buildvcs=false", "-o", filepath.Join(dir, "app"), "./testdata/worker/main.go")
	s.Write("worker/Dockerfile", "FROM scratch\nCOPY app /\nENTRYPOINT [\"/app\"]\n")
	before := s.composeFile()
	s.Write("compose.yaml", before+workerService)
	s.must("deploy")

	return func() {
		if said := s.must("logs", "worker"); !strings.Contains(said, "the job is done") {
			s.T.Errorf("the worker has not finished its job:\n%s", said)
		}
		s.Write("compose.yaml", before)
		s.Check(os.RemoveAll(dir))
		s.must("deploy")
	}
}

func primaryNode(st api.Status) string {
	primary, _ := st.Postgres[0].Primary()
	return primary.Node
}
