package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/clouds/servers/install"
	"devctl/internal/proxy/haproxy"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/qemu"
	"devctl/units"
)

var guestServer = machine.ServerConfig{Number: 1, User: "root", Port: 22, MemoryMiB: 3072}

// emulatedWait is the limit for anything that happens in a guest.
const emulatedWait = 30 * time.Minute

// guestShop is the shop on a server with Debian's own kernel.
type guestShop struct {
	*shop
	server   *machine.Server
	guest    *qemu.Server
	reported int // the number of denials in earlier steps
}

// TestKernelServer runs the README's app on a server with Debian's own kernel, AppArmor and cgroup v2.
// With -steps, init and install always run.
func TestKernelServer(t *testing.T) {
	requireEmulation(t)
	lab.RunServers(t, func(l *lab.Servers) {
		l.Patience = emulatedWait
		s := &guestShop{shop: newShop(l)}
		l.RunSteps(pickSteps(t, "init,install", []lab.Step{
			s.step("init", s.initStack),
			s.step("trial", s.refuseBrokenMachine),
			s.step("install", s.install),
			s.step("lock", func() { s.Check(awaitRowLock(s.T.Context(), s.sql)) }),
			s.step("new-host", s.addHost),
			s.step("health", s.breakHealthChecks),
			s.step("out-of-memory", s.runOutOfMemory),
			s.step("redis-memory", s.growRedis),
			s.step("proxy", s.restartProxy),
			s.step("logs", func() {
				s.shipLogs()
				s.writeLogLine("main-1")()
			}),
			s.step("nftables", s.reloadFirewall),
			s.step("power-cut", s.cutPowerAfterDeploy),
			s.step("restore", s.restoreBackup),
			s.step("broken-image", s.breakImage),
			s.step("verify", s.verify),
			s.step("grow", s.growAndMovePrimary),
			s.step("destroy", s.destroy),
		}))
	})
}

// step fails if AppArmor denies anything.
func (s *guestShop) step(name string, run func()) lab.Step {
	return s.shop.step(name, func() {
		run()
		if denials := s.guest.Denials()[s.reported:]; len(denials) > 0 {
			s.reported += len(denials)
			s.T.Errorf("AppArmor has denied:\n%s", strings.Join(denials, "\n"))
		}
	})
}

// adoptImages gives podman devctl's own images, as soon as devctl has checked and claimed the server.
const adoptImages = `systemd-run --quiet --path-property=PathExists=` + install.OwnerFile + ` --remain-after-exit sh -ec '
cd /var/lib/containers/storage; rm -rf overlay overlay-images overlay-layers; mv /var/lib/unpacked/* .'`

func (s *guestShop) initStack() {
	s.guest = s.Guest(qemu.PC(s.T), guestServer)
	_, store := lab.ShopImages(s.T)
	s.initOnGuest(store)
}

// initOnGuest boots the guest with the images in a store of podman, and writes the spec.
func (s *guestShop) initOnGuest(store string) {
	const copyImages = `mkdir -p "$1/unpacked" "$1/containers/storage"; cd "$0"; cp -a overlay overlay-images overlay-layers "$1/unpacked"`
	program.Must(s.T, "sh", "-ec", copyImages, store, filepath.Join(s.guest.Root(), "var/lib"))
	s.shop.initStack(guestServer, "")
	s.server = s.nodes["main-1"]
	s.Sh(s.server, adoptImages)
	s.Sh(s.server, "test -e /sys/fs/cgroup/cgroup.controllers; grep -q '^crun ' /sys/kernel/security/apparmor/profiles")
}

// refuseBrokenMachine gives the owner's firewall a rule that the preview does not find.
func (s *guestShop) refuseBrokenMachine() {
	const table = "table inet own { chain out { type filter hook output priority 0; ip daddr %s drop; }; }"
	s.Sh(s.server, fmt.Sprintf("echo '"+table+"' | nft --file -", units.ContainerNetwork))
	defer s.Sh(s.server, "nft delete table inet own")
	s.stackInit("other")
	defer s.removeSpec("other")
	said, err := s.Follow("up", "-s", "other")
	s.wantRefusal(said, err, "main-1", "does not answer at its published port")
	if strings.Contains(said, "signals") || strings.Contains(said, "its limits") {
		s.T.Error("the trial names a fault that the server does not have")
	}
	if left := s.Sh(s.server, "find /etc /var/lib /usr/local -maxdepth 2 -name '*devctl*'"); left != "" {
		s.T.Errorf("the server has got:\n%s", left)
	}
}

