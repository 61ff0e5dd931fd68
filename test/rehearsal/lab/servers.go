package lab

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"devctl/test/program"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
	"devctl/test/rehearsal/qemu"
	"devctl/test/rehearsal/store"
	"devctl/test/size"
)

// Servers is a LAN for servers, and a user with an SSH key.
type Servers struct {
	*Lab
	Home string // of the user

	servers map[int]*machine.Server
}

// RunServers is Run for a rehearsal on existing servers.
func RunServers(t *testing.T, rehearse func(*Servers)) {
	size.Long(t, "it boots servers")
	if !Inside() {
		buildImages(t)
		repeatIsolated(t)
		return
	}
	noZone := func(string) string { return "" }
	l := &Lab{T: t, Whole: t, Net: network.New(t, noZone), Store: store.New(), Dir: filepath.Join(t.TempDir(), "shop")}
	l.Env = inherited("TMPDIR", "DOCKER_HOST", "SSL_CERT_FILE", "DEVCTL_NO_DOWNLOADS")
	lan := l.AddServers()
	l.Env = append(l.Env, "HOME="+lan.Home, "DEVCTL_HOME="+lan.Home+"/devctl")
	l.Env = append(l.Env, confirmed...)
	rehearse(lan)
}

// AddServers gives the lab a LAN, and its user an ssh for it, unless it has them.
func (l *Lab) AddServers() *Servers {
	if l.lan == nil {
		home := os.TempDir() // of this process alone, and short enough for the paths of sockets
		l.lan = &Servers{Lab: l, Home: home, servers: map[int]*machine.Server{}}
		l.Check(l.Net.AddLAN())
		l.lan.setUpSSH()
		l.Env = append(l.Env, "PATH="+home+"/bin:"+os.Getenv("PATH"))
	}
	return l.lan
}

// sshConfig takes the user's folder for SSH. Its algorithms need less processor time than the defaults.
const sshConfig = `Include %[1]s/*.host
IdentityFile %[1]s/id_ed25519
UserKnownHostsFile %[1]s/known_hosts
KexAlgorithms curve25519-sha256
Ciphers aes128-gcm@openssh.com
`

// setUpSSH gives the user a key and a config. ssh ignores HOME, so a script keeps it from the real user's files.
func (l *Servers) setUpSSH() {
	ssh, err := exec.LookPath("ssh")
	l.Check(err)
	dir := filepath.Join(l.Home, ".ssh")
	l.write(dir+"/config", fmt.Sprintf(sshConfig, dir), 0o600)
	l.write(l.Home+"/bin/ssh", fmt.Sprintf("#!/bin/sh\nexec %s -F %s/config \"$@\"\n", ssh, dir), 0o755)
	program.Must(l.T, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "user", "-f", dir+"/id_ed25519")
	l.SSHKey = program.Must(l.T, "ssh-keygen", "-y", "-f", dir+"/id_ed25519")
}

// Server returns a running server, to which the user has logged in. It creates the server the first time.
// Its name is an alias in the user's SSH config.
func (l *Servers) Server(c machine.ServerConfig) *machine.Server {
	s := l.servers[c.Number]
	isNew := s == nil
	if isNew {
		var err error
		s, err = machine.NewServer(l.Net, c, l.SSHKey)
		l.Check(err)
		l.add(s)
		l.mu.Lock()
		l.machines = append(l.machines, &s.Machine)
		l.mu.Unlock()
	}
	l.Check(s.PowerOn())
	l.Until("a login to "+s.Name, func() error {
		_, err := l.SSH(s, "true")
		return err
	})
	if isNew && c.Neglected {
		l.Check(s.Neglect())
	}
	return s
}

// Guest creates a server with its own kernel. It stays off until a call of Server with the same config.
func (l *Servers) Guest(model qemu.Model, c machine.ServerConfig) *qemu.Server {
	guest := qemu.NewServer(l.Whole, l.Net, model, c, l.SSHKey, func(script string) (string, error) {
		return program.Output(l.Home+"/bin/ssh", "-o", "BatchMode=yes", "-o", "ConnectTimeout=60",
			"-o", "StrictHostKeyChecking=accept-new", c.HostName(), "set -e\n"+script)
	})
	l.add(machine.NewEmulated(c, guest))
	return guest
}

func (l *Servers) add(s *machine.Server) {
	l.servers[s.Number] = s
	alias := fmt.Sprintf("Host %s\nHostName %s\nUser %s\nPort %d\n", s.Name, s.IPv4, s.User, s.Port)
	l.write(filepath.Join(l.Home, ".ssh", s.Name+".host"), alias, 0o600)
}

// SSH runs a command on a server as the user would, with a new connection.
func (l *Servers) SSH(s *machine.Server, command string) (string, error) {
	return program.Output(l.Home+"/bin/ssh", "-o", "BatchMode=yes", "-o", "ConnectTimeout=5",
		"-o", "StrictHostKeyChecking=accept-new", s.Name, command)
}

// Sh runs a script that must succeed as root, on a server's console.
func (l *Servers) Sh(s *machine.Server, script string) string {
	l.T.Helper()
	out, err := s.Sh(script)
	l.Check(err)
	return out
}

// Reboot reboots a server from inside, and waits for a login.
func (l *Servers) Reboot(s *machine.Server) {
	l.Sh(s, "touch /run/last-boot; systemd-run --on-active=1 --timer-property=AccuracySec=1ms systemctl reboot")
	l.Until("the reboot of "+s.Name, func() error {
		_, err := l.SSH(s, "test ! -e /run/last-boot")
		return err
	})
}

var aboutLogin = regexp.MustCompile(` (sshd|sshd-session|sudo)\[`)

// ShowJournals logs the end of each journal, and writes the whole ones to bin/logs.
func (l *Servers) ShowJournals() {
	for _, s := range l.servers {
		journal, err := s.Sh("journalctl --no-hostname --output=short-precise")
		if err != nil {
			l.T.Logf("%s is off:\n%s", s.Name, s.Log())
			continue
		}
		file := filepath.Join(program.Built(l.T, "."), "logs", s.Name+".journal")
		l.write(file, journal+"\n", 0o644)
		lines := slices.DeleteFunc(strings.Split(journal, "\n"), aboutLogin.MatchString)
		l.T.Logf("%s ends with:\n%s", file, strings.Join(lines[max(0, len(lines)-20):], "\n"))
	}
}
