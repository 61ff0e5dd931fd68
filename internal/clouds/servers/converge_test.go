package servers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/servers/shell"
	"devctl/test/program"
)

// recordingSSH connects to nothing. It records the steps whose order matters, and fails at the one in $FAILING.
// Steps that run on all servers at once have no number.
const recordingSSH = `#!/bin/sh
[ "$1" != -G ] || exit 0
shift $(($# - 2))
cat >/dev/null
echo ` + shell.Marker + `
case $2 in
*listener=*) [ "$FAILING $1" != "port 2" ] || echo 'listener=tcp LISTEN 0 5 *:8000 *:* users:(("php",pid=9,fd=3))'; exit ;;
*apt-get*) step=packages ;;
*devctl-trial*) step=trial; [ "$FAILING" = trial ] || printf '%s=ok\n' started signal reload network ;;
*/dev/tcp/*) step=links; [ "$FAILING" != silent ] || echo 198.18.0.11 ;;
*" uninstall "*) step=uninstall-$1 ;;
*"devctld install"*"'network'") step=network ;;
*"devctld install"*"'node'") step=start-$1 ;;
*depot/result*) step=images-$1 ;;
*"systemctl start"*) echo 22; exit ;;
*) exit ;;
esac
echo "$step" >>"$0.log"
[ "$step" != "$FAILING" ]
`

// numbered returns the server that installedAs describes.
func numbered(n int) Server {
	node := api.Identity{
		Stack: "prod", Name: fmt.Sprint("main-", n), Role: api.RoleMain, Zone: "a", Address: fmt.Sprint("198.18.0.1", n),
	}
	return Server{Identity: node, SSH: fmt.Sprint(n), Public: fmt.Sprint("192.0.2.", n), Machine: fmt.Sprint("m", n)}
}

// recordSteps returns a cloud whose servers and gates only record their steps.
func recordSteps(t *testing.T, failing string) (c *Cloud, steps func() string) {
	ssh := filepath.Join(t.TempDir(), "ssh")
	if err := program.Write(ssh, recordingSSH); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", filepath.Dir(ssh)+":"+os.Getenv("PATH"))
	t.Setenv("FAILING", failing)
	steps = func() string {
		text, _ := os.ReadFile(ssh + ".log") // the first step creates it
		return strings.Join(slices.Compact(strings.Fields(string(text))), " ")
	}
	wait := func(name string) Wait {
		return func(_ context.Context, node api.Identity) error {
			step := name + strings.TrimPrefix(node.Name, "main")
			if step == failing {
				return errors.New("refused")
			}
			return os.WriteFile(ssh+".log", []byte(steps()+" "+step+" "), 0o644)
		}
	}
	c = &Cloud{Warn: t.Errorf, AwaitTurn: wait("turn"), Vacate: wait("vacate"), Joined: wait("joined")}
	c.Images = func(context.Context, Server, []string, func(string)) error { return nil }
	return c, steps
}

