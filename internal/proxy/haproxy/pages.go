package haproxy

import (
	"cmp"
	_ "embed"
	"fmt"
	"path"
	"slices"

	"devctl/api"
)

// defaultErrorPage names no service and no stack, because everybody can see it.
//
//go:embed unavailable.html
var defaultErrorPage string

// errorPage returns the file with what visitors get while no instance answers. HAProxy only reads it when it loads a
// configuration, so another content has another name.
func (s Site) errorPage() api.File {
	page := cmp.Or(s.Front.ErrorPage, defaultErrorPage)
	name := fmt.Sprintf("unavailable-%.12s.html", api.HashOf(page))
	return api.File{Path: path.Join(path.Dir(ServicesConfig), name), Mode: 0o444, Content: page}
}

func (f Front) errorPages() (out []api.File) {
	for _, s := range f.served() {
		if page := s.errorPage(); !slices.Contains(out, page) {
			out = append(out, page)
		}
	}
	return out
}

// unavailable returns the setting of a backend that answers with the error page.
func (s Site) unavailable() string {
	return `    http-error status 503 content-type "text/html; charset=utf-8" file ` + s.errorPage().Path +
		" hdr Cache-Control no-store hdr Retry-After 30\n"
}
