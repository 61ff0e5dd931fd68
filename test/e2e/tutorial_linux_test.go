package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/test/poll"
	"devctl/test/program"
)

var (
	// pageBlock is a fenced block with the line before it.
	pageBlock = regexp.MustCompile("(?m)(^.*\n\n)?^```(\\w*)\n((?s:.*?))^```\n")
	// onlyReads matches the commands that a reader can repeat until the stack has caught up.
	onlyReads = regexp.MustCompile(`^(curl https\S+|devctl (status|chaos|logs \w+|postgres list))$`)
	// varying matches what differs between runs: times, networks, IDs, the counts of probes, and durations.
	varying = regexp.MustCompile(`\d\d:\d\d:\d\d|198\.18\.\d+|\b[0-9a-f]{12}\b|of \d+$|\b(\d+ \d+ )?(\d[\d.]*m?[ms])+\b`)
)

// reader follows the tutorial.
type reader struct {
	*stack
	cwd    string
	system string // replaces the folders that `devctl trust` changes
}

// TestTutorial makes the edits of docs/start.md, runs its commands, and compares their output with the page.
func TestTutorial(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/start.md")
	if err != nil {
		t.Fatal(err)
	}
	home := t.TempDir()
	r := &reader{stack: newStack(t, "e2etutorial", "198.18.107.0/24"), cwd: "../..", system: t.TempDir()}
	program.Must(t, "cp", "-a", "/etc", r.system)
	// This machine may have a real reader's stack.
	renamed := strings.NewReplacer("examples/shop", "examples/shop", "shop", r.name, "~/", home+"/").Replace(string(page))
	for _, block := range pageBlock.FindAllStringSubmatch(renamed, -1) {
		switch intro, language, text := block[1], block[2], block[3]; language {
		case "diff":
			r.edit(t, mustFind(t, `[\w./]+\.yaml`, intro), text)
		case "console":
			for _, step := range strings.Split("\n"+text, "\n$ ")[1:] {
				command, shown, _ := strings.Cut(step, "\n")
				if command == "devctl destroy" {
					r.finish(t)
				}
				r.follow(t, command, shown)
			}
		default:
			t.Fatalf("use console or diff for this block, so that it is tested:\n%s", text)
		}
	}
	if left := r.labelled(t); len(left) > 0 {
		t.Errorf("the tutorial leaves %q", left)
	}
}

func (r *reader) edit(t *testing.T, file, diff string) {
	t.Helper()
	var before, after string
	for line := range strings.Lines(diff) {
		if line[0] != '+' {
			before += line[1:]
		}
		if line[0] != '-' {
			after += line[1:]
		}
	}
	text := r.read(t, file)
	if strings.Count(text, before) != 1 {
		t.Fatalf("%s must have %q once:\n%s", file, before, text)
	}
	r.write(t, file, strings.Replace(text, before, after, 1))
}

func (r *reader) follow(t *testing.T, command, shown string) {
	t.Helper()
	if dir, ok := strings.CutPrefix(command, "cd "); ok {
		r.cwd, r.dir = dir, dir
		return
	}
	if onlyReads.MatchString(command) {
		poll.Until(t, command, func() error {
			out, err := r.shell(t, command)
			if err != nil {
				return err
			}
			return compareOutput(out, shown)
		})
		return
	}
	out, err := r.shell(t, command)
	if err != nil {
		t.Fatalf("%s: %v", command, err)
	}
	note(t, "$ %s\n%s", command, out)
	if err := compareOutput(out, shown); err != nil {
		t.Errorf("%s: %v", command, err)
	}
	if command == "devctl init" { // another test may want the network that it has chosen
		r.editSpec(t, mustFind(t, `198\S+`, r.read(t, r.specFile())), r.cidr)
	}
}

// withOwnSystem runs the command $1 with the home folder $0, and with the /etc and the certificates in there.
const withOwnSystem = `export HOME=$0; mkdir -p ~/certificates
mount --bind ~/etc /etc; mount --bind ~/certificates /usr/local/share/ca-certificates
curl() { env -i curl --silent --show-error --max-time 60 "$@"; }
eval "$1"`

// shell runs a command line, and confirms its questions.
func (r *reader) shell(t *testing.T, command string) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), commandTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", command)
	if strings.HasPrefix(command, "curl") || strings.HasPrefix(command, "devctl trust") {
		cmd = exec.CommandContext(ctx, "unshare", "--mount", "bash", "-ec", withOwnSystem, r.system, command)
	}
	path := filepath.Dir(r.binary) + ":" + os.Getenv("PATH")
	cmd.Env = append(os.Environ(), "PATH="+path, "DEVCTL_HOME="+r.home, "DEVCTL_YES=true")
	cmd.Dir, cmd.WaitDelay = r.cwd, 20*time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w\n%s", err, out)
	}
	return string(out), nil
}

// compareOutput checks that the output has the shown lines in their order. In a line, … stands for any text.
func compareOutput(out, shown string) error {
	plain := func(line string) string {
		return varying.ReplaceAllString(strings.Join(strings.Fields(line), " "), "N")
	}
	rest := strings.Split(out, "\n")
	for line := range strings.Lines(shown) {
		if plain(line) == "…" {
			continue
		}
		want := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(plain(line)), "…", ".*") + "$")
		at := slices.IndexFunc(rest, func(got string) bool { return want.MatchString(plain(got)) })
		if at < 0 {
			return fmt.Errorf("the page shows %q, but the output is:\n%s", line, out)
		}
		rest = rest[at+1:]
	}
	return nil
}

func TestTutorialComparesOutput(t *testing.T) {
	t.Parallel()
	const out = "10:00:01 Deployed in 1m05s\nweb  2/2  worker-1\npostgres  17  3  2.5s  1 of 14\n"
	for shown, matches := range map[string]bool{
		"…\n11:11:11 Deployed in 3.1s\n…\nweb 2/2 …": true,
		"postgres 178 18 24.4s 1 of 161":             true,
		"postgres 178 18 24.4s 0 of 161":             false,
		"web 1/2 worker-1":                           false,
		"web 2/2 worker-2":                           false,
		"web 2/2":                                    false,
		"web …\n… Deployed …":                        false,
	} {
		if err := compareOutput(out, shown); (err == nil) != matches {
			t.Errorf("%q: %v, want a match: %v", shown, err, matches)
		}
	}
}