func TestOrderOfSteps(t *testing.T) {
	const config = `{"ignition": {"version": "3.3.0"}}`
	g := Group{StackID: "id", Config: config, Secrets: config + "\n"} // Ignition merges no text twice
	g.Network = `{"range": "198.18.0.0/24", "endpoint": "198.18.0.10",
		"open": [{"ports": {"first": 8000, "last": 8000}, "from": ["0.0.0.0/0"]}]}`
	const old, away = "old", "away"
	current := g.Wanted().Node
	for name, test := range map[string]struct {
		nodes   []string // what the installed servers have, from main-1
		wanted  []int
		failing string
		steps   string
		problem string
	}{
		"first": {wanted: []int{1}, steps: "packages trial network start-1"},
		"growth": {
			nodes: []string{old}, wanted: []int{1, 2, 3},
			steps: "packages trial network links start-2 joined-2 images-2 start-3 joined-3 images-3 turn-1 start-1 joined-1",
		},
		"exchange": {
			nodes: []string{current, current, current}, wanted: []int{1, 2, 4},
			steps: "packages trial vacate-3 uninstall-3 network links start-4 joined-4 images-4",
		},
		"the new server fails": {
			nodes: []string{old, old, old}, wanted: []int{1, 2, 4}, failing: "packages",
			steps: "packages", problem: "main-4: install packages",
		},
		"its containers fail": {
			nodes: []string{old, old, old}, wanted: []int{1, 2, 4}, failing: "trial",
			steps: "packages trial", problem: "main-4: it cannot run the stack",
		},
		"a port was taken since the preview": {
			nodes: []string{current, current, current}, wanted: []int{1, 2, 3}, failing: "port",
			problem: "main-2: no firewall was changed: php listens on port 8000/tcp",
		},
		"that happens on a new server": {
			nodes: []string{current}, wanted: []int{1, 2, 3}, failing: "port",
			steps: "packages trial", problem: "main-2: no firewall was changed",
		},
		"a link is closed": {
			nodes: []string{old}, wanted: []int{1, 2, 3}, failing: "silent", steps: "packages trial network links",
			problem: "between main-1 (192.0.2.1) and main-2 (192.0.2.2), or between main-1 (192.0.2.1) and main-3 (192.0.2.3): open UDP",
		},
		"the old server is needed": {
			nodes: []string{old, old, old}, wanted: []int{1, 2, 4}, failing: "vacate-3",
			steps: "packages trial", problem: "main-3: refused",
		},
		"an upgrade fails": {
			nodes: []string{old, old, old}, wanted: []int{1, 2, 3}, failing: "joined-1",
			steps: "network turn-1 start-1", problem: "main-1: refused",
		},
		"an upgrade continues": {
			nodes: []string{old, unfinished, current}, wanted: []int{1, 2, 3},
			steps: "network turn-2 start-2 joined-2 turn-1 start-1 joined-1",
		},
		"an unfinished server is needed": {
			nodes: []string{old, unfinished, current}, wanted: []int{1, 2, 3}, failing: "turn-2",
			steps: "network", problem: "main-2: refused",
		},
		"one is unfinished, and one is away": {
			nodes: []string{unfinished, old, away}, wanted: []int{1, 2, 3},
			failing: "turn-1", steps: "network", problem: "main-1: refused",
		},
		"one does not answer SSH, but still votes": {
			nodes: []string{unfinished, current, away}, wanted: []int{1, 2, 3},
			steps: "network turn-1 start-1 joined-1",
		},
		"the only one is unfinished": {nodes: []string{unfinished}, wanted: []int{1}, steps: "network start-1 joined-1"},
		"the third one may have joined": {
			nodes: []string{current, current, ""}, wanted: []int{1, 2, 3},
			steps: "packages trial network links turn-3 start-3 joined-3 images-3",
		},
		"the second one may have joined": {
			nodes: []string{current, ""}, wanted: []int{1, 2, 3},
			steps: "packages trial network links start-2 joined-2 images-2 start-3 joined-3 images-3",
		},
		"one is away":          {nodes: []string{current, current, away}, wanted: []int{1, 2, 3}, steps: "network"},
		"the only one is away": {nodes: []string{away}, wanted: []int{1}, problem: "SSH does not reach main-1"},
	} {
		t.Run(name, func(t *testing.T) {
			c, steps := recordSteps(t, test.failing)
			g.Servers = lists.Map(test.wanted, numbered)
			for _, s := range g.Servers {
				c.reports.Store(s.SSH, plain())
			}
			var last State
			for i, node := range test.nodes {
				s, r := numbered(i+1), installedAs(i+1, "node="+node)
				if node == away {
					r = report{err: shell.ErrUnreachable}
				}
				c.reports.Store(s.SSH, r)
				last.Installed = append(last.Installed, s)
			}
			_, err := c.Converge(t.Context(), g, last, func(string) {})
			if (err == nil) != (test.problem == "") || !strings.Contains(fmt.Sprint(err), test.problem) {
				t.Errorf("got the error %v, want %q", err, test.problem)
			}
			if got := steps(); got != test.steps {
				t.Errorf("the steps are\n%s\nwant\n%s", got, test.steps)
			}
		})
	}
}

func TestImagesThatCannotBeBuilt(t *testing.T) {
	c, steps := recordSteps(t, "")
	refusal := errors.New("no emulator")
	c.CheckImages = func(context.Context, []string) error { return refusal }
	c.reports.Store("1", plain())
	_, err := c.Converge(t.Context(), Group{Servers: []Server{numbered(1)}}, State{}, func(string) {})
	if !errors.Is(err, refusal) || steps() != "" {
		t.Errorf("the error is %v, after the steps %q", err, steps())
	}
}
