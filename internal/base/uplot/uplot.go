// Package uplot contains the released files of the chart library uPlot. tools/package.json pins its version.
package uplot

import (
	"embed"
	"io/fs"
)

//go:embed uPlot.iife.min.js uPlot.min.css LICENSE
var files embed.FS

// Files has uPlot.iife.min.js, which defines the global name uPlot, and uPlot.min.css and LICENSE.
var Files fs.FS = files
