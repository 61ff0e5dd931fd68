// Package suite tests scripts/test.
package suite

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"devctl/internal/base/version"
	"devctl/test/program"
	"devctl/test/size"
)

const script = "../../scripts/test"

func TestNightlyHasAllAreas(t *testing.T) {
	t.Parallel()
	areas, err := exec.Command(script, "areas").Output()
	check(t, err)
	workflow, err := os.ReadFile("../../.github/workflows/nightly.yml")
	check(t, err)
	want := "area: [" + strings.Join(strings.Fields(string(areas)), ", ") + "]"
	if !strings.Contains(string(workflow), want) {
		t.Errorf("nightly.yml lacks %s", want)
	}
}

func TestTagNamesTheVersion(t *testing.T) {
	t.Parallel()
	for tag, want := range map[string]bool{"v" + version.Version: true, version.Version: false, "v0.4.0": false, "": false} {
		said, err := exec.Command("../../scripts/check-tag", tag).CombinedOutput()
		if accepted := err == nil; accepted != want {
			t.Errorf("tag %q: accepted is %v: %s", tag, accepted, said)
		}
	}
}

// source starts a file of tests that write their names to $RAN. $FAIL fails, and $INTERRUPT acts like Ctrl-C.
// All fail if they inherit a setting of make.
const source = `package p

import ("flag"; "os"; "syscall"; "testing")

var soak, _ = flag.String("soak", "", ""), flag.Int("seed", 0, "")
var steps, _ = flag.String("steps", "", ""), flag.Bool("qemu", false, "")

func ran(t *testing.T) {
	file, _ := os.OpenFile(os.Getenv("RAN"), os.O_WRONLY|os.O_APPEND, 0)
	file.WriteString(t.Name() + *soak + *steps + " ")
	for _, name := range []string{"BASE", "RUN", "FOR", "SEED"} {
		if _, inherited := os.LookupEnv(name); inherited {
			t.Error("the test has inherited", name)
		}
	}
	switch t.Name() {
	case os.Getenv("FAIL"):
		t.Error("the reason")
	case os.Getenv("INTERRUPT"):
		syscall.Kill(0, syscall.SIGINT)
		select {}
	}
}
`

// longest matches the script's list of the longest tests, which changes with their times.
var longest = regexp.MustCompile(`longest=\([^)]*\)`)

// together matches the script's number of packages at a time. With two, the order of their tests is random.
var together = regexp.MustCompile(`together=\(.*\)`)

// project is a module with scripts/test and tests that do nothing.
type project struct {
	t        *testing.T
	dir, ran string
}

func newProject(t *testing.T) project {
	size.Long(t, "it links tests many times")
	p := project{t: t, dir: t.TempDir(), ran: filepath.Join(t.TempDir(), "ran")}
	for folder, tests := range map[string][]string{
		"other":               {"Other"},
		"internal/controller": {"Controller"},
		"test/e2e":            {"Upgrade", "New", "Services", "Chaos", "Trouble", "Login", "TLSBetweenNodes", "Dist", "Tutorial"},
		"test/rehearsal":      {"AWS", "SmallAWS", "KernelServer", "ServersGrow"},
	} {
		text := source
		for _, name := range tests {
			text += fmt.Sprintf("func Test%s(t *testing.T) { ran(t) }\n", name)
		}
		p.write(folder+"/p_test.go", text)
	}
	text, err := os.ReadFile(script)
	check(t, err)
	text = longest.ReplaceAll(text, []byte("longest=(Test{Trouble,Services,Chaos})"))
	text = together.ReplaceAll(text, []byte("together=(-p 1)"))
	p.write("scripts/test", string(text))
	p.write("go.mod", "module devctl\n\ngo 1.27\n")
	p.write("docs/start.md", "")
	p.copyOwners()
	p.write(".gitignore", "/bin/\n")
	p.write("bin/devctl", "first")
	check(t, os.Symlink(program.Built(t, "gotestsum"), filepath.Join(p.dir, "bin/gotestsum")))
	program.Must(t, "git", "init", "--initial-branch=main", p.dir)
	return p
}

// copyOwners copies the program that the script builds, without its tests.
func (p project) copyOwners() {
	files, err := filepath.Glob("../owners/*.go")
	check(p.t, err)
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") {
			text, err := os.ReadFile(file)
			check(p.t, err)
			p.write("test/owners/"+filepath.Base(file), string(text))
		}
	}
}

func (p project) write(name, text string) {
	check(p.t, os.MkdirAll(filepath.Dir(filepath.Join(p.dir, name)), 0o755))
	check(p.t, program.Write(filepath.Join(p.dir, name), text))
}

// wantRun runs the script as on one processor, checks which tests ran in which order, and returns the output.
// With a fault, the script must fail.
func (p project) wantRun(args, fault, want string) string {
	p.t.Helper()
	check(p.t, os.WriteFile(p.ran, nil, 0o600))
	cmd := exec.Command("bash", append([]string{filepath.Join(p.dir, "scripts/test")}, strings.Fields(args)...)...)
	cmd.Env = append(cmd.Environ(), "OMP_NUM_THREADS=1", "FOR=", "SEED=", "BASE=", "RUN=", "RAN="+p.ran, fault)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, failure := cmd.CombinedOutput()
	names, err := os.ReadFile(p.ran)
	check(p.t, err)
	got := strings.TrimSpace(strings.ReplaceAll(string(names), "Test", ""))
	if got != want || (failure != nil) != (fault != "") {
		p.t.Fatalf("%s with %q ran %q, want %q: %v\n%s", args, fault, got, want, failure, out)
	}
	return string(out)
}

