package folders

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/atomicfile"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/folders/syncthing"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
	"devctl/test/testimage"
	"devctl/units"
)

// syncthingOfImage returns the program that stacks run. Debian 12 has one that cannot copy owners.
func syncthingOfImage(t *testing.T) string {
	t.Helper()
	ref := testimage.Build(t, images.Extra{Name: image, Sources: sources})
	container, path := program.Must(t, "docker", "create", ref, "true"), filepath.Join(t.TempDir(), "syncthing")
	defer program.Must(t, "docker", "rm", container)
	program.Must(t, "docker", "cp", container+":"+syncthing.Program, path)
	return path
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// world has real copies on loopback addresses. It does the work of the agents, and lets the kind's own keeper decide.
type world struct {
	*testing.T
	program, dir string
	d            api.Target
	current      []api.Assignment
	values       kind.Values
	down         map[string]bool
	running      map[string]func() // stops the copy of a node
	state        kind.Status
}

func newWorld(t *testing.T, program string, workers int) *world {
	dir, err := os.MkdirTemp("", "folders") // short enough for a socket
	must(t, err)
	w := &world{T: t, program: program, dir: dir, d: sharing(workers), values: kind.Values{}, down: map[string]bool{}, running: map[string]func(){}}
	network := fmt.Sprintf("127.%d.%d.", 1+rand.N(250), rand.N(250))
	for i := range w.d.Nodes {
		w.d.Nodes[i].Address = fmt.Sprint(network, i+1)
	}
	t.Cleanup(func() {
		for node := range w.running {
			w.stop(node)
		}
		must(t, os.RemoveAll(dir))
	})
	return w
}

func (w *world) disk(node string) string       { return filepath.Join(w.dir, node, "disk") }
func (w *world) runDir(node string) string     { return filepath.Join(w.dir, node, "run") }
func (w *world) file(node, name string) string { return filepath.Join(w.disk(node), top, name) }

func (w *world) write(node, name, content string) {
	w.Helper()
	must(w.T, errors.Join(os.MkdirAll(filepath.Dir(w.file(node, name)), 0o755), os.WriteFile(w.file(node, name), []byte(content), 0o644)))
}

func (w *world) start(node string) {
	must(w.T, errors.Join(os.MkdirAll(w.disk(node), 0o700), os.MkdirAll(w.runDir(node), 0o700)))
	k := keeper{
		name: "uploads", disk: disk(w.disk(node)), settings: filepath.Join(w.dir, node, units.FolderFile), runDir: w.runDir(node), program: w.program,
		log: slog.New(slog.NewTextHandler(w.Output(), nil)).With("node", node),
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- k.run(ctx) }()
	w.running[node] = func() {
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			w.Errorf("the copy on %s has failed: %v", node, err)
		}
	}
}

func (w *world) stop(node string) {
	if stop := w.running[node]; stop != nil {
		stop()
	}
	delete(w.running, node)
	must(w.T, os.RemoveAll(w.runDir(node)))
}

func (w *world) halt(nodes ...string) {
	for _, node := range nodes {
		w.down[node] = true
		w.stop(node)
	}
}

// step makes one pass of the leader, and applies its assignments.
func (w *world) step() {
	var records kind.Nodes
	states := kind.Units{}
	for _, n := range w.d.Nodes {
		if !w.down[n.Name] {
			record := api.NodeRecord{Identity: n, Folders: readReports(w.runDir(n.Name))}
			correct(&record, w.current)
			records, states[n.Name] = append(records, record), map[string]api.UnitStatus{}
		}
	}
	for _, a := range w.current {
		if states[a.Node] != nil {
			states[a.Node][a.Unit] = api.UnitStatus{Active: "active"}
		}
	}
	target := func() (api.Target, []api.Assignment) {
		d := w.d
		d.StackFacts = kind.Complete(d.StackFacts, w.values)
		return d, w.current
	}
	leader := kind.Leader{PlaceVolume: func(context.Context, string, string) error { return nil }}
	leader.Store = func(_ context.Context, _ string, change func([]byte) ([]byte, error)) error {
		_, err := change(nil)
		return err
	}
	_, err := pass(w.Context(), leader, kind.State{Deployment: &w.d.Deployment, Nodes: records, Units: states, Volumes: w.d.Volumes, Values: w.values, Sorted: target})
	must(w.T, err)
	w.state = status(kind.View{Deployment: w.d.Deployment, Assignments: w.current, Nodes: records, Values: w.values})
	assigned := place(target())
	w.current = nil
	stays := map[string]bool{}
	for _, u := range assigned {
		switch w.current = append(w.current, u.Assignment); {
		case w.down[u.Node]:
		case u.Service == serviceDiscard:
			must(w.T, os.RemoveAll(w.disk(u.Node)))
		default:
			must(w.T, errors.Join(os.MkdirAll(filepath.Join(w.dir, u.Node), 0o700), atomicfile.Write(filepath.Join(w.dir, u.Node, units.FolderFile), []byte(u.Files[0].Content), 0o600)))
			if stays[u.Node] = true; w.running[u.Node] == nil {
				w.start(u.Node)
			}
		}
	}
	for node := range w.running {
		if !stays[node] {
			w.stop(node)
		}
	}
}

