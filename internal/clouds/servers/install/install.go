// Package install applies an Ignition config to a running server, and removes it again. Ignition itself only runs once,
// before systemd. Both can be repeated after an interruption.
package install

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"devctl/internal/base/atomicfile"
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
	c := config{files: map[string]file{}}
	if err := c.add(ignition); err != nil {
		return fmt.Errorf("read the Ignition config: %w", err)
	}
	if len(c.units) == 0 {
		return errors.New("read the Ignition config: it has no units")
	}
	r, err := m.readRecord(layer)
	if err != nil {
		return err
	}
	if layer == Node && len(r.Files) == 0 {
		if err := m.remove(podmanDatabases...); err != nil {
			return err
		}
	}
	files := slices.Sorted(maps.Keys(c.files))
	differing := lists.Filter(files, func(name string) bool { return !m.has(name, c.files[name]) })
	oldFiles, oldUnits := lists.Without(r.Files, files), lists.Without(r.Units, c.units)
	r = record{
		Files: lists.Union(r.Files, files), Units: lists.Union(r.Units, c.units),
		NewDirs: lists.Union(r.NewDirs, m.missingFolders(files)), Changed: lists.Union(r.Changed, differing, oldFiles),
	}
	if err := m.writeRecord(layer, r); err != nil {
		return err
	}
	if err := m.retire(ctx, oldUnits); err != nil {
		return err
	}
	if err := errors.Join(m.remove(oldFiles...), m.write(c, differing)); err != nil {
		return err
	}
	if err := m.activate(ctx, c, r.Changed); err != nil {
		return err
	}
	return m.writeRecord(layer, record{Files: files, Units: c.units, NewDirs: r.NewDirs})
}

// podmanDatabases remember the folder for volumes, whatever the configuration says later. Debian's package runs podman
// while it is installed.
var podmanDatabases = []string{"/var/lib/containers/storage/libpod", "/var/lib/containers/storage/db.sql"}

func (m Machine) write(c config, files []string) error {
	for _, d := range c.directories {
		if err := errors.Join(os.MkdirAll(m.path(d.Path), 0o755), os.Chmod(m.path(d.Path), d.Mode)); err != nil {
			return err
		}
	}
	for _, name := range files {
		if err := os.MkdirAll(m.path(path.Dir(name)), 0o755); err != nil {
			return err
		}
		if err := atomicfile.Write(m.path(name), c.files[name].content, c.files[name].mode); err != nil {
			return err
		}
	}
	return nil
}

func (m Machine) path(name string) string { return filepath.Join(m.Root, name) }

func (m Machine) exists(name string) bool {
	_, err := os.Lstat(m.path(name))
	return err == nil
}

func (m Machine) has(name string, f file) bool {
	info, err := os.Stat(m.path(name))
	if err != nil || info.Mode() != f.mode {
		return false
	}
	content, err := os.ReadFile(m.path(name))
	return err == nil && bytes.Equal(content, f.content)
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