func TestRunsContinue(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	out := p.wantRun("faults", "FAIL=TestChaos", "Controller Trouble Chaos")
	for _, want := range []string{"the reason", "The slowest parts:", "s  devctl/internal/controller", "Failed:\n  TestChaos"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
	p.wantRun("faults", "", "Chaos")
	p.wantRun("faults", "", "")
	p.wantRun("all", "INTERRUPT=TestNew", "Other Services New")
	p.wantRun("all", "", "New Login Dist Tutorial Upgrade AWS ServersGrow")
	p.wantRun("kernel", "", "KernelServer")
	p.wantRun("TestLogin", "", "Login")
	p.write("docs/architecture.md", "")
	p.write("README.md", "")
	p.wantRun("all", "", "")
	p.write("docs/start.md", "changed")
	p.wantRun("all", "", "Tutorial")
	p.write("test/rehearsal/more_test.go", "package p")
	p.write("internal/controller/testdata/golden", "")
	p.wantRun("e2e", "", "")
	p.wantRun("clouds", "", "AWS ServersGrow")
	p.wantRun("faults", "", "Controller")
	p.write("test/rehearsal/testdata/app/main.go", "package main")
	p.wantRun("e2e", "", "")
	p.wantRun("clouds", "", "AWS ServersGrow")
	p.write("changed", "")
	p.wantRun("faults", "FAIL=TestController", "Controller Trouble Chaos")
	p.wantRun("faults", "", "Controller")
}

func TestFailedTestsRunFirstAfterAFix(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	const stacks = "Trouble Services Chaos New Login Dist Tutorial Upgrade"
	p.wantRun("all", "FAIL=TestServersGrow", "Controller Other "+stacks+" AWS ServersGrow")
	p.write("fix", "first")
	p.wantRun("all", "FAIL=TestServersGrow", "ServersGrow Controller Other "+stacks+" AWS")
	p.write("fix", "second")
	p.wantRun("all", "FAIL=TestOther", "ServersGrow Controller Other "+stacks+" AWS")
	p.write("fix", "third")
	p.wantRun("all", "FAIL=TestOther", "Other Controller "+stacks+" AWS ServersGrow")
}

func TestPackagesThatReadTheManualRunAgain(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.write("other/p_test.go", source+`func TestPage(t *testing.T) { t.Log("../docs/architecture.md"); ran(t) }`)
	p.wantRun("packages", "", "Controller Page")
	p.write("docs/architecture.md", "")
	p.wantRun("packages", "", "Page")
}

func TestChangedRunsTheOwners(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.write("test/e2e/p_test.go", source+"func TestChaos(t *testing.T) { if !testing.Short() { ran(t) } }")
	p.write("other/p_test.go", source+`func TestScript(t *testing.T) { t.Log("scripts/other"); ran(t) }`)
	program.Must(t, "git", "-C", p.dir, "add", "--all")
	program.Must(t, "git", "-C", p.dir, "-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "--no-gpg-sign", "-ma")
	p.write("internal/ops/chaosprobe/notes", "")
	p.write("internal/ops/statecopy/notes", "")
	p.wantRun("changed clouds", "", "ServersGrowlaptop")
	p.wantRun("changed", "FAIL=TestScript", "Controller Script")
	out := p.wantRun("changed", "", "Controller Script Controller Chaos") // the quick pass of a package is not its whole result
	if want := "internal/ops/chaosprobe has changed:\n  the long tests of internal/controller\n  TestChaos\n"; !strings.Contains(out, want) {
		t.Errorf("the output lacks %q:\n%s", want, out)
	}
	p.wantRun("clouds", "", "AWS ServersGrow") // nor are some steps
}

func TestSoakAddsLongFormsAndRepeats(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.wantRun("e2e", "", "Trouble Services Chaos New Login Dist Tutorial Upgrade")
	p.wantRun("soak e2e", "", "Trouble2h Services2h Chaos2h New2h Login2h TLSBetweenNodes2h Dist2h Tutorial2h Upgrade2h")
	p.wantRun("soak TestChaos", "", "Chaos2h")
}

func TestQuickRunsWhatMayHaveChanged(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	p.write("test/e2e/p_test.go", source+"func TestMainJob(t *testing.T) { ran(t) }")
	p.write("internal/controller/p_test.go", source+`func TestProgram(t *testing.T) { os.Stat("../../bin/devctl"); ran(t) }`)
	p.write("other/p_test.go", source+`func TestScript(t *testing.T) { t.Log("scripts/other"); ran(t) }`)
	p.wantRun("quick", "", "Program Script MainJob")
	p.write("bin/devctl", "first")
	p.wantRun("quick", "", "MainJob")
	p.write("scripts/other", "")
	p.wantRun("quick", "", "Script MainJob")
	p.write("bin/devctl", "other")
	p.wantRun("quick", "", "Program MainJob")
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
