package servers

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/servers/shell"
	"devctl/internal/network/hostnet"
	"devctl/stacks"
	"devctl/units"
)

// plain returns the report of a fresh Debian. The given lines win.
func plain(lines ...string) report {
	r := parseReport(strings.Join(lines, "\n") + `
system=debian 12
processor=x86_64
hardware=new
time=1000
memory=2000000
disk= 9000000
has=systemd
route=default
route=203.0.113.0/24
listener=tcp LISTEN 0 128 0.0.0.0:22 0.0.0.0:* users:(("sshd",pid=7,fd=3))
packaged=7`)
	r.asked, r.answered = time.Unix(1000, 0), time.Unix(1001, 0)
	return r
}

// installedAs returns the report of the node with this number.
func installedAs(n int, lines ...string) report {
	owner := fmt.Sprintf("STACK=prod\nSTACK_ID=id\nNODE=main-%d\nMACHINE=m%[1]d\nhardware=h%[1]d", n)
	return plain(append(lines, owner)...)
}

func TestSurvey(t *testing.T) {
	t.Parallel()
	const onEtcdPort = `listener=tcp LISTEN 0 511 [::]:2379 [::]:* users:(("nginx",pid=9,fd=6))`
	dead := report{err: shell.ErrUnreachable}
	for name, test := range map[string]struct {
		second, third report // the second is unchanged by default
		renamed       bool   // the spec has another ssh for the third
		replaced      bool
		problems      []string
		warning       string
	}{
		"unchanged":     {third: installedAs(3, onEtcdPort)},
		"other name":    {third: installedAs(3), renamed: true},
		"away":          {third: dead, warning: "main-3 is away"},
		"reinstalled":   {third: plain("hardware=h3"), replaced: true},
		"other machine": {third: plain(), renamed: true, replaced: true},
		"mistyped":      {third: dead, renamed: true, problems: []string{"main-3: no connection"}},
		"login refused": {third: report{err: errors.New("refuses your keys")}, problems: []string{"refuses your keys"}},
		"other stack":   {third: installedAs(3, "STACK=blog"), problems: []string{`belongs to stack "blog"`}},
		"other state":   {third: installedAs(3, "STACK_ID=x"), problems: []string{"another state"}},
		"other node":    {third: installedAs(1), problems: []string{"is main-1 of this stack"}},
		"came back":     {third: installedAs(3, "MACHINE=old"), problems: []string{"before its replacement"}},
		"port taken":    {third: installedAs(3, onEtcdPort, "packaged=9"), problems: []string{"port 2379/tcp"}},
		"listed twice":  {second: plain(), third: plain(), problems: []string{"same machine as main-2"}},
		"two lost":      {second: plain("hardware=h2"), third: plain(), problems: []string{"quorum without main-2, main-3"}},
		"mixed": {
			third:    plain("processor=aarch64"),
			problems: []string{"main-3: has an arm64 processor, but the spec is for amd64: all servers of a stack need the same"},
		},
		"Ubuntu": {
			third: plain("system=ubuntu 26.04"), replaced: true,
			warning: "main-3 runs Ubuntu 26.04, on which devctl is untested",
		},
		"clashes": {
			third: plain("system=ubuntu 22.04", "processor=riscv64", "time=1100", "memory=500000", "disk=1024",
				"rival=docker.service", "has=ufw", "has=containers", "route=198.18.0.0/16", onEtcdPort),
			problems: []string{"Debian 12 or 13", "x86-64", "by 1m39s", "488 MiB of memory", "1 MiB free", "--now docker.service",
				"ufw disable", "podman system reset", "devctl:network.cidr", "nginx listens on port 2379/tcp"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			spec, err := stacks.Parse("spec", []byte(`config: {"devctl:provider": servers, "devctl:servers":
  {main-1: {ssh: 203.0.113.1}, main-2: {ssh: 203.0.113.2}, main-3: {ssh: 203.0.113.3}}}`), "prod")
			if err != nil {
				t.Fatal(err)
			}
			if test.second.system == "" {
				test.second = installedAs(2)
			}
			var warned string
			c := &Cloud{Warn: func(format string, args ...any) { warned += fmt.Sprintf(format, args...) }}
			last := State{Installed: Of(spec), Formed: true}
			for i, r := range []report{installedAs(1), test.second, test.third} {
				c.reports.Store(last.Installed[i].SSH, r)
				last.Installed[i].Machine = fmt.Sprint("m", i+1)
			}
			if test.renamed {
				last.Installed[2].SSH = "old-name"
			}
			err = c.Survey(t.Context(), spec, "id", last)
			for _, problem := range test.problems {
				if !strings.Contains(fmt.Sprint(err), problem) {
					t.Errorf("the error lacks %q: %v", problem, err)
				}
			}
			if len(test.problems) > 0 {
				return
			}
			if !strings.Contains(warned, test.warning) || (warned == "") != (test.warning == "") {
				t.Errorf("got the warning %q, want %q", warned, test.warning)
			}
			replaced, away := spec.Servers["main-3"].Machine != "m3", slices.Contains(spec.Away, "main-3")
			if err != nil || replaced != test.replaced || away != test.third.away() {
				t.Errorf("error %v, replaced %v, away %v", err, replaced, away)
			}
		})
	}
}

