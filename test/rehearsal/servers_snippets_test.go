package rehearsal

import (
	"strings"

	"devctl/ignition/ignitiontest"
	"devctl/test/rehearsal/network"
)

// overDebian replaces a file of Debian, and changes one of its units. The sysctl is one of the server's own network.
const overDebian = `variant: fcos
version: 1.6.0
storage:
  directories: [{path: /srv/team, mode: 0750, user: {name: nobody}}]
  files:
    - {path: /etc/issue, contents: {inline: Our server}}
    - {path: /etc/sysctl.d/90-team.conf, contents: {inline: net.ipv4.tcp_fin_timeout = 45}}
  links: [{path: /srv/team/agent, target: /usr/local/bin/company-agent}]
systemd:
  units:
    - name: ssh.service
      dropins: [{name: team.conf, contents: "[Service]\nLimitNOFILE=4321\n"}]
`

// Commands that show what the snippets do to a server.
const (
	lastAgentLine = "journalctl --output=cat --identifier=company-agent | tail -n 1"
	limitOfSSH    = "grep -c 'open files *4321 ' /proc/$(systemctl show --property=MainPID --value ssh)/limits || true"
	snippetTraces = `cat /etc/issue; ls /srv /usr/local/bin /usr/local/share/ca-certificates /etc/sysctl.d
find /etc/systemd/system -name 'company*' -o -name 'ssh.service*' -o -name '*snippets*' | sort
systemctl list-units --all --plain --no-legend 'company*' '*snippets*'`
)

// changeSnippets adds, breaks, changes and removes the snippets of docs/guides/butane.md on three servers.
func (s *shop) changeSnippets() {
	guide := ignitiontest.ReadGuide(s.T, "../../docs/guides/butane.md")
	for name, text := range guide.Files {
		s.Write("stacks/"+name, text)
	}
	s.Write("stacks/debian.bu", overDebian)
	useAgent := func(script string) { s.Write("stacks/agent.bu", guide.Agent(s.T, network.Gateway, script)) }
	before := map[string]string{}
	for name, server := range s.nodes {
		before[name] = s.Sh(server, snippetTraces)
	}

	useAgent("echo first; exec sleep infinity")
	s.set("butane", map[string][]string{"all": {"company-ca.bu", "debian.bu"}, "worker": {"agent.bu"}})
	s.must("up")
	s.serversPrint(lastAgentLine, "first")
	s.serversPrint(guide.CountTrusted(), "1")
	s.serversPrint(limitOfSSH, "1")
	s.serversPrint("cat /etc/issue", "Our server")
	s.serversPrint("cat /proc/sys/net/ipv4/tcp_fin_timeout", "45")
	s.serversPrint("stat -c '%U %a' /srv/team", "nobody 750")

	useAgent("echo no licence; exit 3")
	for range 2 { // trying again must not take it to the next server
		said, err := s.run("up")
		s.wantRefusal(said, err, "main-1", "company-agent.service", "no licence")
	}
	for _, name := range []string{"main-2", "main-3"} {
		if line := s.Sh(s.nodes[name], lastAgentLine); line != "first" {
			s.T.Errorf("the agent on %s has logged %q", name, line)
		}
	}

	useAgent("echo second; exec sleep infinity")
	s.must("up")
	s.serversPrint(lastAgentLine, "second")

	s.set("butane", nil)
	s.must("up")
	s.serversPrint(guide.CountTrusted(), "0")
	s.serversPrint(limitOfSSH, "0")
	for name, server := range s.nodes {
		if now := s.Sh(server, snippetTraces); now != before[name] {
			s.T.Errorf("%s differs from before the snippets: %q", name, changedLines(before[name], now))
		}
	}
}

// serversPrint checks the output of a script on each server.
func (s *shop) serversPrint(script, want string) {
	s.T.Helper()
	for name, server := range s.nodes {
		if got := strings.TrimSpace(s.Sh(server, script)); got != want {
			s.T.Errorf("on %s, `%s` prints %q, want %q", name, script, got, want)
		}
	}
}
