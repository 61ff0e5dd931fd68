package commands_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/commands"
)

func TestMistakesOnTheCommandLine(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		args string
		want string // part of the message
	}{
		{"upp", `unknown command "upp" for "devctl"; did you mean "up"?`},
		{"statsu", `did you mean "status"?`},
		{"dest", `did you mean "destroy"?`},
		{"frobnicate", `unknown command "frobnicate" for "devctl"` + "\n"},
		{"ps", `did you mean "status"?`},
		{"validate", `did you mean "config check"?`},
		{"stack new", `did you mean "init"?`},
		{"help statsu", `did you mean "status"?`},
		{"stack", "devctl stack needs a subcommand: delete, export, import, init, list, passphrase, repair, select, start, stop, unlock"},
		{"stack lst", `unknown command "lst" for "devctl stack"; did you mean "list"?`},
		{"render", "devctl render needs a subcommand: butane, ignition, units"},
		{"render unit", `unknown command "unit" for "devctl render"; did you mean "units"?`},
		{"config chekc", `did you mean "check"?`},
		{"status --jsno", `unknown flag --jsno of "devctl status"`},
		{"status --wacth", `unknown flag --wacth of "devctl status"; did you mean "--watch"?`},
		{"status -Z", `unknown flag -Z of "devctl status"`},
		{"status -o jsno", `--output does not take "jsno": use table, json, yaml`},
		{"destroy --yes -C no/such/folder", "--project-dir needs a folder that exists: "},
		{"status extra", `unexpected argument "extra": usage: devctl status [flags]`},
		{"up --timeout soon", `--timeout does not take "soon": use a duration, for example 90s or 5m` + "\n"},
		{"deploy --timeout 0s", `--timeout does not take "0s": use a duration above zero, for example 5m`},
		{"up --yes --timeout -5m", `--timeout does not take "-5m0s": use a duration above zero`},
		{"up --yes=perhaps", `--yes does not take "perhaps": use true or false` + "\n"},
		{"logs data-1 -n many", `--lines does not take "many": use a whole number` + "\n"},
		{"up --stack", `--stack needs a value`},
		{"render units --role maim", `--role does not take "maim": use main, worker, data; did you mean "main"?`},
		{"render units --node data-9", `stack "local" has no node "data-9"; did you mean "data-1"?`},
		{"render ignition --role main --node data-1", `--role does not take "main": data-1 is a data node`},
		{"config check nowhere.yaml", "read spec: open nowhere.yaml: no such file or directory"},
		{"logs data-9", `neither a node nor a unit "data-9"; did you mean "data-1"? (nodes: main-1, main-2,`},
		{"ssh", "NODE is missing: usage: devctl ssh NODE"},
		{"ssh dta-1", `stack "local" has no node "dta-1"; did you mean "data-1"?`},
		{"exec data-1", "node or command is missing"},
		{"exec data-1 --", "node or command is missing"},
		{"restart wiki", `did you mean "devctl service restart wiki"?`},
		{"restart", `did you mean "service restart"?`},
		{"logs reds-1", `neither a node nor a unit "reds-1"; did you mean "redis-1`},
		{"logs data-1 -n -3", `--lines does not take "-3"`},
		{"completion bas", `no completion for "bas"; did you mean "bash"?`},
		{"redis", "devctl redis needs a subcommand: "},
		{"redis -o xml GET k", `--output does not take "xml"`},
		{"redis send", "COMMAND is missing"},
		{"destroy", "devctl destroy needs confirmation, and there is no terminal: use --yes or set DEVCTL_YES=true"},
		{"up", "use --yes or set DEVCTL_YES=true"},
		{"roll", "use --yes or set DEVCTL_YES=true"},
		{"refresh", "use --yes or set DEVCTL_YES=true"},
	} {
		t.Run(tc.args, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			r := w.Run(strings.Fields(tc.args)...).Want(t, cmdutil.ExitUsage, tc.want, "next: devctl")
			if r.Out != "" {
				t.Errorf("stdout %q", r.Out)
			}
			if w.Touched() {
				t.Error("something was touched")
			}
		})
	}
}

func TestBadEnvironment(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Environ["DEVCTL_YES"] = "sure"
	w.Run("destroy").Want(t, cmdutil.ExitUsage, `the environment variable DEVCTL_YES does not take "sure": use true or false`)
}

func TestFlagsComeBeforeTheEnvironment(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.alpha.yaml", strings.Replace(clitest.LocalSpec, "local\n", "local\n  devctl:network: {cidr: 198.18.1.0/24}\n", 1))
	w.Environ["DEVCTL_STACK"] = "alpha"
	w.Run("config", "check").Want(t, 0, "the spec of stack alpha is valid")
	w.Run("config", "check", "-s", "local").Want(t, 0, "the spec of stack local is valid")
	w.Run("--stack=local", "config", "check").Want(t, 0, "the spec of stack local is valid")
}

func allCommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		all = append(all, allCommands(sub)...)
	}
	return all
}

func TestEveryCommandExplainsItself(t *testing.T) {
	t.Parallel()
	for _, cmd := range allCommands(commands.NewRootCommand(clitest.NewWorld(t).Session)) {
		path := cmd.CommandPath()
		if cmd.Short == "" || cmd.Long == "" || cmd.Example == "" {
			t.Errorf("%s lacks Short, Long or Example", path)
		}
		if strings.HasSuffix(cmd.Short, ".") {
			t.Errorf("%s: Short ends in a full stop", path)
		}
		for line := range strings.Lines(cmd.Long + "\n" + cmd.Example) {
			if len([]rune(strings.TrimRight(line, "\n"))) > 120 {
				t.Errorf("%s: a line of the help is longer than 120 characters: %q", path, line)
			}
		}
		if cmd.RunE == nil {
			t.Errorf("%s does nothing", path)
		}
	}
}

