// Package lab runs the real bin/devctl against a simulated cloud whose machines boot. It has the parts that all clouds share.
package lab

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"devctl/images"
	"devctl/internal/engine/fakeprovider"
	"devctl/test/aftermath"
	"devctl/test/clouds/account"
	"devctl/test/clouds/example"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
	"devctl/test/rehearsal/store"
)

// Stack is the name of the stack.
const Stack = "rehearsal"

var hold = flag.Bool("hold", false, "keep the machines after a failed step, and wait for an order")

// Lab is an empty cloud, and a user with an empty project.
type Lab struct {
	T     *testing.T // of the step that runs
	Whole *testing.T // for what outlives a step
	Net   *network.Network
	Store *store.Store
	World *fakeprovider.World // the resources of the cloud's provider

	Dir       string   // of the project
	Home      string   // of the user, and devctl's data folder
	Env       []string // all variables of devctl
	SSHKey    string   // the user's public key
	BaseImage string   // Debian, for the images of services

	Program  string        // if set, it runs in place of bin/devctl
	Patience time.Duration // if set, Until waits this long

	StackInGuest bool // the test runs devctl in an emulated machine, so the lab cannot ask the stack

	Hang atomic.Bool // while it is set, new machines ignore their user data, and so never join

	steps  aftermath.Steps
	orders string   // the file of -hold
	lan    *Servers // see AddServers

	mu       sync.Mutex
	machines []*machine.Machine
}

func newLab(t *testing.T, provider string) *Lab {
	world := fakeprovider.NewWorld()
	zone := func(name string) string { return account.Address(world, name) }
	l := &Lab{
		T: t, Whole: t, Net: network.New(t, zone), Store: store.New(), World: world,
		Dir: t.TempDir(), BaseImage: imageSet(t).BaseOf(images.Bookworm, nil).Ref,
	}
	home := t.TempDir()
	l.Home = home
	l.Env = append(inherited("PATH", "TMPDIR", "DOCKER_HOST", "SSL_CERT_FILE"), "HOME="+home, "DEVCTL_HOME="+home, "DEVCTL_STACK="+Stack)
	l.Env = append(l.Env, confirmed...)
	l.installProvider(home, provider)
	key, agent := l.StartAgent(Stack)
	l.SSHKey, l.Env = key, append(l.Env, agent)
	l.Write("Pulumi.yaml", "name: rehearsal\nruntime: go\nstackConfigDir: stacks\n")
	return l
}

// installProvider installs a stand-in as the provider's plugin. To Pulumi, a plugin is a program that prints a port.
func (l *Lab) installProvider(home, name string) {
	served, err := fakeprovider.Serve(l.T.Context(), fakeprovider.Options{
		Packages: []string{name}, World: l.World, MoreTypes: example.Types,
	})
	l.Check(err)
	version, err := fakeprovider.Version(name)
	l.Check(err)
	l.write(filepath.Join(home, "pulumi", "plugins", "resource-"+name+"-v"+version, "pulumi-resource-"+name),
		fmt.Sprintf("#!/bin/sh\necho %d\nexec tail --follow --pid=$PPID /dev/null\n", served.Ports[name]), 0o755)
}

// StartAgent starts an SSH agent with a new key. It returns the public key, and the variable that leads to the agent.
func (l *Lab) StartAgent(user string) (public, variable string) {
	home := l.T.TempDir()
	key, socket := filepath.Join(home, "key"), filepath.Join(home, "agent")
	program.Must(l.T, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", user, "-f", key)
	program.Start(l.T, "ssh-agent", "-D", "-a", socket)
	poll.Until(l.T, "the SSH agent", func() error {
		_, err := program.Output("env", "SSH_AUTH_SOCK="+socket, "ssh-add", key)
		return err
	})
	return program.Must(l.T, "ssh-keygen", "-y", "-f", key), "SSH_AUTH_SOCK=" + socket
}

// Check ends the test if there is an error.
func (l *Lab) Check(err error) {
	l.T.Helper()
	if err != nil {
		l.T.Fatal(err)
	}
}

// Write writes a file of the project.
func (l *Lab) Write(file, text string) { l.write(filepath.Join(l.Dir, file), text, 0o644) }

func (l *Lab) write(path, text string, mode os.FileMode) {
	l.Check(os.MkdirAll(filepath.Dir(path), 0o755))
	l.Check(os.WriteFile(path, []byte(text), mode))
}

// Command returns a command of devctl in the project.
func (l *Lab) Command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(l.T.Context(), cmp.Or(l.Program, program.Built(l.T, "devctl")), args...)
	cmd.Dir, cmd.Env = l.Dir, l.Env
	return cmd
}

// Try runs devctl and returns its data. An error includes its messages.
func (l *Lab) Try(args ...string) (string, error) {
	var said bytes.Buffer
	cmd := l.Command(args...)
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("devctl %s: %w\n%s%s", strings.Join(args, " "), err, out, &said)
	}
	return string(out), err
}

// Devctl is Try for a command that must succeed.
func (l *Lab) Devctl(args ...string) string {
	l.T.Helper()
	begun := time.Now()
	out, err := l.Try(args...)
	l.Check(err)
	l.T.Logf("devctl %s took %v", strings.Join(args, " "), time.Since(begun).Round(time.Second))
	return out
}

// Boot starts a machine whose log is shown if the test fails. Any goroutine may call it.
func (l *Lab) Boot(c machine.Config) (*machine.Machine, error) {
	if l.Hang.Load() {
		c.UserData = []byte(`{"ignition": {"version": "3.3.0"}}`)
	}
	m, err := machine.Boot(l.Net, c)
	if err != nil {
		return nil, fmt.Errorf("boot %s: %w", c.Name, err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.machines = append(l.machines, m)
	return m, nil
}

// FinishReboot calls this method of the machine with an ID.
func (l *Lab) FinishReboot(id string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.machines {
		if m.ID == id {
			return m.FinishReboot(l.Net)
		}
	}
	return fmt.Errorf("there is no machine %s", id)
}

// Runs reports whether the machine with an ID has started, and the cloud has not stopped it.
func (l *Lab) Runs(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.machines, func(m *machine.Machine) bool { return m.ID == id && !m.Stopped.Load() })
}

// explain helps to find out why the test has failed.
func (l *Lab) explain() {
	if !l.T.Failed() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.machines {
		l.T.Logf("%s:\n%s", m.Container, m.Log())
	}
}

// saveJournals writes the journals of the running machines to bin/logs.
func (l *Lab) saveJournals() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range l.machines {
		if journal, err := m.Sh("journalctl --no-hostname"); err == nil {
			file := filepath.Join(program.Built(l.T, "."), "logs", m.Name+"-"+m.ID+".journal")
			l.write(file, journal+"\n", 0o644)
			l.T.Log("wrote", file)
		}
	}
}

// confirmed answers devctl's questions. The steps of a rehearsal share a stack, and replace each other's services.
// No simulated cloud has a newer Fedora CoreOS.
var confirmed = []string{"DEVCTL_YES=true", "DEVCTL_ALLOW_DATA_LOSS=true", "DEVCTL_ALLOW_OLD_COREOS=true"}