// findStacked prints the programs that have two profiles of AppArmor.
const findStacked = `grep -ls '//&' /proc/[0-9]*/attr/apparmor/current | cut -d / -f 3 | xargs -r ps -o comm= -p || true`

// findUnprotected prints the servers that lack podman's profile or no-new-privileges.
const findUnprotected = `for name in etcd haproxy postgres; do
	pid=$(pgrep --oldest --exact $name)
	grep -q '^containers-default.*(enforce)' /proc/$pid/attr/apparmor/current || echo $name
	grep -q '^NoNewPrivs:.1' /proc/$pid/status || echo $name
done`

func (s *guestShop) install() {
	s.must("up")
	if stacked := s.Sh(s.server, findStacked); stacked != "" {
		s.T.Fatalf("after up, these programs cannot send signals:\n%s", stacked)
	}
	if unprotected := s.Sh(s.server, findUnprotected); unprotected != "" {
		s.T.Errorf("these programs have lost a protection:\n%s", unprotected)
	}
	s.checkOrders(s.server.IPv4)
}

func (s *guestShop) sql(statement string) error {
	_, err := s.Try("-s", "prod", "postgres", "connect", "shop", "-c", statement)
	return err
}

// The holder of the row lock only commits when the waiter waits for it. The advisory lock says that it has the row.
const (
	holdRow = `DO $$ BEGIN UPDATE orders SET item = item; PERFORM pg_advisory_xact_lock(7);
WHILE NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted) LOOP PERFORM pg_sleep(0.5); END LOOP; END $$`
	awaitRow = `DO $$ BEGIN
WHILE NOT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND objid = 7) LOOP PERFORM pg_sleep(0.5); END LOOP;
UPDATE orders SET item = item; END $$`
)

// awaitRowLock lets one session wait for another one's lock on the orders. Only a signal wakes it.
func awaitRowLock(ctx context.Context, sql func(statement string) error) error {
	var sessions errgroup.Group
	sessions.Go(func() error { return sql(holdRow) })
	sessions.Go(func() error { return sql(awaitRow) })
	ended := make(chan error, 1)
	go func() { ended <- sessions.Wait() }()
	ctx, cancel := context.WithTimeout(ctx, emulatedWait)
	defer cancel()
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		return errors.New("the wait for a row lock has not ended")
	}
}

const secondHost = "second.example.test"

const secondService = `  second:
    build: .
    expose: [8080]
    init: true
    security_opt: [no-new-privileges]
    mem_limit: 96m
    cpus: 1
    working_dir: /not/in/the/image
    x-devctl: {host: ` + secondHost + `, postgres: shop}
`

// describeSecond prints the limits and the folder that the program of secondService sees.
const describeSecond = `cd /proc/$(pgrep --parent "$(pgrep --exact podman-init)")
cat root/sys/fs/cgroup/memory.max root/sys/fs/cgroup/cpu.max oom_score_adj; readlink cwd`

func (s *guestShop) addHost() {
	s.Net.Resolve(secondHost, s.server.IPv4)
	compose, err := os.ReadFile(filepath.Join(s.Dir, "compose.yaml"))
	s.Check(err)
	s.Write("compose.yaml", strings.TrimSuffix(string(compose), secondService)+secondService)
	s.must("up")
	visitor := newCustomerOf(secondHost, s.issuer.Roots)
	visit := func() error {
		_, err := visitor.request(s.T.Context(), http.MethodGet, "https://"+s.server.IPv4)
		return err
	}
	s.Until("the new host", visit)
	for range 40 { // an old worker of HAProxy would not know the host
		s.Check(visit())
	}
	s.Until("the end of HAProxy's old workers", func() error {
		children, err := s.server.Sh("ps -C haproxy -o ppid= | sort | uniq --repeated")
		return wantText(children, err, "")
	})
	s.Check(wantText(s.Sh(s.server, describeSecond), nil, fmt.Sprint(96<<20, "\n100000 100000\n1000\n/not/in/the/image")))
}

