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

func (f Front) errorPages() []api.File {
	out := []api.File{messagePage, Site{}.errorPage()}
	for _, s := range f.served() {
		if page := s.errorPage(); !slices.Contains(out, page) {
			out = append(out, page)
		}
	}
	return out
}

// unavailableAnswer is the format of an answer with status 503, given its content.
const unavailableAnswer = `status 503 content-type "text/html; charset=utf-8" %s hdr Cache-Control no-store hdr Retry-After 30`

// unavailable returns the setting of a backend that answers with the error page.
func (s Site) unavailable() string {
	return fmt.Sprintf("    http-error "+unavailableAnswer+"\n", "file "+s.errorPage().Path)
}
