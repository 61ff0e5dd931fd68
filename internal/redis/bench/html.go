package bench

import (
	"bytes"
	_ "embed"
	"errors"
	"html/template"
	"io/fs"
	"os"

	"devctl/internal/base/uplot"
)

var (
	//go:embed report.html
	page string
	//go:embed report.js
	plots template.JS
)

// WriteHTML writes the report as a page that needs no other file.
func (r Report) WriteHTML(path string) error {
	licence, licenceErr := fs.ReadFile(uplot.Files, "LICENSE")
	library, libraryErr := fs.ReadFile(uplot.Files, "uPlot.iife.min.js")
	style, styleErr := fs.ReadFile(uplot.Files, "uPlot.min.css")
	layout, err := template.New("report").Parse(page)
	if err := errors.Join(err, licenceErr, libraryErr, styleErr); err != nil {
		return err
	}
	var text bytes.Buffer
	err = layout.Execute(&text, struct {
		Report
		Library, Plots template.JS
		Style          template.CSS
	}{r, template.JS("/*\n" + string(licence) + "*/\n" + string(library)), plots, template.CSS(style)})
	if err != nil {
		return err
	}
	return os.WriteFile(path, text.Bytes(), 0o644)
}
