package rehearsal

import (
	"slices"
	"strings"
	"testing"

	"devctl/test/knot"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
	testsize "devctl/test/size"
)

// The servers, in the order of their use.
var (
	firstServer    = machine.ServerConfig{Number: 1, System: machine.Debian12, User: "root", Port: 22}
	secondServer   = machine.ServerConfig{Number: 2, System: machine.Debian13, User: "admin", Port: 2222}
	thirdServer    = machine.ServerConfig{Number: 3, System: machine.Debian13, User: "root", Port: 22}
	spareServer    = machine.ServerConfig{Number: 4, System: machine.Debian12, User: "root", Port: 22, Neglected: true}
	extraServer    = machine.ServerConfig{Number: 5, System: machine.Debian13, User: "root", Port: 22}
	recoveryServer = machine.ServerConfig{Number: 6, System: machine.Debian13, User: "admin", Port: 22}
)

// TestServers is the life of the tutorial's app on existing servers. With -steps, init, install and clients always run.
// The steps from balancer to chaos need grow. moves needs balancer, mistakes needs apps,
// reboot-dns needs dns, updates needs replace-3 and keepalived, no-return needs
// updates, and recover needs destroy.
func TestServers(t *testing.T) {
	lab.RunServers(t, func(l *lab.Servers) {
		s := newShop(l)
		s.zone = knot.Start(t, network.Gateway)
		l.RunSteps(chooseSteps(t, []lab.Step{
			s.step("init", func() { s.initStack(firstServer, "redis: cache") }),
			s.step("preview", s.previewChangesNothing),
			s.step("taken-port", s.refuseTakenPort),
			s.step("interrupt", s.loseConnection),
			s.step("install", s.install),
			s.step("other-stack", s.refuseOtherStack),
			s.step("scan-one", func() { s.scan("main-1") }),
			s.step("clients", s.writeKey),
			s.step("backup", s.backUp),
			s.step("laptop", s.loseLaptop),
			s.busyStep("deploy", s.deploy),
			s.busyStep("apps", s.addWiki),
			s.busyStep("lock-out", s.lockOut),
			s.busyStep("reboot", s.rebootTheOnlyServer),
			s.busyStep("ca-one", s.rotateCA),
			s.step("restart", s.restartOnlyPrimary),
			s.step("closed-link", s.refuseClosedLink),
			s.busyStep("grow", func() { s.failsNothing("the growth", s.grow) }),
			s.busyStep("balancer", s.useBalancer),
			s.step("moves", s.moveEverything),
			s.busyStep("mistakes", s.makeMistakes),
			s.step("dns", s.manageRecords),
			s.busyStep("reboot-dns", s.rebootOnCommand),
			s.busyStep("lose-1", func() { s.loseForAWhile("main-1", s.deploy) }),
			s.busyStep("lose-2", func() { s.loseForAWhile("main-2") }),
			s.step("no-bucket", s.backUpWithoutBucket),
			s.step("lose-two", s.loseTwo),
			s.busyStep("restore-etcd", s.restoreWhileRunning),
			s.busyStep("ca-three", s.rotateCA),
			s.busyStep("replace-3", s.replaceDead),
			s.step("scan-three", func() { s.scan("main-2") }),
			s.busyStep("add", s.addFourth),
			s.busyStep("remove", s.removeFourth),
			s.busyStep("keepalived", s.moveAddress),
			s.busyStep("updates", s.updateInWindow),
			s.busyStep("no-return", s.loseDuringReboot),
			s.busyStep("upgrade", func() { s.failsNothing("the upgrade", s.upgrade) }),
			s.step("verify", s.verify),
			s.busyStep("chaos", s.chaos),
			s.step("destroy", s.destroy),
			s.step("recover", s.recoverElsewhere),
			s.step("lose-all", s.loseAll),
		}))
	})
}

// repeatedSteps are left to `make soak`: each has a sibling that always runs.
var repeatedSteps = []string{"scan-one", "reboot-dns", "no-bucket", "restore-etcd", "ca-three", "lose-all"}

func chooseSteps(t *testing.T, all []lab.Step) []lab.Step {
	if *chosen == "" && !testsize.Soaking() {
		return slices.DeleteFunc(all, func(step lab.Step) bool { return slices.Contains(repeatedSteps, step.Name) })
	}
	return pickSteps(t, "init,install,clients", all)
}

// pickSteps returns the steps of -steps and those that always run, or all without that flag.
func pickSteps(t *testing.T, always string, all []lab.Step) []lab.Step {
	if *chosen == "" {
		return all
	}
	names := strings.Split(always+","+*chosen, ",")
	for _, name := range names {
		if !slices.ContainsFunc(all, func(step lab.Step) bool { return step.Name == name }) {
			t.Fatalf("-steps: unknown step %q", name)
		}
	}
	return slices.DeleteFunc(all, func(step lab.Step) bool { return !slices.Contains(names, step.Name) })
}

// step starts with all servers on, whatever a failed step has left.
func (s *shop) step(name string, run func()) lab.Step {
	return lab.Step{Name: name, Run: func() {
		for _, server := range s.nodes {
			s.Check(server.PowerOn())
		}
		if s.upgraded && lab.Holds() {
			s.writeOtherBuild()
		}
		run()
	}}
}

// busyStep runs while a customer places orders. Afterwards, the stack must be healthy and have all its data.
func (s *shop) busyStep(name string, run func()) lab.Step {
	return s.step(name, func() {
		stop := s.customer.keepOrdering(s.T.Context(), s.living())
		defer stop()
		run()
		s.waitHealthy()
		stop()
		s.checkData()
	})
}