// TestShorthandsMeanOneThing checks that a shorthand has the same meaning everywhere.
func TestShorthandsMeanOneThing(t *testing.T) {
	t.Parallel()
	meaning := map[string]string{}
	for _, cmd := range allCommands(commands.NewRootCommand(clitest.NewWorld(t).Session)) {
		cmd.InitDefaultHelpFlag()
		for _, shorthand := range "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ" {
			f := cmd.Flags().ShorthandLookup(string(shorthand))
			if f == nil {
				continue
			}
			if was := meaning[f.Shorthand]; was != "" && was != f.Name {
				t.Errorf("%s: -%s is --%s, elsewhere --%s", cmd.CommandPath(), f.Shorthand, f.Name, was)
			}
			meaning[f.Shorthand] = f.Name
		}
	}
}

func TestHelp(t *testing.T) {
	t.Parallel()
	for _, cmd := range allCommands(commands.NewRootCommand(clitest.NewWorld(t).Session)) {
		path := strings.Fields(cmd.CommandPath())[1:]
		t.Run(cmd.CommandPath(), func(t *testing.T) {
			t.Parallel()
			r := clitest.NewWorld(t).Run(append(path, "--help")...).Want(t, 0)
			if r.Err != "" {
				t.Errorf("stderr %q", r.Err)
			}
			clitest.Golden(t, "help/"+strings.Join(append([]string{"devctl"}, path...), "-")+".txt", r.Out)
			viaHelp := clitest.NewWorld(t).Run(append([]string{"help"}, path...)...).Want(t, 0)
			if d := cmp.Diff(r.Out, viaHelp.Out); d != "" && !cmd.Hidden {
				t.Errorf("devctl help %s differs:\n%s", strings.Join(path, " "), d)
			}
		})
	}
	bare := clitest.NewWorld(t).Run().Want(t, 0)
	if d := cmp.Diff(clitest.NewWorld(t).Run("--help").Out, bare.Out); d != "" {
		t.Error(d)
	}
}

func TestCompletion(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		args string // the last word is completed; _ is an empty one
		want string // candidates without descriptions
	}{
		{"__complete --stack _", "alpha local"},
		{"__complete ssh _", "main-1 main-2 main-3 worker-1 worker-2 data-1 data-2 data-3"},
		{"__complete ssh da", "data-1 data-2 data-3"},
		{"__complete ssh main-1 _", ""},
		{"__complete exec _", "main-1 main-2 main-3 worker-1 worker-2 data-1 data-2 data-3"},
		{"__complete logs red", "redis-1.service redis-2.service redis-3.service"},
		{"__complete logs data-1 hap", "haproxy.service"},
		{"__complete render units --role _", "main worker data"},
		{"__complete render units --node wor", "worker-1 worker-2"},
		{"__complete status -o _", "table json yaml"},
		{"__complete completion _", "bash zsh fish powershell"},
		{"__complete stack l", "list"},
	} {
		t.Run(tc.args, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Write("stacks/Pulumi.alpha.yaml", clitest.LocalSpec)
			args := strings.Fields(tc.args)
			if args[len(args)-1] == "_" {
				args[len(args)-1] = ""
			}
			r := w.Run(append([]string{args[0], "-C", w.Dir}, args[1:]...)...).Want(t, 0)
			var got []string
			for line := range strings.Lines(r.Out) {
				if word, _, _ := strings.Cut(strings.TrimRight(line, "\n"), "\t"); word != "" && word[0] != ':' {
					got = append(got, word)
				}
			}
			if strings.Join(got, " ") != tc.want {
				t.Errorf("offers %q, want %q", strings.Join(got, " "), tc.want)
			}
		})
	}
}

// TestCompletionInBash tests a bash without the package bash-completion, and one that loads that package first.
func TestCompletionInBash(t *testing.T) {
	t.Parallel()
	script := clitest.NewWorld(t).Run("completion", "bash").Want(t, 0).Out
	const ask = `
devctl() { [ "$*" = "__complete --stack=aws st" ] && printf 'stack\nstatus\n:4\n'; }
COMP_WORDS=(devctl --stack = aws st) COMP_CWORD=4 COMP_LINE="devctl --stack=aws st" COMP_POINT=21 COMP_TYPE=63
__start_devctl
echo "${COMPREPLY[*]}$by"
`
	for before, want := range map[string]string{
		"": "stack status\n",
		"_get_comp_words_by_ref() { by=' by the package'; cur=st words=(devctl --stack=aws st) cword=2; }\n": "stack status by the package\n",
	} {
		cmd := exec.CommandContext(t.Context(), "bash", "--norc", "--noprofile", "-c", before+script+ask)
		out, err := cmd.Output()
		if got := string(out); got != want {
			t.Errorf("%q: got %q, want %q (%v)", before, got, want, err)
		}
	}
}

func TestCompletionScripts(t *testing.T) {
	t.Parallel()
	for _, shell := range []string{"bash", "zsh", "fish", "powershell"} {
		r := clitest.NewWorld(t).Run("completion", shell).Want(t, 0)
		if !strings.Contains(r.Out, "devctl") || r.Err != "" {
			t.Errorf("%s: %d bytes, stderr %q", shell, len(r.Out), r.Err)
		}
	}
}
