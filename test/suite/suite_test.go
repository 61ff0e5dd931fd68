// Package suite tests scripts/test.
package suite

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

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

// source starts a file of tests that write their names to $RAN. $FAIL fails, and $INTERRUPT acts like Ctrl-C.
const source = `package p

import ("os"; "syscall"; "testing")

func ran(t *testing.T) {
	os.WriteFile(os.Getenv("RAN")+"/"+t.Name(), nil, 0o600)
	switch t.Name() {
	case os.Getenv("FAIL"):
		t.Fail()
	case os.Getenv("INTERRUPT"):
		syscall.Kill(0, syscall.SIGINT)
		select {}
	}
}
`

func TestRunsContinue(t *testing.T) {
	size.Long(t, "it links tests many times")
	t.Parallel()
	dir := t.TempDir()
	write := func(name, text string) {
		check(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o755))
	}
	for folder, tests := range map[string][]string{
		"other":      {"Other"},
		"controller": {"Controller"},
		"test/e2e":   {"New", "Services", "Chaos", "Trouble", "People"},
	} {
		text := source
		for _, name := range tests {
			text += fmt.Sprintf("func Test%s(t *testing.T) { ran(t) }\n", name)
		}
		write(folder+"/p_test.go", text)
	}
	text, err := os.ReadFile(script)
	check(t, err)
	write("scripts/test", string(text))
	write("go.mod", "module devctl\n")
	write(".gitignore", "/bin/\n")
	check(t, os.Mkdir(filepath.Join(dir, "bin"), 0o755))
	check(t, os.Symlink(program.Built(t, "gotestsum"), filepath.Join(dir, "bin/gotestsum")))
	program.Must(t, "git", "init", dir)

	runs := func(area, fault string, want ...string) {
		t.Helper()
		ran := t.TempDir()
		cmd := exec.Command(filepath.Join(dir, "scripts/test"), area)
		cmd.Env = append(cmd.Environ(), "GOTESTSUM_JSONFILE=", "RAN="+ran, fault)
		cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		out, failure := cmd.CombinedOutput()
		files, err := os.ReadDir(ran)
		check(t, err)
		var got []string
		for _, f := range files {
			got = append(got, strings.TrimPrefix(f.Name(), "Test"))
		}
		if !slices.Equal(got, want) || (failure != nil) != (fault != "") {
			t.Fatalf("%s with %q ran %v, want %v: %v\n%s", area, fault, got, want, failure, out)
		}
	}
	runs("all", "INTERRUPT=TestServices", "New", "Other", "Services")
	runs("all", "INTERRUPT=TestServices", "Services")
	runs("faults", "FAIL=TestChaos", "Chaos", "Controller", "Trouble")
	runs("faults", "", "Chaos")
	runs("faults", "")
	runs("security", "", "People")
	runs("TestPeople", "", "People")
	write("changed", "")
	runs("security", "", "Controller", "People")
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