func TestFirewallExposesNoOtherProgram(t *testing.T) {
	t.Parallel()
	spec, err := stacks.Parse("spec", []byte(`config: {"devctl:provider": servers, "devctl:servers": {main-1: {ssh: 203.0.113.1}},
  "devctl:endpoint": {portCidrs: {8000: [0.0.0.0/0], 8001: [192.0.2.0/24, 198.51.100.0/24], 514/udp: [192.0.2.0/24]}}}`), "prod")
	if err != nil {
		t.Fatal(err)
	}
	spec.Published, spec.PublishedUDP, spec.UsesUDP = []int{8000, 8001, 8002}, []int{514}, true

	// hasOpen returns the lines of a server whose firewall lets these clients reach a TCP port.
	hasOpen := func(port int, from ...string) []string {
		network := hostnet.Network{Open: []hostnet.Opening{{Ports: api.PortRange{First: port, Last: port}, From: from}}}
		rules, _ := lists.Find(network.Files(hostnet.Server{}, nil), func(f api.File) bool { return path.Ext(f.Path) == ".nft" })
		return lists.Map(strings.Split(rules.Content, "\n"), func(line string) string { return "rule=" + line })
	}
	for name, test := range map[string]struct {
		protocol  string
		port      int
		unit      string
		rules     []string
		isRefused bool
	}{
		"a program from a shell":      {protocol: "tcp", port: 8000, isRefused: true},
		"the user's own unit":         {protocol: "tcp", port: 8000, unit: "app-old.service", isRefused: true},
		"UDP":                         {protocol: "udp", port: 514, isRefused: true},
		"the other protocol":          {protocol: "udp", port: 8000},
		"a port that stays closed":    {protocol: "tcp", port: 8002},
		"the proxy":                   {protocol: "tcp", port: 8000, unit: units.ServicesProxyName},
		"the relay":                   {protocol: "udp", port: 514, unit: units.RelayName},
		"the controller":              {protocol: "tcp", port: api.ControllerPort, unit: units.ControllerName},
		"a port that is already open": {protocol: "tcp", port: 8001, rules: hasOpen(8001, "198.51.100.0/24", "192.0.2.0/24")},
		"fewer clients":               {protocol: "tcp", port: 8001, rules: hasOpen(8001, hostnet.Anywhere)},
		"more clients":                {protocol: "tcp", port: 8001, rules: hasOpen(8001, "192.0.2.0/24"), isRefused: true},
	} {
		t.Run(name, func(t *testing.T) {
			line := fmt.Sprintf(`listener=%s LISTEN 0 5 0.0.0.0:%d 0.0.0.0:* users:(("php",pid=9,fd=3))`, test.protocol, test.port)
			c := &Cloud{}
			c.reports.Store("203.0.113.1", installedAs(1, append(test.rules, line, "unit=9 "+test.unit)...))
			last := State{Installed: Of(spec), Formed: true}
			last.Installed[0].Machine = "m1"

			want := "<nil>"
			if test.isRefused {
				want = fmt.Sprintf("main-1: php listens on port %d/%s", test.port, test.protocol)
			}
			if err := c.Survey(t.Context(), spec, "id", last); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		})
	}
}

func TestCheckGone(t *testing.T) {
	t.Parallel()
	c := &Cloud{}
	var all []Server
	for i, r := range []report{plain(), {err: shell.ErrUnreachable}, installedAs(3, "STACK=blog"), installedAs(4)} {
		all = append(all, numbered(i+1))
		c.reports.Store(all[i].SSH, r)
	}
	if err := c.CheckGone(t.Context(), all[:3]); err != nil {
		t.Error(err)
	}
	if err := c.CheckGone(t.Context(), all); !strings.Contains(fmt.Sprint(err), "still runs on main-4,") {
		t.Errorf("with a server that runs the stack: %v", err)
	}
}

func TestLostServerGetsAnotherID(t *testing.T) {
	t.Parallel()
	spec, err := stacks.Parse("spec", []byte(`config: {"devctl:provider": servers, "devctl:servers": {main-1: {ssh: 203.0.113.1}}}`), "prod")
	if err != nil {
		t.Fatal(err)
	}
	first, _ := plain().identify(spec, "id", numbered(4), Server{}, nil)
	again, problems := plain().identify(spec, "id", numbered(4), Server{}, []Server{{Machine: first}})
	if again == first || again == "" {
		t.Errorf("after its uninstall, the server gets the ID %q of its lost node %q: %q", again, first, problems)
	}
}

func TestSurveyNamesTheArchitecture(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ key, processor, want string }{
		{"", "aarch64", "write `devctl:architecture: arm64`"},
		{`, "devctl:architecture": arm64`, "x86_64", "write `devctl:architecture: amd64`"},
		{`, "devctl:architecture": arm64`, "aarch64", "<nil>"},
	} {
		const text = `config: {"devctl:provider": servers, "devctl:servers": {main-1: {ssh: 203.0.113.1}}%s}`
		spec, err := stacks.Parse("spec", fmt.Appendf(nil, text, test.key), "prod")
		if err != nil {
			t.Fatal(err)
		}
		c := &Cloud{}
		c.reports.Store("203.0.113.1", plain("processor="+test.processor))
		if err := c.Survey(t.Context(), spec, "id", State{}); !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%+v: the error is %v", test, err)
		}
	}
}
