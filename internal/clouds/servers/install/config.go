package install

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path"
	"strconv"

	"devctl/internal/base/atomicfile"
	"devctl/units"
)

// document is the part of Ignition's format that the configs of servers use. Other fields are errors.
type document struct {
	Ignition struct {
		Version string
		Config  struct{ Merge []resource }
	}
	Storage struct {
		Directories, Files, Links []node
	}
	Systemd struct{ Units []unit }
}

// node is a directory, a file or a link in a document.
type node struct {
	Path        string
	Mode        *fs.FileMode
	User, Group account
	Overwrite   bool     // a server always does
	Contents    resource // of a file
	Target      string   // of a link
	Hard        bool
}

// account is a user or a group.
type account struct {
	ID   *int
	Name string
}

type unit struct {
	Name, Contents string
	Enabled        *bool
	Mask           bool
	Dropins        []struct {
		Name     string
		Contents *string
	}
}

// config is what an Ignition config and its layers put on a machine.
type config struct {
	directories map[string]entry // devctl's own by path, which hold data and stay until an uninstall
	files       map[string]entry // all else by path, with the files of units
	units       []string         // devctl's own
	enabled     []string         // in start order
	others      map[string]unitSettings
}

// parse reads an Ignition config, and downloads its files. It changes nothing.
func (m Machine) parse(ctx context.Context, ignition []byte) (config, error) {
	c := config{directories: map[string]entry{}, files: map[string]entry{}, others: map[string]unitSettings{}}
	if err := m.addLayer(ctx, &c, ignition); err != nil {
		return config{}, err
	}
	if len(c.units) == 0 {
		return config{}, errors.New("it has no units")
	}
	return c, nil
}

// addLayer adds a layer to a config. As in Ignition, the layers that it merges win.
func (m Machine) addLayer(ctx context.Context, c *config, layer []byte) error {
	var d document
	decoder := json.NewDecoder(bytes.NewReader(layer))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&d); err != nil {
		return fmt.Errorf("decode JSON: %w", err)
	}

	if err := m.addStorage(ctx, c, d); err != nil {
		return err
	}
	for _, u := range d.Systemd.Units {
		c.addUnit(u)
	}

	for _, merged := range d.Ignition.Config.Merge {
		content, err := merged.read(ctx)
		if err == nil {
			err = m.addLayer(ctx, c, content)
		}
		if err != nil {
			return fmt.Errorf("merged config: %w", err)
		}
	}
	return nil
}

func (m Machine) addStorage(ctx context.Context, c *config, d document) error {
	for _, n := range d.Storage.Directories {
		dir, err := n.over(m.directoryAt(n.Path))
		if err != nil {
			return fmt.Errorf("directory %s: %w", n.Path, err)
		}
		if units.IsOwnPath(n.Path) {
			c.directories[n.Path] = dir
		} else {
			c.files[n.Path] = dir
		}
	}

	for _, n := range d.Storage.Files {
		content, err := m.contentOf(ctx, n)
		if err == nil {
			c.files[n.Path], err = n.over(newFile(content))
		}
		if err != nil {
			return fmt.Errorf("file %s: %w", n.Path, err)
		}
	}

	for _, n := range d.Storage.Links {
		if n.Hard {
			return fmt.Errorf("link %s: hard links: %w", n.Path, errors.ErrUnsupported)
		}
		link, err := n.over(newLink(n.Target))
		if err != nil {
			return fmt.Errorf("link %s: %w", n.Path, err)
		}
		c.files[n.Path] = link
	}
	return nil
}

// directoryAt returns the defaults for a directory. One that exists keeps the mode and owner that a config leaves out.
func (m Machine) directoryAt(name string) entry {
	if found, err := readEntry(m.path(name)); err == nil && found.mode.IsDir() {
		return found
	}
	return entry{mode: fs.ModeDir | 0o755, owner: installer()}
}

// contentOf returns the content of a file. It does not download a file that the machine already has.
func (m Machine) contentOf(ctx context.Context, n node) ([]byte, error) {
	if n.Contents.Verification.Hash != "" {
		if has, err := os.ReadFile(m.path(n.Path)); err == nil && n.Contents.verify(has) == nil {
			return has, nil
		}
	}
	return n.Contents.read(ctx)
}

// over returns an entry with the mode and owner of the node, as far as it names them.
func (n node) over(e entry) (entry, error) {
	if n.Mode != nil {
		e.mode = e.mode.Type() | n.Mode.Perm()
	}

	uid, err := n.User.resolve(e.owner.UID, userID)
	if err != nil {
		return entry{}, err
	}
	gid, err := n.Group.resolve(e.owner.GID, groupID)
	if err != nil {
		return entry{}, err
	}
	e.owner = atomicfile.Owner{UID: uid, GID: gid}
	return e, nil
}

// resolve returns the ID of an account, or fallback if it is empty.
func (a account) resolve(fallback int, lookUp func(name string) (int, error)) (int, error) {
	switch {
	case a.ID != nil:
		return *a.ID, nil
	case a.Name != "":
		return lookUp(a.Name)
	}
	return fallback, nil
}

func userID(name string) (int, error) {
	found, err := user.Lookup(name)
	if err != nil {
		return 0, fmt.Errorf("look up its owner: %w", err)
	}
	return strconv.Atoi(found.Uid)
}

func groupID(name string) (int, error) {
	found, err := user.LookupGroup(name)
	if err != nil {
		return 0, fmt.Errorf("look up its group: %w", err)
	}
	return strconv.Atoi(found.Gid)
}

func (c *config) addUnit(u unit) {
	switch {
	case u.Mask:
		c.files[unitFile(u.Name)] = newLink(os.DevNull)
	case u.Contents != "":
		c.files[unitFile(u.Name)] = newFile([]byte(u.Contents))
	}
	for _, dropIn := range u.Dropins {
		if dropIn.Contents != nil {
			c.files[path.Join(unitFile(u.Name)+".d", dropIn.Name)] = newFile([]byte(*dropIn.Contents))
		}
	}

	settings := unitSettings{
		Enabled:  u.Enabled != nil && *u.Enabled,
		Disabled: u.Enabled != nil && !*u.Enabled,
		Masked:   u.Mask,
		Written:  u.Contents != "",
	}
	switch {
	case units.IsOwn(u.Name):
		c.units = append(c.units, u.Name)
		if settings.Enabled {
			c.enabled = append(c.enabled, u.Name)
		}
	case !units.IsTemplate(u.Name):
		c.others[u.Name] = settings
	}
}

func unitFile(name string) string { return path.Join(units.Dir, name) }