func (w *world) until(what string, check func() error) {
	w.Helper()
	poll.Until(w.T, what, func() error {
		w.step()
		if err := check(); err != nil {
			return fmt.Errorf("%w; %+v", err, w.state)
		}
		return nil
	})
}

// says waits until the rows or the warnings contain a text.
func (w *world) says(text string) {
	w.Helper()
	w.until("the status says "+text, func() error {
		if !strings.Contains(fmt.Sprint(w.state.Rows, w.state.Conditions.At(api.SeverityDegraded)), text) {
			return errors.New("it does not")
		}
		return nil
	})
}

func (w *world) isOpen(node string) bool {
	_, err := os.Stat(filepath.Join(w.runDir(node), units.FolderOpenFile))
	return err == nil
}

// contents describes the files of a copy, and its top folder.
func (w *world) contents(node string) map[string]string {
	out := map[string]string{}
	_ = filepath.WalkDir(w.file(node, ""), func(path string, e fs.DirEntry, _ error) error {
		if info, err := os.Lstat(path); err == nil {
			text, _ := os.ReadFile(path) // a folder has none
			owner := info.Sys().(*syscall.Stat_t)
			out[strings.TrimPrefix(path, w.file(node, ""))] = fmt.Sprint(owner.Uid, ":", owner.Gid, " ", info.Mode(), " ", string(text))
		}
		return nil
	})
	return out
}

// opens waits until containers may use the copies. At that moment, each must have these contents.
func (w *world) opens(want map[string]string, nodes ...string) {
	w.Helper()
	w.until("the copies are open", func() error {
		nodes = slices.DeleteFunc(nodes, func(node string) bool {
			open := w.isOpen(node)
			if got := w.contents(node); open && !maps.Equal(got, want) {
				w.Fatalf("%s is open with\n%v, want\n%v", node, got, want)
			}
			return open
		})
		if len(nodes) > 0 {
			return fmt.Errorf("%v are closed", nodes)
		}
		return nil
	})
}

// reaches waits until the nodes have these contents.
func (w *world) reaches(want map[string]string, nodes ...string) {
	w.Helper()
	w.until("the copies are equal", func() error {
		for _, node := range nodes {
			if got := w.contents(node); !maps.Equal(got, want) {
				return fmt.Errorf("%s has %v, want %v", node, got, want)
			}
		}
		return nil
	})
}

// own gives a file another owner, if the test may do that.
func (w *world) own(node, name string, uid int) {
	if os.Geteuid() == 0 {
		must(w.T, os.Lchown(w.file(node, name), uid, uid+1))
	}
}

