// Package web contains the pages of the console. Browsers load its ES modules as they are, without a build step.
//
// In static, the folder data reads the API, parts has what several pages use, and pages has a file for each page. lib has the released
// files of the libraries that tools/package.json pins.
package web

import (
	"embed"
	"io/fs"
	"path"
	"strings"

	"devctl/internal/base/uplot"
)

//go:embed static
var static embed.FS

// Files has index.html and all that it loads.
var Files fs.FS = files{}

type files struct{}

func (files) Open(name string) (fs.File, error) {
	if !fs.ValidPath(name) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrInvalid}
	}
	if file, found := strings.CutPrefix(name, "lib/uplot/"); found {
		return uplot.Files.Open(file)
	}
	return static.Open(path.Join("static", name))
}