// restartProxy checks that the kernel takes the rules that let clients wait, and that the next start removes them.
func (s *guestShop) restartProxy() {
	s.Sh(s.server, restartProxies)
	s.Sh(s.server, "systemctl reload "+units.DatabaseProxyName)
	const findFaults = "nft list tables | grep -F '%s'; journalctl --quiet --unit %s | grep -F 'pause failed'; true"
	s.Check(wantText(s.Sh(s.server, fmt.Sprintf("set +e; "+findFaults, haproxy.PauseTable, units.ServicesProxyName)), nil, ""))
	s.checkOrders(s.server.IPv4)
}

// describeNetwork prints the names of the kernel's tables, and devctl's routes. It leaves out those that earlier
// instances have left behind, which nobody needs to restore.
const describeNetwork = "{ nft list tables | grep -v 'inet filter'; ip route show table all root 198.19.0.0/16; } | " +
	"grep -v '^unreachable [0-9.]* *$' | sort"

// reloadFirewall runs Debian's nftables.service, which deletes all tables. networkd deletes routes that it does not know.
func (s *guestShop) reloadFirewall() {
	before := s.Sh(s.server, describeNetwork)
	for _, command := range []string{"restart nftables systemd-networkd", "reload nftables"} {
		s.Sh(s.server, "systemctl "+command)
		s.Until("the rules and routes after "+command, func() error {
			now, err := s.server.Sh(describeNetwork)
			return wantText(now, err, before)
		})
		s.checkOrders(s.server.IPv4)
	}
}

func (s *guestShop) cutPowerAfterDeploy() {
	// An emulated deployment is slow enough for the kernel to write its cache meanwhile.
	s.Sh(s.server, "sysctl --write vm.dirty_writeback_centisecs=0")
	s.deploy()
	s.Check(s.server.Kill())
	s.Check(s.server.PowerOn())
	s.awaitRelease()
	s.checkOrders(s.server.IPv4)
	s.waitHealthy()
}

func (s *guestShop) restoreBackup() {
	s.must("backup", "create")
	s.Check(s.sql("DELETE FROM orders"))
	s.must("backup", "restore", "--latest", "--postgres", "shop")
	s.checkOrders(s.server.IPv4)
}

// emptyTopLayer leaves the image of web as a power cut after an unsynced load does. Its instances must then start again.
const emptyTopLayer = `containers=$(podman ps --quiet --filter name=app-web)
image=$(podman inspect --format '{{.Image}}' $containers | head -n 1)
layer=$(podman image inspect --format '{{.GraphDriver.Data.UpperDir}}' "$image")
find "${layer%/diff}" -type f -exec truncate --size=0 {} +
podman kill $containers`

func (s *guestShop) breakImage() {
	s.Sh(s.server, emptyTopLayer)
	s.awaitRelease()
	s.waitHealthy()
}

func (s *guestShop) verify() {
	if report := s.must("verify", "--timeout", emulatedWait.String()); !strings.Contains(report, "sees its limits") {
		s.T.Error("verify has not tried the machine")
	}
}

// growAndMovePrimary adds two containers as servers.
func (s *guestShop) growAndMovePrimary() {
	if *chosen == "" {
		s.T.Skip("it only runs with -steps: the guest can be too slow to keep up with the other servers")
	}
	s.grow()
	s.movePrimary("main-2")
	s.movePrimary("main-1")
	s.movePrimary("main-3")
}

// movePrimary may ask several times, because the old primary continues if the guest is late.
func (s *guestShop) movePrimary(node string) {
	s.waitHealthy()
	s.Until("the primary on "+node, func() error {
		_, err := s.Follow("postgres", "switchover", "shop", "--to", node, "--timeout", "2m", "-s", "prod")
		return err
	})
	s.waitFor("a status with the primary on "+node, func(st api.Status) bool { return primaryNode(st) == node })
	s.checkOrders(s.living()...)
}
