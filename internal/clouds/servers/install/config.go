package install

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"path"

	"github.com/vincent-petithory/dataurl"

	"devctl/units"
)

// document is the part of Ignition's format that the configs of servers use. Other fields are errors.
type document struct {
	Ignition struct {
		Version string
		Config  struct{ Merge []resource }
	}
	Storage struct {
		Directories []directory
		Files       []struct {
			Path      string
			Mode      fs.FileMode
			Overwrite bool
			Contents  resource
		}
	}
	Systemd struct {
		Units []struct {
			Name, Contents string
			Enabled        bool
		}
	}
}

type resource struct{ Source, Compression string }

func (r resource) read() ([]byte, error) {
	if r.Source == "" {
		return nil, nil
	}
	url, err := dataurl.DecodeString(r.Source)
	if err != nil || r.Compression != "" { // the error may quote a secret
		return nil, fmt.Errorf("its source is not a plain data URL: %w", fs.ErrInvalid)
	}
	return url.Data, nil
}

type directory struct {
	Path string
	Mode fs.FileMode
}

type file struct {
	mode    fs.FileMode
	content []byte
}

// config is what an Ignition config and its layers put on a machine.
type config struct {
	directories []directory
	files       map[string]file // by path, with those of units
	units       []string
	enabled     []string // in start order
}

// add adds a layer. As in Ignition, the layers that it merges win.
func (c *config) add(layer []byte) error {
	var d document
	decoder := json.NewDecoder(bytes.NewReader(layer))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&d); err != nil {
		return err
	}
	c.directories = append(c.directories, d.Storage.Directories...)
	for _, f := range d.Storage.Files {
		content, err := f.Contents.read()
		if err != nil {
			return fmt.Errorf("%s: %w", f.Path, err)
		}
		c.files[f.Path] = file{f.Mode, content}
	}
	for _, u := range d.Systemd.Units {
		c.files[unitFile(u.Name)] = file{0o644, []byte(u.Contents)}
		c.units = append(c.units, u.Name)
		if u.Enabled {
			c.enabled = append(c.enabled, u.Name)
		}
	}
	for _, merged := range d.Ignition.Config.Merge {
		content, err := merged.read()
		if err == nil {
			err = c.add(content)
		}
		if err != nil {
			return fmt.Errorf("merged config: %w", err)
		}
	}
	return nil
}

func unitFile(name string) string { return path.Join(units.Dir, name) }
