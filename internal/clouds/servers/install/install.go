// Package install applies an Ignition config to a running server, and removes it again. Ignition itself only runs once,
// before systemd. Both can be repeated after an interruption.
package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"devctl/internal/base/child"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/lists"
)

// Paths on a server.
const (
	// Dir says what devctl has installed. It is the first thing to come, and the last to go.
	Dir = "/var/lib/devctl-install"
	// OwnerFile is an environment file with STACK, STACK_ID, NODE and MACHINE.
	OwnerFile = Dir + "/owner"
)

// Layers are the configs of a server, which change separately.
const (
	Network = "network"
	Node    = "node"
)

func recordFile(layer string) string { return path.Join(Dir, layer+".json") }

// record is written before the changes that it describes.
type record struct {
	Files   []string `json:"files"`
	Units   []string `json:"units"`
	NewDirs []string `json:"folders"` // that did not exist before
	Changed []string `json:"changed"` // files whose units have not restarted yet
	// Others are the units of Butane snippets, by name. Units only has devctl's.
	Others map[string]otherUnit `json:"others,omitempty"`
}

// Machine is where a config is installed.
type Machine struct {
	Root string
	Run  func(ctx context.Context, argv ...string) error
	// Output is Run for a command whose standard output matters.
	Output func(ctx context.Context, argv ...string) (string, error)
}

// This is the machine on which the program runs.
var This = Machine{Root: "/", Run: run, Output: output}

func run(ctx context.Context, argv ...string) error {
	_, err := output(ctx, argv...)
	return err
}

func output(ctx context.Context, argv ...string) (string, error) {
	out, err := child.Output(ctx, argv[0], argv[1:]...)
	if err != nil {
		return "", fmt.Errorf("run `%s`: %w", strings.Join(argv, " "), err)
	}
	return out, nil
}

// Install writes the files of a config, deletes those that only the last one had, and restarts the units that are
// affected. It does not wait for them to start, because they may need other servers.
func (m Machine) Install(ctx context.Context, layer string, ignition []byte) error {
	if layer != Network && layer != Node {
		return fmt.Errorf("unknown layer %q: use %s or %s", layer, Network, Node)
	}
	c, err := m.parse(ctx, ignition)
	if err != nil {
		return fmt.Errorf("read the Ignition config: %w", err)
	}
	r, err := m.begin(ctx, layer, c)
	if err != nil {
		return err
	}

	if err := m.retire(ctx, lists.Without(r.Units, c.units)); err != nil {
		return err
	}
	if err := m.stopOthers(ctx, r); err != nil {
		return fmt.Errorf("stop the units of the snippets: %w", err)
	}
	if err := m.replaceFiles(layer, c, &r); err != nil {
		return err
	}
	if err := m.activate(ctx, c, r); err != nil {
		return err
	}

	return m.writeRecord(layer, record{Files: r.Files, Units: c.units, NewDirs: r.NewDirs, Others: r.remaining(c.others)})
}

// begin records what a config changes.
func (m Machine) begin(ctx context.Context, layer string, c config) (record, error) {
	r, err := m.readRecord(layer)
	if err != nil {
		return r, err
	}
	files := slices.Sorted(maps.Keys(c.files))
	for _, name := range lists.Without(files, slices.Concat(r.Files, r.NewDirs)) {
		if m.exists(name) && m.isDir(name) != c.files[name].mode.IsDir() {
			return r, fmt.Errorf("%s exists, and only a directory can replace a directory: choose another path", name)
		}
	}
	if layer == Node && len(r.Files) == 0 {
		if err := m.remove(podmanDatabases...); err != nil {
			return r, err
		}
	}

	differing := lists.Filter(files, func(name string) bool { return !c.files[name].isAt(m.path(name)) })
	r.Changed = lists.Union(r.Changed, differing, lists.Without(r.Files, files))
	r.Units = lists.Union(r.Units, c.units)
	if err := m.noteOthers(ctx, &r, c.others); err != nil {
		return r, err
	}
	return r, m.writeRecord(layer, r)
}

// replaceFiles releases the files that only the last config had, and writes those of c.
func (m Machine) replaceFiles(layer string, c config, r *record) error {
	files := slices.Sorted(maps.Keys(c.files))
	gone := lists.Without(r.Files, files)
	if err := m.release(gone); err != nil {
		return err
	}
	r.NewDirs = m.pruneFolders(r.NewDirs, files)

	if err := m.saveOriginals(lists.Without(files, r.Files)); err != nil {
		return err
	}
	r.Files = files
	r.NewDirs = lists.Union(r.NewDirs, m.missingFolders(files))
	if err := m.writeRecord(layer, *r); err != nil {
		return err
	}
	if err := m.remove(lists.Map(gone, originalOf)...); err != nil {
		return err
	}
	return m.write(c)
}

// podmanDatabases remember the folder for volumes, whatever the configuration says later. Debian's package runs podman
// while it is installed.
var podmanDatabases = []string{"/var/lib/containers/storage/libpod", "/var/lib/containers/storage/db.sql"}

func (m Machine) write(c config) error {
	for name, dir := range c.directories {
		// The user may have put a link to another disk there.
		if err := errors.Join(os.MkdirAll(m.path(name), 0o755), os.Chmod(m.path(name), dir.mode)); err != nil {
			return fmt.Errorf("create %s: %w", name, err)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(c.files)) {
		if c.files[name].isAt(m.path(name)) {
			continue
		}
		if err := c.files[name].writeTo(m.path(name)); err != nil {
			return fmt.Errorf("install %s: %w", name, err)
		}
	}
	return nil
}

// pruneFolders deletes the empty folders that none of the files needs, and returns the rest.
func (m Machine) pruneFolders(folders, files []string) []string {
	for _, folder := range slices.Backward(folders) {
		needs := func(file string) bool { return strings.HasPrefix(file+"/", folder+"/") }
		if m.isDir(folder) && !slices.ContainsFunc(files, needs) {
			_ = os.Remove(m.path(folder)) // it stays if others have added files
		}
	}
	return lists.Filter(folders, m.isDir)
}

func (m Machine) missingFolders(files []string) (folders []string) {
	for _, name := range files {
		for dir := path.Dir(name); !m.exists(dir); dir = path.Dir(dir) {
			folders = append(folders, dir)
		}
	}
	return folders
}

func (m Machine) readRecord(layer string) (r record, err error) {
	if err := jsonfile.Read(m.path(recordFile(layer)), &r); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("read what is installed: %w", err)
	}
	return r, nil
}

func (m Machine) writeRecord(layer string, r record) error {
	if err := errors.Join(os.MkdirAll(m.path(Dir), 0o755), jsonfile.Write(m.path(recordFile(layer)), r)); err != nil {
		return fmt.Errorf("record what is installed: %w", err)
	}
	return nil
}
