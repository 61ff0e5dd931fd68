package rehearsal

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/base/arch"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/qemu"
)

// TestKernelARM runs the README's app on a server with arm64. With -steps, init and install always run.
func TestKernelARM(t *testing.T) {
	requireEmulation(t)
	built := lab.BuildARM(t)
	lab.RunServers(t, func(l *lab.Servers) {
		l.Patience = emulatedWait
		s := &guestShop{shop: newShop(l)}
		s.timeout = emulatedWait
		l.RunSteps(pickSteps(t, "init,install", []lab.Step{
			s.step("init", func() { s.initOnARM(built) }),
			s.step("wrong-spec", s.refuseSpecForAMD64),
			s.step("install", s.installOnARM),
			s.step("release", s.release),
			s.step("proxy", s.restartProxy),
			s.step("restore", s.restoreBackup),
		}))
	})
}

func (s *guestShop) initOnARM(built lab.ARM) {
	compileShop(s.Lab, s.Dir, arch.ARM64)
	s.guest = s.Guest(qemu.ARM(built.Debian()), guestServer)
	s.initOnGuest(built.Store(s.T))
	s.Check(wantText(s.Sh(s.server, "uname -m"), nil, "aarch64"))
	spec, err := os.ReadFile(filepath.Join(s.Dir, shopSpec))
	s.Check(err)
	if !strings.Contains(string(spec), "devctl:architecture: arm64") {
		s.T.Fatal("stack init has not found the processor")
	}
}

func (s *guestShop) refuseSpecForAMD64() {
	s.set("architecture", nil)
	defer s.set("architecture", arch.ARM64)
	said, err := s.run("preview")
	s.wantRefusal(said, err, "write `devctl:architecture: arm64`")
}

func (s *guestShop) installOnARM() {
	s.must("up")
	s.checkOrders(s.server.IPv4)
}

func (s *guestShop) release() {
	s.deploy()
	s.checkOrders(s.server.IPv4)
}
