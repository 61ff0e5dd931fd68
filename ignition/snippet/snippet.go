// Package snippet reads a team's own Butane files, which package ignition merges into the config of a role. It refuses
// what a provider cannot apply, and what belongs to devctl.
package snippet

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	compact "github.com/clarketm/json" // as Butane; the standard library writes empty structs
	butane "github.com/coreos/butane/config"
	"github.com/coreos/butane/config/common"
	fcos "github.com/coreos/butane/config/fcos/v1_7"
	"github.com/coreos/ignition/v2/config/util"
	"github.com/coreos/ignition/v2/config/v3_3/types"
	"github.com/coreos/vcontext/path"
	"github.com/coreos/vcontext/report"
	"github.com/coreos/vcontext/validate"
	positions "github.com/coreos/vcontext/yaml"
	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/ignition"
	"devctl/internal/base/lists"
	"devctl/units"
)

// Problem is one mistake in a snippet.
type Problem struct {
	Line, Column int    // from 1; 0 means unknown
	Path         string // for example storage.files[0].path
	Message      string
}

// Read translates the text of a Butane file for the machines of a platform. Its local files are in the directory of
// file. If the text is not YAML, the error is that of the parser.
func Read(file string, text []byte, platform api.Platform) (ignition.Snippet, []Problem, error) {
	source, problems, err := decode(text)
	if err != nil || len(problems) > 0 {
		return ignition.Snippet{}, problems, err
	}
	tree, err := positions.UnmarshalToContext(text)
	if err != nil {
		return ignition.Snippet{}, nil, err
	}

	c := checker{dir: filepath.Dir(file), coreOS: platform.Facts().CoreOS, inContainer: !platform.Facts().WholeMachines}
	c.checkSource(source)
	var config []byte
	if c.checkVersion(source) && c.checkLocalFiles(source) {
		config = c.translate(text, source)
	}
	if len(c.found.Entries) == 0 {
		return ignition.Snippet{Name: file, Butane: text, Ignition: config}, nil, nil
	}

	c.found.Correlate(tree)
	problems = lists.Map(c.found.Entries, problemOf)
	slices.SortStableFunc(problems, func(a, b Problem) int { return cmp.Compare(a.Line, b.Line) })
	return ignition.Snippet{}, slices.Compact(problems), nil
}

// decode reads a snippet with the newest schema, which has the keys of all older ones.
func decode(text []byte) (source fcos.Config, problems []Problem, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	err = decoder.Decode(&source)
	if errors.Is(err, io.EOF) {
		return source, []Problem{{Line: 1, Message: "is empty, must start with `variant: fcos` and a version"}}, nil
	}
	if mismatch, ok := errors.AsType[*yaml.TypeError](err); ok {
		return source, lists.Map(mismatch.Errors, typeProblem), nil
	}
	if err != nil {
		return source, nil, err
	}

	var second yaml.Node // Butane would ignore it
	err = decoder.Decode(&second)
	if errors.Is(err, io.EOF) {
		return source, nil, nil
	}
	return source, []Problem{{Line: second.Line, Message: "is a second YAML document, must be the only one"}}, err
}

// typeError matches an error of the YAML decoder. Only its text has the line.
var typeError = regexp.MustCompile(`(?s)^line (\d+): (cannot unmarshal .* into (\S+)|.*)$`)

// typeProblem describes a value of the wrong type, or a repeated key.
func typeProblem(text string) Problem {
	match := typeError.FindStringSubmatch(text)
	if match == nil {
		return Problem{Message: text}
	}
	line, _ := strconv.Atoi(match[1]) // it only has digits

	wanted := "a mapping"
	switch goType := match[3]; {
	case goType == "":
		return Problem{Line: line, Message: match[2]}
	case strings.HasPrefix(goType, "[]"):
		wanted = "a list"
	case goType == "string":
		wanted = "a string"
	case goType == "int":
		wanted = "a number without quotes"
	case goType == "bool":
		wanted = "true or false"
	}
	return Problem{Line: line, Message: "has a value of the wrong type, must be " + wanted}
}

// translate returns the snippet as Ignition 3.3.0. Butane's warnings are problems too, because they name ignored keys.
func (c *checker) translate(text []byte, source fcos.Config) []byte {
	// Compressed bytes would depend on the Go version, and each changed byte replaces machines.
	options := common.TranslateOptions{FilesDir: c.dir, NoResourceAutoCompression: true}
	translated, found, err := butane.TranslateBytes(text, common.TranslateBytesOptions{TranslateOptions: options})
	c.found.Merge(found)
	if len(found.Entries) > 0 {
		return nil
	}
	if err != nil {
		c.refuse(top, "cannot be translated: %v", err)
		return nil
	}

	// What the checker allows has the same form in all versions of Ignition.
	var config types.Config
	if err := json.Unmarshal(translated, &config); err != nil {
		c.refuse(top, "cannot be read as Ignition %s: %v", types.MaxVersion, err)
		return nil
	}
	config.Ignition.Version = types.MaxVersion.String()
	c.checkTranslated(config.Storage, source)
	if c.inContainer {
		linkInstances(&config)
	}
	overwriteByDefault(config.Storage)
	c.found.Merge(validate.Validate(config, "json"))

	out, err := compact.Marshal(config)
	if err != nil {
		c.refuse(top, "cannot be written as Ignition: %v", err)
	}
	return out
}

// overwriteByDefault lets files and links replace those of the system. Ignition would otherwise fail the boot, also
// when it repeats one that was interrupted.
func overwriteByDefault(storage types.Storage) {
	for i, file := range storage.Files {
		if file.Overwrite == nil && file.Contents.Source != nil {
			storage.Files[i].Overwrite = new(true)
		}
	}
	for i, link := range storage.Links {
		if link.Overwrite == nil {
			storage.Links[i].Overwrite = new(true)
		}
	}
}

// linkInstances enables the instances of templates with links. Ignition would ask systemd for its version, and fail.
func linkInstances(config *types.Config) {
	for i, unit := range config.Systemd.Units {
		prefix, _, isInstance := strings.Cut(unit.Name, "@")
		if !isInstance {
			continue
		}

		config.Systemd.Units[i].Enabled = nil
		if util.IsTrue(unit.Enabled) {
			var link types.Link
			link.Path = units.Dir + "/multi-user.target.wants/" + unit.Name
			link.Target = new(units.Dir + "/" + prefix + "@" + filepath.Ext(unit.Name))
			config.Storage.Links = append(config.Storage.Links, link)
		}
	}
}

func problemOf(entry report.Entry) Problem {
	line, column := entry.Marker.Start()
	return Problem{Line: int(line), Column: int(column), Path: pathOf(entry.Context), Message: entry.Message}
}

// pathOf returns a place in the form that the problems of a spec have.
func pathOf(at path.ContextPath) string {
	var text strings.Builder
	for _, step := range at.Path {
		if index, isIndex := step.(int); isIndex {
			fmt.Fprintf(&text, "[%d]", index)
		} else {
			fmt.Fprintf(&text, ".%s", step)
		}
	}
	return strings.TrimPrefix(text.String(), ".")
}