// TestLive runs the life of a folder with the real Syncthing.
func TestLive(t *testing.T) {
	t.Parallel()
	size.Long(t, "Syncthing starts many times")
	const one, two, three = "worker-1", "worker-2", "worker-3"
	w := newWorld(t, syncthingOfImage(t), 3)

	t.Log("a plain volume keeps its files")
	w.d.Volumes["uploads"] = two
	for i := range 30 {
		w.write(two, fmt.Sprintf("old/%d", i), fmt.Sprint(i))
	}
	for _, name := range []string{"Logo", "logo", ".stignore", "grüße & <more>"} {
		w.write(two, name, name)
		w.own(two, name, 4000)
	}
	w.own(two, "", 33)
	must(t, errors.Join(os.Chmod(w.file(two, ""), 0o750), os.Chmod(w.file(two, "logo"), 0o400), os.Symlink("logo", w.file(two, "link"))))
	files := w.contents(two)
	w.opens(files, one, two, three)
	w.says("3 of 3 copies complete, 34 files")

	t.Log("changes reach all copies")
	w.write(one, "new", "new")
	w.own(one, "new", 33)
	must(t, os.Remove(w.file(one, "old/0")))
	files = w.contents(one)
	w.reaches(files, two, three)

	t.Log("lost files are fetched again, and deleted nowhere")
	w.halt(one, two)
	must(t, errors.Join(os.RemoveAll(w.disk(one)), os.RemoveAll(w.file(two, "")), os.Mkdir(w.file(two, ""), 0o755))) // the second keeps its index
	if w.step(); w.d.Volumes["uploads"] != three {
		t.Errorf("the volume is on %s, which has no complete copy", w.d.Volumes["uploads"])
	}
	w.halt(three)
	delete(w.down, one)
	delete(w.down, two)
	w.until("the empty copies agree with each other", func() error {
		if reports := readReports(w.runDir(one)); len(reports) == 0 || len(reports[0].Synced) == 0 {
			return fmt.Errorf("%+v", reports)
		}
		return nil
	})
	if w.step(); w.isOpen(one) || w.isOpen(two) || Key.In(w.values)[0].On(one).Complete || Key.In(w.values)[0].On(two).Complete {
		t.Fatalf("an empty copy counts as complete: %+v", w.values)
	}
	delete(w.down, three)
	w.opens(files, one, two, three)
	w.says("3 of 3 copies complete")

	t.Log("a node that left the stack returns with its old disk")
	all := w.d.Nodes
	w.d.Nodes = all[:2]
	w.step()
	w.until("the others have noticed", func() error {
		for _, node := range []string{one, two} {
			if reports := readReports(w.runDir(node)); len(reports[0].Synced) != 1 || len(reports[0].Apart) > 0 {
				return fmt.Errorf("%+v", reports)
			}
		}
		return nil
	})
	// Only now: a restart during the deletion of a folder can leave that folder behind, empty.
	must(t, os.RemoveAll(w.file(one, "old")))
	w.write(one, "later", "later")
	files = w.contents(one)
	w.reaches(files, two)
	w.d.Nodes = all
	w.opens(files, three)

	t.Log("a conflict keeps both versions")
	w.halt(one)
	w.write(one, "new", "from one")
	w.write(two, "new", "from the second")
	delete(w.down, one)
	w.says(`has 1 conflict, for example "new.sync-conflict-`)
	w.until("a copy has both versions", func() error {
		if got := fmt.Sprint(w.contents(three)); !strings.Contains(got, "from one") || !strings.Contains(got, "from the second") {
			return errors.New(got)
		}
		return nil
	})

	t.Log("the end of the replication keeps the last changes")
	w.halt(one)
	w.write(one, "last", "words")
	w.d.Services = nil
	w.step()
	home := w.d.Volumes["uploads"]
	delete(w.down, one)
	w.until("the folder is a plain volume", func() error {
		if len(w.current) > 0 {
			return errors.New("it has units")
		}
		return nil
	})
	for _, node := range []string{one, two, three} {
		if got := w.contents(node); strings.HasSuffix(got["/last"], "words") != (node == home) || (len(got) > 0) != (node == home) {
			t.Errorf("the volume is on %s, and %s has %v", home, node, got)
		}
	}
}

// TestLiveNames covers the names that Syncthing skips.
func TestLiveNames(t *testing.T) {
	t.Parallel()
	size.Long(t, "Syncthing starts several times")
	const one, two, resume = "worker-1", "worker-2", "Re\u0301sume\u0301.pdf"
	w := newWorld(t, syncthingOfImage(t), 2)
	w.d.Volumes["uploads"] = one
	for _, name := range []string{
		resume, "R\u00e9sum\u00e9.pdf", "latin\xe9", "~syncthing~x.tmp", ".syncthing.notes",
		"plain/e\u0301/inside", "~syncthing~folder/deep/inside",
	} {
		w.write(one, name, name)
		w.own(one, name, 4000)
		w.own(one, filepath.Dir(name), 33)
		must(t, os.Chtimes(w.file(one, name), longAgo, longAgo))
	}
	w.opens(w.contents(one), one, two)

	t.Log("changes go both ways")
	w.write(two, resume, "second version")
	w.write(two, "new/"+resume, "new")
	w.own(two, "new", 33)
	must(t, errors.Join(os.RemoveAll(w.file(two, "plain")), os.Remove(w.file(two, "latin\xe9"))))
	w.reaches(w.contents(two), one, two)
	w.until("the status has no warning", func() error {
		if len(w.state.Conditions.At(api.SeverityDegraded)) > 0 || !strings.Contains(fmt.Sprint(w.state.Rows), "no lag") {
			return errors.New("it has")
		}
		return nil
	})

	t.Log("a conflict keeps both versions")
	w.halt(one)
	w.write(one, resume, "from one")
	w.write(two, resume, "from the second")
	delete(w.down, one)
	w.says("has 1 conflict")
	w.until("both copies have both versions", func() error {
		got := fmt.Sprint(w.contents(one))
		if !strings.Contains(got, "from one") || !strings.Contains(got, "from the second") || got != fmt.Sprint(w.contents(two)) {
			return errors.New(got)
		}
		return nil
	})

	t.Log("lost files are fetched again, and deleted nowhere")
	files := w.contents(two)
	w.halt(one)
	must(t, errors.Join(os.RemoveAll(w.file(one, "")), os.Mkdir(w.file(one, ""), 0o755)))
	delete(w.down, one)
	w.opens(files, one, two)
}
