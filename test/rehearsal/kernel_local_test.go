package rehearsal

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/base/shellwords"
	"devctl/test/program"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/qemu"
)

// laptop is a guest on which a user runs devctl and Docker.
type laptop struct {
	*lab.Servers
	guest  *qemu.Server
	server *machine.Server
}

// TestKernelLocal runs the README's app as a local stack, on Debian's own kernel with AppArmor and cgroup v2.
func TestKernelLocal(t *testing.T) {
	requireEmulation(t)
	lab.RunServers(t, func(servers *lab.Servers) {
		servers.Patience = emulatedWait
		servers.StackInGuest = true
		l := &laptop{Servers: servers}
		servers.RunSteps([]lab.Step{
			{Name: "boot", Run: l.boot},
			l.step("up", func() { l.sh("devctl up --yes") }),
			l.step("order", l.order),
			l.step("lock", func() { l.Check(awaitRowLock(l.T.Context(), l.sql)) }),
			l.step("limits", l.checkLimits),
			l.step("backup", func() { l.sh("devctl backup create") }),
			l.step("destroy", func() { l.sh("devctl destroy --yes") }),
		})
	})
}

// step fails if AppArmor denies anything.
func (l *laptop) step(name string, run func()) lab.Step {
	return lab.Step{Name: name, Run: func() {
		run()
		if denials := l.guest.Denials(); len(denials) > 0 {
			l.T.Errorf("AppArmor has denied:\n%s", strings.Join(denials, "\n"))
		}
	}}
}

// prepareLaptop installs the programs of $0 in the root $1, and runs `devctl init` and `devctl images` with its Docker's folder.
// The images come from the archive $2.
const prepareLaptop = `mount -t tmpfs none /run
ip link set lo up
install -D -t "$1/usr/local/lib/devctl" "$0"/devctl "$0"/devctld "$0"/devctl-supervisor "$0"/pulumi "$0"/etcd*
ln -s ../lib/devctl/devctl "$1/usr/local/bin/"
dockerd --data-root="$1/var/lib/docker" --storage-driver=overlay2 --bridge=none --iptables=false >"$2.log" 2>&1 &
until docker version >/dev/null 2>&1; do kill -0 $! || { cat "$2.log"; exit 1; }; sleep 0.2; done
docker load --input "$2"
cd "$1/root/shop"
export HOME="$1/root"
"$0/devctl" init
"$0/devctl" images
kill $!
wait
rm -rf "$1/var/lib/docker/containerd" "$1/var/lib/docker/network"`

func (l *laptop) boot() {
	config := guestServer
	config.MemoryMiB = 4096
	l.guest = l.Guest(qemu.PC(l.T), config)
	project := filepath.Join(l.guest.Root(), "root/shop")
	copyShop(l.Lab, project)
	compose, err := os.ReadFile(filepath.Join(project, "compose.yaml"))
	l.Check(err)
	compose = append(compose, "    mem_limit: 96m\n    x-devctl: {host: shop.localhost, postgres: shop}\n"...)
	l.Check(os.WriteFile(filepath.Join(project, "compose.yaml"), compose, 0o644))

	archive := filepath.Join(l.T.TempDir(), "images.tar")
	refs, _ := lab.ShopImages(l.T)
	program.Must(l.T, "docker", append([]string{"save", "--output", archive}, refs...)...)
	program.Must(l.T, "env", "--unset=DOCKER_HOST", "unshare", "--net", "--mount-proc", "--pid", "--fork",
		"sh", "-ec", prepareLaptop, program.Built(l.T, "."), l.guest.Root(), archive)
	l.server = l.Server(config)
	l.sh("systemctl start docker; docker info --format '{{.CgroupVersion}} {{.SecurityOptions}}' | grep '^2 .*apparmor'")
}

func (l *laptop) try(script string) (string, error) {
	return l.server.Sh("cd shop; export DEVCTL_NO_DOWNLOADS=1; exec 2>&1; " + script)
}

func (l *laptop) sh(script string) {
	said, err := l.try(script)
	l.Check(err)
	l.T.Logf("$ %s\n%s", script, said)
}

func (l *laptop) order() {
	l.Until("an order", func() error {
		page, err := l.try("curl --silent --show-error --insecure --data item=tea https://shop.localhost")
		if err == nil && !strings.Contains(page, "Orders: tea") {
			return fmt.Errorf("the page is %q", page)
		}
		return err
	})
}

func (l *laptop) sql(statement string) error {
	_, err := l.try("devctl postgres connect shop -c " + shellwords.Quote(statement))
	return err
}

func (l *laptop) checkLimits() {
	limit, err := l.try(`cat "/proc/$(pgrep --oldest --exact app)/root/sys/fs/cgroup/memory.max"`)
	l.Check(wantText(limit, err, fmt.Sprint(96<<20)))
}
