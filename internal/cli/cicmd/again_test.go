package cicmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/test/program"
)

const chosen = "--staging test --production live --branch trunk --git https://example.com/devctl --ref v1"

// jobFiles have the stacks and the branch, by system.
var jobFiles = map[string]string{"github": ".github/workflows/devctl-deploy.yml", "gitlab": ".gitlab/devctl.yml"}

type repository struct{ *clitest.World }

func newRepository(t *testing.T) repository {
	r := repository{clitest.NewWorld(t)}
	program.Must(t, "git", "init", r.Dir)
	r.Write("compose.yaml", "services: {web: {image: web}}")
	r.run("init test").Want(t, 0)
	r.run("init live").Want(t, 0)
	return r
}

func (r repository) run(line string) clitest.Result { return r.Run(strings.Fields(line)...) }

func (r repository) read(file string) string {
	text, err := os.ReadFile(filepath.Join(r.Dir, file))
	if err != nil {
		r.T.Fatal(err)
	}
	return string(text)
}

func TestForceSavesEdits(t *testing.T) {
	t.Parallel()
	for system, file := range jobFiles {
		r, again := newRepository(t), "ci init "+system
		r.run(again+" "+chosen).Want(t, 0)
		written := r.read(file)
		r.run(again).Want(t, 0, "Kept from the existing files: "+chosen)

		for i, saved := range []string{file + ".orig", file + ".2.orig"} {
			edited := written + strings.Repeat("# our own gate\n", i+1)
			r.Write(file, edited)
			r.run(again).Want(t, 1, file+" (has your edits)")
			r.run(again+" --force --quiet").Want(t, 0, saved+" has your edits")
			if r.read(saved) != edited || r.read(file) != written {
				t.Errorf("%s lacks the edit, or %s is not as before", saved, file)
			}
		}

		r.Write(file, strings.ReplaceAll(written, "\n", "\r\n"))
		said := r.run(again+" --force --branch main --git https://example.com/other").Want(t, 0).Err
		if strings.Contains(said, ".orig") || strings.Contains(said, "--ref") {
			t.Errorf("it saves a file without edits, or keeps the tag of another source:\n%s", said)
		}
	}
}

func TestForceSavesFileWithoutChecksum(t *testing.T) {
	t.Parallel()
	for system, file := range jobFiles {
		r := newRepository(t)
		r.run("ci init "+system+" "+chosen).Want(t, 0)
		written := r.read(file)

		unstamped, _, _ := strings.Cut(written, "# `devctl ci init` finds your edits")
		edited := strings.Replace(unstamped, "devctl up -s test", "make test && devctl up -s test", 1)
		r.Write(file, edited)

		r.run("ci init "+system+" --force").Want(t, 0, chosen, file+".orig has no checksum, and may have edits")
		if r.read(file+".orig") != edited || r.read(file) != written {
			t.Errorf("%s: the edit is lost, or the new file has other values:\n%s", system, r.read(file))
		}
	}
}
