package lab

import (
	"slices"

	"devctl/internal/base/lists"
	"devctl/test/aftermath"
	"devctl/test/rehearsal/machine"
)

// Aftermath returns the stack on the simulated cloud.
func (l *Lab) Aftermath() aftermath.Stack {
	return aftermath.Stack{Devctl: l.Try, Restart: l.restartMachines, Patience: l.Patience}
}

// Aftermath returns the stack on the servers.
func (l *Servers) Aftermath() aftermath.Stack {
	devctl := func(args ...string) (string, error) { return l.Try(append([]string{"-s", "prod"}, args...)...) }
	return aftermath.Stack{Devctl: devctl, Restart: l.restartServers, Patience: l.Patience}
}

// withAftermath adds the checks that end each test, before the stack is destroyed.
func (l *Lab) withAftermath(steps []Step, stack aftermath.Stack) []Step {
	if l.StackInGuest {
		return steps
	}
	end := slices.IndexFunc(steps, func(step Step) bool { return step.Name == "destroy" })
	if end < 0 {
		end = len(steps)
	}
	return slices.Insert(slices.Clone(steps), end, Step{Name: "aftermath", Run: func() { stack.Check(l.T) }})
}

func (l *Lab) restartMachines() {
	l.mu.Lock()
	running := lists.Filter(l.machines, func(m *machine.Machine) bool { return !m.Stopped.Load() })
	l.mu.Unlock()

	for _, m := range running {
		l.Check(m.Crash())
	}
	for _, m := range running {
		l.Check(m.FinishReboot(l.Net))
	}
}

func (l *Servers) restartServers() {
	var running []*machine.Server
	for _, s := range l.servers {
		if !s.Stopped.Load() {
			running = append(running, s)
			l.Check(s.Kill())
		}
	}
	for _, s := range running {
		l.Check(s.PowerOn())
	}
}
