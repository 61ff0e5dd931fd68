package rehearsal

import (
	"bufio"
	"errors"
	"fmt"
	"net/url"
	"os/exec"
	"slices"
	"strings"

	"devctl/api"
	"devctl/test/poll"
	"devctl/test/program"
)

// person has an access file and an SSH key, but not the stack's state.
type person struct {
	*scenario
	file string
	env  []string
}

func (s *scenario) grant(name, validity string) person {
	key, agent := s.StartAgent(name)
	p := person{s, name + ".json", []string{agent, "DEVCTL_HOME=" + s.T.TempDir()}}
	s.Write(name+".pub", key)
	s.writeAccess(name, "--role", "admin", "--for", validity, "--ssh-key", name+".pub")
	return p
}

// shell runs a script with `devctl ssh`.
func (p person) shell(node, script string) *exec.Cmd {
	cmd := p.Command("--access", p.file, "ssh", node)
	cmd.Env, cmd.Stdin = slices.Concat(cmd.Env, p.env), strings.NewReader(script)
	return cmd
}

func (p person) becomesRoot(node string) {
	poll.Until(p.T, p.file+" on "+node, func() error {
		said, err := p.shell(node, "id -un").CombinedOutput()
		return errors.Join(wantText(string(said), nil, "root\n"), err)
	})
}

// ssh runs a command on a main node without devctl, and so without the controllers.
func (p person) ssh(address, command string) error {
	argv := slices.Concat(p.Env, p.env, []string{"ssh", "-F", "none", "-o", "BatchMode=yes", "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "core@" + address, command})
	_, err := program.Output("env", argv...)
	return err
}

func (p person) isRefused(address string) {
	poll.Until(p.T, "the end of the key in "+p.file, func() error {
		if err := p.ssh(address, "true"); err == nil || !strings.Contains(err.Error(), "Permission denied") {
			return fmt.Errorf("the login ends with %v", err)
		}
		return nil
	})
}

// sshKeys gives one admin a key that is revoked, and another one a key that expires while etcd is down.
func (s *scenario) sshKeys() {
	owner, alice, before := person{scenario: s}, s.grant("alice", "2h"), s.waitHealthy()
	var mains []string
	for _, controller := range readOutputs(s.Lab).API {
		parsed, err := url.Parse(controller)
		s.Check(err)
		mains = append(mains, parsed.Hostname())
	}
	for _, n := range before.Nodes {
		alice.becomesRoot(n.Name)
	}

	s.loseNodes(before.Endpoint.Holder, s.volumeNode())
	for _, n := range s.waitHealthy().Nodes {
		if !hasMachine(before, n.ID) {
			alice.becomesRoot(n.Name)
		}
	}

	before = s.waitHealthy()
	bob := s.grant("bob", "1m")
	poll.Until(s.T, "the short key", func() error { return owner.ssh(mains[0], "grep ' bob$' .ssh/authorized_keys.d/devctl") })
	for _, main := range mains {
		s.Check(owner.ssh(main, "sudo systemctl stop etcd"))
	}
	s.Check(owner.ssh(mains[0], "sudo systemctl restart --no-block devctl-agent"))
	bob.isRefused(mains[0])
	for _, main := range mains {
		s.Check(alice.ssh(main, "sudo systemctl start --no-block etcd"))
	}
	s.waitHealthy()

	session := alice.shell(fmt.Sprint("main-", s.mains), "echo open; exec sleep infinity")
	out, err := session.StdoutPipe()
	s.Check(errors.Join(err, session.Start()))
	line, err := bufio.NewReader(out).ReadString('\n')
	s.Check(wantText(line, err, "open\n"))
	s.Devctl("access", "revoke", "alice")
	for _, main := range mains {
		alice.isRefused(main)
	}
	if err := session.Wait(); err == nil {
		s.T.Error("the open session has ended without an error")
	}
	after := s.waitFor("the keys on all nodes", func(st api.Status) bool {
		return len(st.Nodes) == s.nodes() && !strings.Contains(strings.Join(st.Problems, ""), "SSH")
	})
	for _, n := range after.Nodes {
		if keys := s.Devctl("exec", n.Name, "--", "cat", "/home/core/.ssh/authorized_keys.d/devctl"); keys != "" || !hasMachine(before, n.ID) {
			s.T.Errorf("%s has another machine, or still has keys: %q", n.Name, keys)
		}
	}
}
